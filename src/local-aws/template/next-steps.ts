import { isSameJson } from '../../model/same-json.ts';
import { evaluate, type Scope } from './evaluate.ts';
import type { JsonMap } from './json.ts';
import type { ResourceDefinition } from './resolved-template.ts';
import { type Definition, expectedValues, type Stack, type StackResource, type Step } from './stack.ts';
import { keyOf, requiresReplacement, typeOf } from './types.ts';

interface Next {
  /** All steps that can run now, including those already in progress. */
  readonly steps: readonly Step[];
  /** Why the desired state cannot be reached. */
  readonly wrong: string | null;
  /** The resources that match the desired state, by logical name. */
  readonly settled: ReadonlyMap<string, StackResource>;
}

/**
 * Computes the next steps from the existing resources toward the desired ones. The function is stateless, so it works
 * the same during an update, during a rollback and after a crash.
 */
export function nextSteps(stack: Stack): Next {
  const { desired, resources, context } = stack;
  const settled = new Map<string, StackResource>();
  const steps: Step[] = [];
  let { serial } = stack;
  for (const wanted of desired?.resources ?? []) {
    const needs = wanted.needs.flatMap((name) => settled.get(name)?.key ?? []);
    if (needs.length < wanted.needs.length) continue;
    const wrongs: string[] = [];
    const definition = evaluateDefinition(wanted, settled, (message) => void wrongs.push(message));
    const { name, type, policies, stays } = wanted;
    const candidates = resources.filter((one) => one.name === name && one.type === type && one.stage !== 'deleting');
    const same = candidates.findLast((one) => isSameJson(one.definition, definition));
    const kind = typeOf(type);
    const fitting = candidates.findLast(
      (one) =>
        one.stage !== 'creating' &&
        kind &&
        !requiresReplacement(kind, one.definition.properties, definition.properties),
    );
    const now = { name, type, policies, stays, definition, needs };
    if (same?.stage === 'ready') settled.set(name, { ...same, ...now });
    else if (same)
      steps.push({
        act: same.stage === 'creating' ? 'create' : 'update',
        resource: { ...same, ...now, needs: mergeDependencies(same, needs) },
      });
    else if (fitting) {
      // A metadata-only change must not create a new launch template version, or its groups would replace their
      // instances.
      const isSame = isSameJson(fitting.definition.properties, definition.properties);
      const version = isSame ? fitting.version : fitting.version + 1;
      const begun = { version, stage: 'updating', needs: mergeDependencies(fitting, needs) } as const;
      steps.push({ act: 'update', resource: { ...fitting, ...now, ...begun } });
    } else {
      serial += 1;
      const resource = { ...now, key: keyOf(context, name, serial), version: 1, stage: 'creating' } as const;
      const returnValues = expectedValues(resource, context);
      const isTaken = resources.some((one) => one.type === type && one.returnValues.ref === returnValues.ref);
      if (isTaken && kind?.named)
        wrongs.push(
          `a resource with this name exists, and is deleted only after its replacement: choose another ${kind.named}`,
        );
      steps.push({ act: 'create', resource: { ...resource, returnValues } });
    }
    if (wrongs[0] !== undefined) return { steps: [], wrong: `${name}: ${wrongs[0]}`, settled };
  }
  if (settled.size === (desired?.resources.length ?? 0)) steps.push(...cleanupSteps(stack, settled));
  return { steps, wrong: null, settled };
}

/** Until its update completes, a resource may still depend on its previous dependencies. */
const mergeDependencies = (before: StackResource, needs: readonly string[]): readonly string[] => [
  ...new Set([...before.needs, ...needs]),
];

/** Resources that are no longer desired are deleted last, each after its dependents. */
function cleanupSteps({ resources, operation }: Stack, settled: ReadonlyMap<string, StackResource>): readonly Step[] {
  const all = resources.map((one) => {
    const now = settled.get(one.name);
    return now?.key === one.key ? now : one;
  });
  const surplus = all.filter((one) => settled.get(one.name)?.key !== one.key);
  const needed = new Set(all.flatMap((one) => one.needs.filter((key) => key !== one.key)));
  const free = surplus.filter(({ key }) => !needed.has(key));
  // Interrupted updates can leave dependency cycles.
  const first = free.length > 0 ? free : surplus.slice(-1);
  return first
    .filter(({ key }) => !operation.stuck.includes(key))
    .map((resource) => {
      const { deleted, replaced, exceptNew = false } = resource.stays;
      const isBack = operation.phase === 'back';
      // A replacement that is rolled back was never part of the previous stack, so it is deleted regardless of its
      // policy.
      const stays = settled.has(resource.name) ? replaced && !isBack : deleted && !(exceptNew && isBack);
      return { act: stays ? 'retain' : 'delete', resource: { ...resource, stage: 'deleting' } };
    });
}

/** Fully evaluates a resource's definition once all its dependencies exist. */
function evaluateDefinition(
  { properties, metadata }: ResourceDefinition,
  settled: ReadonlyMap<string, StackResource>,
  complain: Scope['complain'],
): Definition {
  const scope = scopeOf(settled, complain);
  return { properties: evaluate(properties, scope) as JsonMap, metadata: evaluate(metadata, scope) as JsonMap };
}

/** Only resource references remain unevaluated in a resolved template. */
export const scopeOf = (settled: ReadonlyMap<string, StackResource>, complain: Scope['complain']): Scope => ({
  values: new Map(),
  mappings: {},
  exports: new Map(),
  isMet: () => false,
  complain,
  resources: new Map([...settled].map(([name, { returnValues }]) => [name, returnValues])),
});
