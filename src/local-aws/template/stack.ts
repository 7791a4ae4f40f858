import type { Result } from '../../base/result.ts';
import { NESTED_STACK_TYPE } from './bundle.ts';
import type { ReturnValues } from './evaluate.ts';
import type { JsonMap } from './json.ts';
import type { ResolvedTemplate, ResourceDefinition } from './resolved-template.ts';
import type { StackContext } from './resource-type.ts';
import { typeOf } from './types.ts';

/** The complete state of a stack. Each change is persisted before it has any side effect. */
export interface Stack {
  readonly context: StackContext;
  readonly operation: Operation;
  /** The desired state. Null if all resources are to be deleted. */
  readonly desired: ResolvedTemplate | null;
  /** The last successfully applied state, to which a failed operation rolls back. */
  readonly before: ResolvedTemplate | null;
  /** In the order in which their creation started. */
  readonly resources: readonly StackResource[];
  /** The number of resources whose creation has ever started. */
  readonly serial: number;
}

/** The current or most recent operation on a stack. */
interface Operation {
  readonly kind: 'create' | 'update' | 'delete' | 'import';
  readonly phase: 'forward' | 'back' | 'over';
  /** Why the desired state was not reached. */
  readonly trouble: string | null;
  /** Why the rollback also failed. */
  readonly troubleBack: string | null;
  /** Whether rollback is disabled, so that the user can investigate a failure. */
  readonly staysOnFailure: boolean;
  /** Keys of resources that could not be deleted. */
  readonly stuck: readonly string[];
}

/** A physical resource that exists, or may exist. */
export interface StackResource extends Pick<ResourceDefinition, 'name' | 'type' | 'policies' | 'stays'> {
  /** Unique across all stacks, and never reused. */
  readonly key: string;
  readonly definition: AppliedDefinition;
  /** Starts at 1 and is incremented whenever the properties change. */
  readonly version: number;
  /** Only a `ready` resource is known to match `definition`. */
  readonly stage: 'creating' | 'updating' | 'ready' | 'deleting';
  readonly returnValues: ReturnValues;
  /** Keys of the resources that it needs. */
  readonly needs: readonly string[];
}

/** The fields of a definition that trigger an update when they change. */
export type AppliedDefinition = Pick<ResourceDefinition, 'properties' | 'metadata'>;

/** `retain` removes the resource from the stack without deleting it. */
export interface ResourceStep {
  readonly action: 'create' | 'update' | 'delete' | 'retain';
  /** The resource as persisted when the step starts. */
  readonly resource: StackResource;
}

/** What a handler returns after creating or updating a resource. */
export interface HandlerResult {
  /** Overrides the predicted `Ref`. */
  readonly ref?: string;
  readonly attributes?: JsonMap;
  /** Information for the user, such as the resource's address. */
  readonly remark?: string;
}

export const createStack = (context: StackContext, desired: ResolvedTemplate, staysOnFailure = false): Stack => ({
  context,
  desired,
  before: null,
  resources: [],
  serial: 0,
  operation: newOperation('create', staysOnFailure),
});

export const updateStack = (stack: Stack, desired: ResolvedTemplate, staysOnFailure = false): Stack => ({
  ...stack,
  desired,
  operation: newOperation('update', staysOnFailure),
});

/** @param retained logical names of the resources to retain */
export const deleteStack = (stack: Stack, retained: readonly string[] = []): Stack => ({
  ...stack,
  desired: null,
  operation: newOperation('delete', false),
  resources: stack.resources.map((resource) =>
    retained.includes(resource.name) ? { ...resource, stays: { ...resource.stays, deleted: true } } : resource,
  ),
});

/** Marks resources that have disappeared, so that they are replaced and their remnants are deleted. */
export const withMissingResources = (stack: Stack, keys: ReadonlySet<string>): Stack => ({
  ...stack,
  resources: stack.resources.map((resource) =>
    // A nested stack replaces its own missing resources.
    keys.has(resource.key)
      ? { ...resource, stage: resource.type === NESTED_STACK_TYPE ? 'updating' : 'deleting' }
      : resource,
  ),
});

/**
 * Rolls a stack back from any state to its last successful state. A stack that never had one is treated as a failed
 * creation.
 */
export const rollBack = ({ operation, ...stack }: Stack, reason: string): Stack => ({
  ...stack,
  desired: stack.before,
  operation: {
    ...newOperation(stack.before === null ? 'create' : operation.kind, false),
    phase: 'back',
    trouble: operation.trouble ?? reason,
  },
});

const newOperation = (kind: Operation['kind'], staysOnFailure: boolean): Operation => ({
  kind,
  phase: 'forward',
  trouble: null,
  troubleBack: null,
  staysOnFailure,
  stuck: [],
});

/** Records that a step has started. */
export function withStepStarted(stack: Stack, { resource }: ResourceStep): Stack {
  const isNew = !stack.resources.some(({ key }) => key === resource.key);
  return isNew
    ? { ...stack, resources: [...stack.resources, resource], serial: stack.serial + 1 }
    : { ...stack, resources: stack.resources.map((existing) => (existing.key === resource.key ? resource : existing)) };
}

/** Records a step's result. After a failure the resource's real state is unknown, so its record is left unchanged. */
export function withStepFinished(
  stack: Stack,
  { action, resource }: ResourceStep,
  result: Result<HandlerResult, string>,
): Stack {
  const isRemoval = action === 'delete' || action === 'retain';
  if (!result.ok)
    return isRemoval
      ? { ...stack, operation: { ...stack.operation, stuck: [...stack.operation.stuck, resource.key] } }
      : withOperationFailure(stack, `${resource.name}: ${result.problem}`);
  if (isRemoval) return { ...stack, resources: stack.resources.filter(({ key }) => key !== resource.key) };
  const expected = expectedValues(resource, stack.context);
  const { ref = expected.ref, attributes } = result.value;
  const ready: StackResource = {
    ...resource,
    stage: 'ready',
    returnValues: { ref, attributes: { ...expected.attributes, ...attributes } },
  };
  return withStepStarted(stack, { action, resource: ready });
}

/** Only the first failure is recorded, because later ones are often its consequences. */
export function withOperationFailure({ operation, ...stack }: Stack, reason: string): Stack {
  const key = operation.phase === 'back' ? 'troubleBack' : 'trouble';
  return { ...stack, operation: { ...operation, [key]: operation[key] ?? reason } };
}

export const hasPhaseFailed = ({ operation: { phase, trouble, troubleBack } }: Stack): boolean =>
  (phase === 'back' ? troubleBack : trouble) !== null;

/**
 * Advances the phase when no steps are running or left to start: the operation either finishes or starts rolling back.
 *
 * @param settled the resources that match the desired state, with their current dependencies
 */
export function withNextPhase(stack: Stack, settled: ReadonlyMap<string, StackResource>): Stack {
  const { operation, desired, before } = stack;
  if (operation.phase === 'forward' && operation.trouble !== null && !operation.staysOnFailure)
    return { ...stack, desired: before, operation: { ...operation, phase: 'back' } };
  const finished = { ...operation, phase: 'over' } as const;
  if (hasPhaseFailed(stack)) return { ...stack, operation: finished };
  const resources = stack.resources.map((resource) => {
    const updated = settled.get(resource.name);
    return updated?.key === resource.key ? updated : resource;
  });
  return { ...stack, resources, before: desired, operation: finished };
}

/** The return values that are known before a resource is created. */
export function expectedValues(
  { type, key, name, definition, version }: Omit<StackResource, 'returnValues'>,
  context: StackContext,
): ReturnValues {
  const { properties } = definition;
  return typeOf(type)?.returnValues({ key, name, properties, version, context }) ?? { ref: key, attributes: {} };
}
