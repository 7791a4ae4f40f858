import { isSameJson } from '../../model/same-json.ts';
import { type EvaluationScope, evaluate } from './evaluate.ts';
import type { JsonMap } from './json.ts';
import type { ResourceDefinition } from './resolved-template.ts';
import { type AppliedDefinition, expectedValues, type ResourceStep, type Stack, type StackResource } from './stack.ts';
import { keyOf, requiresReplacement, typeOf } from './types.ts';

interface NextSteps {
  /** All steps that can run now, including those already in progress. */
  readonly steps: readonly ResourceStep[];
  /** Why the desired state cannot be reached. */
  readonly error: string | null;
  /** The resources that match the desired state, by logical name. */
  readonly settled: ReadonlyMap<string, StackResource>;
}

/**
 * Computes the next steps from the existing resources toward the desired ones. The function is stateless, so it works
 * the same during an update, during a rollback and after a crash.
 */
export function nextSteps(stack: Stack): NextSteps {
  const { desired, resources, context } = stack;
  const settled = new Map<string, StackResource>();
  const steps: ResourceStep[] = [];
  let { serial } = stack;
  for (const desiredResource of desired?.resources ?? []) {
    const needs = desiredResource.needs.flatMap((name) => settled.get(name)?.key ?? []);
    if (needs.length < desiredResource.needs.length) continue;
    const errors: string[] = [];
    const definition = evaluateDefinition(desiredResource, settled, (message) => void errors.push(message));
    const { name, type, policies, stays } = desiredResource;
    const candidates = resources.filter(
      (existing) => existing.name === name && existing.type === type && existing.stage !== 'deleting',
    );
    const identical = candidates.findLast((existing) => isSameJson(existing.definition, definition));
    const kind = typeOf(type);
    const updatable = candidates.findLast(
      (existing) =>
        existing.stage !== 'creating' &&
        kind &&
        !requiresReplacement(kind, existing.definition.properties, definition.properties),
    );
    const desiredFields = { name, type, policies, stays, definition, needs };
    if (identical?.stage === 'ready') settled.set(name, { ...identical, ...desiredFields });
    else if (identical)
      steps.push({
        action: identical.stage === 'creating' ? 'create' : 'update',
        resource: { ...identical, ...desiredFields, needs: mergeDependencies(identical, needs) },
      });
    else if (updatable) {
      // A metadata-only change must not create a new launch template version, or its groups would replace their
      // instances.
      const isSame = isSameJson(updatable.definition.properties, definition.properties);
      const version = isSame ? updatable.version : updatable.version + 1;
      const updateFields = { version, stage: 'updating', needs: mergeDependencies(updatable, needs) } as const;
      steps.push({ action: 'update', resource: { ...updatable, ...desiredFields, ...updateFields } });
    } else {
      serial += 1;
      const resource = { ...desiredFields, key: keyOf(context, name, serial), version: 1, stage: 'creating' } as const;
      const returnValues = expectedValues(resource, context);
      const isTaken = resources.some(
        (existing) => existing.type === type && existing.returnValues.ref === returnValues.ref,
      );
      if (isTaken && kind?.nameProperty)
        errors.push(
          `a resource with this name exists, and is deleted only after its replacement: choose another ${kind.nameProperty}`,
        );
      steps.push({ action: 'create', resource: { ...resource, returnValues } });
    }
    if (errors[0] !== undefined) return { steps: [], error: `${name}: ${errors[0]}`, settled };
  }
  if (settled.size === (desired?.resources.length ?? 0)) steps.push(...cleanupSteps(stack, settled));
  return { steps, error: null, settled };
}

/** Until its update completes, a resource may still depend on its previous dependencies. */
const mergeDependencies = (previous: StackResource, needs: readonly string[]): readonly string[] => [
  ...new Set([...previous.needs, ...needs]),
];

/** Resources that are no longer desired are deleted last, each after its dependents. */
function cleanupSteps(
  { resources, operation }: Stack,
  settled: ReadonlyMap<string, StackResource>,
): readonly ResourceStep[] {
  const merged = resources.map((existing) => {
    const current = settled.get(existing.name);
    return current?.key === existing.key ? current : existing;
  });
  const surplus = merged.filter((existing) => settled.get(existing.name)?.key !== existing.key);
  const needed = new Set(merged.flatMap((existing) => existing.needs.filter((key) => key !== existing.key)));
  const unreferenced = surplus.filter(({ key }) => !needed.has(key));
  // Interrupted updates can leave dependency cycles.
  const removable = unreferenced.length > 0 ? unreferenced : surplus.slice(-1);
  return removable
    .filter(({ key }) => !operation.stuck.includes(key))
    .map((resource) => {
      const { deleted, replaced, exceptNew = false } = resource.stays;
      const isRollback = operation.phase === 'back';
      // A replacement that is rolled back was never part of the previous stack, so it is deleted regardless of its
      // policy.
      const isRetained = settled.has(resource.name) ? replaced && !isRollback : deleted && !(exceptNew && isRollback);
      return { action: isRetained ? 'retain' : 'delete', resource: { ...resource, stage: 'deleting' } };
    });
}

/** Fully evaluates a resource's definition once all its dependencies exist. */
function evaluateDefinition(
  { properties, metadata }: ResourceDefinition,
  settled: ReadonlyMap<string, StackResource>,
  reportError: EvaluationScope['reportError'],
): AppliedDefinition {
  const scope = scopeOf(settled, reportError);
  return { properties: evaluate(properties, scope) as JsonMap, metadata: evaluate(metadata, scope) as JsonMap };
}

/** Only resource references remain unevaluated in a resolved template. */
export const scopeOf = (
  settled: ReadonlyMap<string, StackResource>,
  reportError: EvaluationScope['reportError'],
): EvaluationScope => ({
  values: new Map(),
  mappings: {},
  exports: new Map(),
  isMet: () => false,
  reportError,
  resources: new Map([...settled].map(([name, { returnValues }]) => [name, returnValues])),
});
