import { fail, ok, type Result } from '../../../base/result.ts';
import { isSameJson } from '../../../model/same-json.ts';
import type { AwsCaller } from '../../protocol/service.ts';
import { validateNestedTemplates } from '../../template/bundle.ts';
import { type PreviewedChange, previewChanges } from '../../template/preview-changes.ts';
import { resolveTemplate } from '../../template/resolve-template.ts';
import type { ResolvedTemplate } from '../../template/resolved-template.ts';
import {
  createStack,
  type Stack,
  type StackResource,
  updateStack,
  withMissingResources,
} from '../../template/stack.ts';
import { exportConflictOf, exportsIn } from './exports.ts';
import { contextOf, type EmulatedStackRecord } from './record.ts';
import type { Revision } from './revision.ts';

export interface OperationPlan {
  /** The stack, ready for the operation to run. */
  readonly stack: Stack;
  readonly changes: readonly PreviewedChange[];
  readonly isSame: boolean;
  /** Differences from the behavior on AWS. */
  readonly remarks: readonly string[];
}

export interface OperationPlanOptions {
  readonly staysOnFailure: boolean;
  /** Keys of the stack's resources that have disappeared. */
  readonly gone: ReadonlySet<string>;
  /** All stacks in the account and region. */
  readonly all: readonly EmulatedStackRecord[];
  /** Whether a handler exists for a resource type. */
  isMade(type: string): boolean;
  /**
   * Returns errors for the custom resource providers that the resources need but lack. `existingResources` is the
   * resources of all stacks.
   */
  missing(
    resources: ResolvedTemplate['resources'],
    url: string | null,
    existingResources: readonly StackResource[],
  ): readonly string[];
  /** The parameter store of an account and region. */
  storedIn(owner: AwsCaller): Pick<ReadonlyMap<string, string>, 'get'>;
}

/** Plans a stack operation without creating anything. On failure, the problem lists all validation errors. */
export function planStack(
  record: EmulatedStackRecord,
  revision: Revision,
  { staysOnFailure, gone, all, isMade, missing, storedIn }: OperationPlanOptions,
): Result<OperationPlan, readonly string[]> {
  const { template, url, given, tags } = revision;
  const context = contextOf(record);
  const isChecked = !record.stack || record.wanted.template.text !== template.text;
  const {
    resolved,
    errors: templateErrors,
    remarks,
  } = resolveTemplate(template.text, {
    context,
    nested: template.nested,
    isMade,
    isChecked,
    stored: storedIn(context),
    parameters: new Map(Object.entries(given)),
    exports: new Map(exportsIn(all).map(({ name, value }) => [name, value])),
  });
  const existingResources = all.flatMap(({ stack }) => stack?.resources ?? []);
  const missingProviders = missing(resolved?.resources ?? [], url, existingResources);
  const errors = [...templateErrors, ...validateNestedTemplates(template, isMade), ...missingProviders];
  if (!resolved || errors.length > 0) return fail(errors);
  // A stack that was never created successfully has no state to roll back to.
  const stack = record.stack
    ? updateStack(withMissingResources(record.stack, gone), resolved, staysOnFailure || record.stack.before === null)
    : createStack(context, resolved, staysOnFailure);
  const preview = previewChanges(stack);
  if (typeof preview === 'string') return fail([preview]);
  const { changes, resultingStack } = preview;
  const conflict = resultingStack && exportConflictOf(record, resultingStack, all);
  if (conflict) return fail([conflict]);
  const isSame =
    changes.length === 0 && isSameJson(record.stack?.before, resolved) && isSameJson(record.wanted.tags, tags);
  return ok({ stack, changes, isSame, remarks });
}
