import { readFile } from 'node:fs/promises';
import { pathToFileURL } from 'node:url';
import { fail, ok, type Result } from '../../base/result.ts';
import { decodeText } from '../../base/text-file.ts';
import { findStack } from '../../local-aws/client/find-stack.ts';
import { nextOperationOf } from '../../local-aws/client/launch-rules.ts';
import { locateNestedErrors } from '../../local-aws/client/nested-template-errors.ts';
import { proposeChangeSet } from '../../local-aws/client/propose.ts';
import { isRefusal, type ParameterInput, type RegionClient } from '../../local-aws/client/region.ts';
import { isStackName, STACK_NAME_RULE } from '../../local-aws/client/stack-name.ts';
import { refusedParameterOf } from '../../local-aws/client/template-errors.ts';
import { withoutUrlSecrets } from '../../model/spec-changes.ts';
import type { LocalStacksDependencies } from './dependencies.ts';
import type { FormErrors, LaunchState } from './launch-form.tsx';
import { encodeLaunchOptions } from './launch-options.ts';
import { reviewPath } from './layout.tsx';
import { readOnlyReasonOf } from './read-only.ts';

/** Creates the change set for a form, and returns the path of its review. Changes and deletes no resource. */
export async function submitLaunch(
  state: LaunchState,
  Parameters: readonly ParameterInput[],
  dependencies: LocalStacksDependencies,
): Promise<Result<string, FormErrors>> {
  const { template, stack, name, keepOnFailure } = state;
  const { region } = dependencies;
  const errors = stack ? null : await nameErrorsOf(name, region);
  if (errors) return fail(errors);
  if (stack && nextOperationOf(stack) !== 'update')
    return fail({ general: [`${name} cannot be updated while its status is ${stack.StackStatus}.`] });
  const enteredSecrets = state.fields.flatMap((field) => (field.wasCleared ? field.name : [])).join(', ');
  const change = {
    StackName: stack?.StackId ?? name,
    ChangeSetType: stack ? 'UPDATE' : 'CREATE',
    // Nested templates and the programs of custom resources are found next to the file.
    TemplateURL: pathToFileURL(template.path).href,
    Description: encodeLaunchOptions({ file: template.file, keepOnFailure, enteredSecrets }),
    Parameters,
  } as const;
  try {
    const proposal = await proposeChangeSet(change, region, dependencies);
    if (proposal) return ok(reviewPath(proposal.stackId, proposal.name));
    return fail({ general: [`${name} is up to date: this template and these values change nothing.`] });
  } catch (error) {
    if (!isRefusal(error, 'ValidationError')) throw error;
    return fail(await assignToFields(withoutUrlSecrets(error.message).split('\n'), state));
  }
}

async function nameErrorsOf(name: string, region: RegionClient): Promise<FormErrors | null> {
  if (!isStackName(name)) return { name: `A stack name has ${STACK_NAME_RULE}.` };
  const existing = await findStack(name, region);
  const reason = readOnlyReasonOf(existing ?? { StackName: name });
  if (reason !== null) return { name: reason };
  return existing && nextOperationOf(existing) !== 'create'
    ? { name: `A stack named ${name} already exists.`, existing }
    : null;
}

async function assignToFields(errors: readonly string[], { template, fields }: LaunchState): Promise<FormErrors> {
  const parameters = new Map<string, string>();
  const others: string[] = [];
  for (const error of errors) {
    const refused = refusedParameterOf(error);
    if (refused && fields.some(({ name }) => name === refused.name)) parameters.set(refused.name, refused.reason);
    else if (error !== '') others.push(error);
  }
  const { path, file } = template;
  const text = await readFile(path).then(decodeText, () => '');
  return { parameters, general: await locateNestedErrors(others, { path, shown: file }, text) };
}
