import { ok } from '../../base/result.ts';
import { awsUpdateErrors } from './aws-validation.ts';
import { resourcesIn } from './evaluate.ts';
import { own } from './json.ts';
import { nextSteps } from './next-steps.ts';
import {
  type Definition,
  expectedValues,
  type Stack,
  type StackResource,
  type Step,
  withNextPhase,
  withStepFinished,
  withStepStarted,
} from './stack.ts';

export interface Change {
  /** Logical name. */
  readonly name: string;
  readonly type: string;
  /** `replace`: a new resource replaces this one. `retain`: the resource is removed from the stack but not deleted. */
  readonly act: Step['act'] | 'replace';
  /** The existing resource, or null if there is none. */
  readonly before: StackResource | null;
  /** The new definition, or null if the resource is removed. */
  readonly after: Definition | null;
}

interface Preview {
  /** In order. */
  readonly changes: readonly Change[];
  /** The resulting stack. Null if it depends on values that are unknown until resources are created. */
  readonly end: Stack | null;
}

/** Placeholder for an attribute that is unknown until its resource is created. */
const UNKNOWN = '(known later)';

/**
 * Predicts the changes of a newly requested operation, assuming that no step fails. @returns an error message if the
 * operation cannot succeed
 */
export function previewChanges(begun: Stack): Preview | string {
  const resources = begun.desired?.resources ?? [];
  const asked = resources.flatMap(({ properties, metadata }) => [...resourcesIn([properties, metadata])]);
  const changes: Change[] = [];
  let stack = begun;
  let isAllKnown = true;
  for (;;) {
    const { steps, wrong, settled } = nextSteps(stack);
    // A function may have failed only because of a placeholder.
    if (wrong !== null)
      return isAllKnown ? wrong : { changes: [...changes, ...guessRemainingChanges(begun, changes)], end: null };
    if (steps.length === 0)
      return awsUpdateErrors(begun.resources, stack.resources)[0] ?? { changes, end: withNextPhase(stack, settled) };
    for (const step of steps) {
      const { name, type, key, returnValues, definition } = step.resource;
      const before = begun.resources.findLast((one) => one.name === name) ?? null;
      const isWanted = resources.some((one) => one.name === name);
      const isSecond = stack.resources.some((one) => one.name === name && one.key !== key && one.stage !== 'deleting');
      const isGoing = step.act === 'delete' || step.act === 'retain';
      // Deleting a replaced resource is not a separate change.
      if (!isGoing)
        changes.push({
          name,
          type,
          act: step.act === 'create' && isSecond ? 'replace' : step.act,
          before,
          after: definition,
        });
      else if (!isWanted) changes.push({ name, type, act: step.act, before, after: null });
      const foreseen = expectedValues(step.resource, begun.context).attributes;
      const later = asked.flatMap(({ name: of, attribute }) =>
        of === name && attribute !== null && own(foreseen, attribute) === undefined
          ? [[attribute, UNKNOWN] as const]
          : [],
      );
      if (later.length > 0) isAllKnown = false;
      // Assume that an update preserves the attributes that were returned on creation.
      const attributes = { ...Object.fromEntries(later), ...returnValues.attributes, ...foreseen };
      stack = withStepFinished(withStepStarted(stack, step), step, ok({ ref: returnValues.ref, attributes }));
    }
  }
}

/** A best guess for the resources whose changes could not be predicted. */
function guessRemainingChanges({ desired, resources }: Stack, foreseen: readonly Change[]): readonly Change[] {
  const wanted = (desired?.resources ?? []).filter(({ name }) => !foreseen.some((change) => change.name === name));
  const surplus = resources.filter(({ name }) => !desired?.resources.some((one) => one.name === name));
  return [
    ...wanted.map(({ name, type, properties, metadata }): Change => {
      const before = resources.findLast((one) => one.name === name) ?? null;
      return { name, type, act: before ? 'update' : 'create', before, after: { properties, metadata } };
    }),
    ...surplus.map((one): Change => ({ name: one.name, type: one.type, act: 'delete', before: one, after: null })),
  ];
}
