import type { Clock } from '../../../base/clock.ts';
import type { Random } from '../../../base/random.ts';
import { maskSecrets } from '../../../model/cloudformation/secret-parameters.ts';
import { type AwsCaller, ServiceError, validationError } from '../../protocol/service.ts';
import { lacksNestedTemplate } from '../../template/bundle.ts';
import { type StackContext, uuid } from '../../template/resource-type.ts';
import { summarise } from '../../template/summary.ts';
import { type OperationPlan, type OperationPlanOptions, planStack } from './plan.ts';
import type { StackReconciler } from './reconciler.ts';
import { type EmulatedStackRecord, newRecord, statusOf } from './record.ts';
import type { EmulatedStackStore } from './records.ts';
import type { Fetch } from './requests.ts';
import { type Revision, secretValuesOf } from './revision.ts';

/** The dependencies of the stack actions. */
export interface ActionDeps extends Pick<OperationPlanOptions, 'isMade' | 'missing' | 'storedIn'> {
  recordsOf(owner: AwsCaller): EmulatedStackStore;
  readonly reconciler: StackReconciler;
  readonly clock: Clock;
  readonly random: Random;
  readonly fetch: Fetch;
  /** Keys of a stack's resources that were created and have since disappeared. */
  goneOf(record: EmulatedStackRecord | null, signal: AbortSignal): Promise<ReadonlySet<string>>;
  /** Delivers a signal to a resource that is waiting for signals. `id` is the signal's unique ID. */
  signal(context: StackContext, resource: string, id: string, isSuccess: boolean): void;
}

const NESTED_TEMPLATE_HINT =
  'Nested templates are found only if the template is passed as TemplateURL, e.g. file:///home/me/swarm.yaml, or after aws cloudformation package';
const STACK_NAME_PATTERN = /^[A-Za-z][-A-Za-z0-9]{0,127}$/;

export function createRecord(
  name: string,
  revision: Revision,
  { account, region }: AwsCaller,
  deps: ActionDeps,
): EmulatedStackRecord {
  if (!STACK_NAME_PATTERN.test(name))
    throw validationError(
      `StackName ${name} must start with a letter, followed by up to 127 letters, digits and hyphens`,
    );
  // Use the UUID format, because templates split the ID at its hyphens to get a string that is unique to the stack.
  const id = `arn:aws:cloudformation:${region}:${account}:stack/${name}/${uuid(deps.random.id(32))}`;
  return newRecord(id, revision, deps.clock.now());
}

/** Plans a stack operation. Throws with all validation errors. */
export function plan(
  record: EmulatedStackRecord,
  revision: Revision,
  { staysOnFailure, gone }: Pick<OperationPlanOptions, 'staysOnFailure' | 'gone'>,
  deps: ActionDeps,
  records: EmulatedStackStore,
): OperationPlan {
  const { capabilities = [] } = summarise(revision.template.text, () => {}) ?? {};
  const planned = planStack(record, revision, { ...deps, staysOnFailure, gone, all: records.list() });
  if (!planned.ok) {
    const problem = planned.problem.map((error) => maskSecrets(error, secretValuesOf(revision)));
    const isNestedTemplateMissing = revision.url === null && lacksNestedTemplate(revision.template);
    throw validationError([...problem, ...(isNestedTemplateMissing ? [NESTED_TEMPLATE_HINT] : [])].join('\n'));
  }
  const isAllowed = (capability: string): boolean =>
    [capability, 'CAPABILITY_NAMED_IAM'].some((candidate) => revision.capabilities.includes(candidate));
  const missing = capabilities.filter((capability) => !isAllowed(capability));
  if (missing.length > 0)
    throw new ServiceError('InsufficientCapabilitiesException', `Requires capabilities : [${missing.join(', ')}]`);
  return planned.value;
}

/** Throws if the stack cannot be updated in its current state. */
export function assertUpdatable(record: EmulatedStackRecord): void {
  const { id, name, parent, stack } = record;
  if (parent !== null) throw validationError(`Stack ${name} is nested: update its parent stack instead`);
  const status = statusOf(record);
  const isRollbackDisabled =
    stack?.operation.phase === 'over' && stack.operation.kind !== 'delete' && stack.operation.staysOnFailure;
  if (!isRollbackDisabled && !/^(CREATE|IMPORT|UPDATE|UPDATE_ROLLBACK)_COMPLETE$/.test(status))
    throw validationError(`Stack:${id} is in ${status} state and can not be updated.`);
}

/** Throws if an earlier request for this stack used the same token. */
export function assertUnusedToken(token: string, { id }: EmulatedStackRecord, records: EmulatedStackStore): void {
  if (token !== '' && records.events(id).some((event) => event.token === token))
    throw new ServiceError('TokenAlreadyExistsException', 'A client request token already exists');
}
