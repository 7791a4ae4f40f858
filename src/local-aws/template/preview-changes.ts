import { ok } from '../../base/result.ts';
import { awsUpdateErrors } from './aws-validation.ts';
import { resourcesIn } from './evaluate.ts';
import { ownProperty } from './json.ts';
import { nextSteps } from './next-steps.ts';
import {
  type AppliedDefinition,
  expectedValues,
  type ResourceStep,
  type Stack,
  type StackResource,
  withNextPhase,
  withStepFinished,
  withStepStarted,
} from './stack.ts';

export interface PreviewedChange {
  /** Logical name. */
  readonly name: string;
  readonly type: string;
  /** `replace`: a new resource replaces this one. `retain`: the resource is removed from the stack but not deleted. */
  readonly act: ResourceStep['action'] | 'replace';
  /** The existing resource, or null if there is none. */
  readonly before: StackResource | null;
  /** The new definition, or null if the resource is removed. */
  readonly after: AppliedDefinition | null;
  /** The new definition could not be evaluated, so an update may turn out to be a replacement. */
  readonly isGuess?: true;
}

interface Preview {
  /** In order. */
  readonly changes: readonly PreviewedChange[];
  /** The resulting stack. Null if it depends on values that are unknown until resources are created. */
  readonly resultingStack: Stack | null;
}

/** Placeholder for an attribute that is unknown until its resource is created. */
const UNKNOWN = '(known later)';

/**
 * Predicts the changes of a newly requested operation, assuming that no step fails. @returns an error message if the
 * operation cannot succeed
 */
export function previewChanges(initial: Stack): Preview | string {
  const resources = initial.desired?.resources ?? [];
  const references = resources.flatMap(({ properties, metadata }) => [...resourcesIn([properties, metadata])]);
  const changes: PreviewedChange[] = [];
  let stack = initial;
  let isAllKnown = true;
  for (;;) {
    const { steps, error, settled } = nextSteps(stack);
    // A function may have failed only because of a placeholder.
    if (error !== null)
      return isAllKnown
        ? error
        : { changes: [...changes, ...guessRemainingChanges(initial, changes)], resultingStack: null };
    if (steps.length === 0)
      return (
        awsUpdateErrors(initial.resources, stack.resources)[0] ?? {
          changes,
          resultingStack: withNextPhase(stack, settled),
        }
      );
    for (const step of steps) {
      const { name, type, key, returnValues, definition } = step.resource;
      const before = initial.resources.findLast((resource) => resource.name === name) ?? null;
      const isDesired = resources.some((resource) => resource.name === name);
      const isReplacement = stack.resources.some(
        (resource) => resource.name === name && resource.key !== key && resource.stage !== 'deleting',
      );
      const isRemoval = step.action === 'delete' || step.action === 'retain';
      // Deleting a replaced resource is not a separate change.
      if (!isRemoval)
        changes.push({
          name,
          type,
          act: step.action === 'create' && isReplacement ? 'replace' : step.action,
          before,
          after: definition,
        });
      else if (!isDesired) changes.push({ name, type, act: step.action, before, after: null });
      const expected = expectedValues(step.resource, initial.context).attributes;
      const deferredAttributes = references.flatMap(({ name: resourceName, attribute }) =>
        resourceName === name && attribute !== null && ownProperty(expected, attribute) === undefined
          ? [[attribute, UNKNOWN] as const]
          : [],
      );
      if (deferredAttributes.length > 0) isAllKnown = false;
      // Assume that an update preserves the attributes that were returned on creation.
      const attributes = { ...Object.fromEntries(deferredAttributes), ...returnValues.attributes, ...expected };
      stack = withStepFinished(withStepStarted(stack, step), step, ok({ ref: returnValues.ref, attributes }));
    }
  }
}

/** A best guess for the resources whose changes could not be predicted. */
function guessRemainingChanges(
  { desired, resources }: Stack,
  predicted: readonly PreviewedChange[],
): readonly PreviewedChange[] {
  const remaining = (desired?.resources ?? []).filter(({ name }) => !predicted.some((change) => change.name === name));
  const surplus = resources.filter(({ name }) => !desired?.resources.some((resource) => resource.name === name));
  return [
    ...remaining.map(({ name, type, properties, metadata }): PreviewedChange => {
      const before = resources.findLast((resource) => resource.name === name) ?? null;
      return { name, type, act: before ? 'update' : 'create', before, after: { properties, metadata }, isGuess: true };
    }),
    ...surplus.map(
      (resource): PreviewedChange => ({
        name: resource.name,
        type: resource.type,
        act: 'delete',
        before: resource,
        after: null,
      }),
    ),
  ];
}
