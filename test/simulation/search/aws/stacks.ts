import type { CreateChangeSetInput, Stack as SdkStack, StackEvent, StackStatus } from '@aws-sdk/client-cloudformation';
import type { Clock } from '../../../../src/base/clock.ts';
import type { ClusterName } from '../../../../src/model/ids.ts';
import { type Groups, SUBNETS } from './groups.ts';

type Values = Readonly<Record<string, string>>;

interface Revision {
  readonly parameters: Values;
  readonly tags: Values;
  readonly template: string;
}

/** A stack as it is, whatever CloudFormation reports. */
export interface Stack extends Revision {
  readonly name: string;
  readonly id: string;
  readonly status: StackStatus;
  /** Those of the last successful operation. */
  readonly outputs: Values | null;
  readonly isProtected: boolean;
  readonly changedAt: number;
}

/** CloudFormation for skep's own templates: operations take time, and an update can fail. */
export interface Stacks {
  /** The stacks that existed `agoMs` ago. */
  list(agoMs?: number): readonly Stack[];
  /** While it is set, updates are rolled back. */
  readonly faults: { failsUpdates: boolean };
  /** Calls an action of the API other than DescribeStacks. Throws like the SDK. */
  call(action: string, input: object): object;
}

/** Creations are short, so that a cluster stands early. Other operations span several reconciliations. */
const [CREATION_MS, OPERATION_MS] = [3_000, 12_000];
const ARN = 'arn:aws:cloudformation:eu-west-3:123456789012';
const BASE_OUTPUTS = {
  Subnets: SUBNETS.map(({ id }) => id).join(),
  Zones: SUBNETS.map(({ zone }) => zone).join(),
  WorkerSecurityGroups: 'sg-1',
  ManagerSecurityGroups: 'sg-1',
};
const NO_REVISION = { parameters: {}, tags: {}, template: '' };

export const sdkError = (name: string, message: string): Error => Object.assign(new Error(message), { name });

export function createStacks(clock: Clock, groups: Groups): Stacks {
  const stacks = new Map<string, Stack>();
  const history: { readonly at: number; readonly stacks: readonly Stack[] }[] = [];
  const changeSets = new Map<string, Revision>();
  const events = new Map<string, readonly Partial<StackEvent>[]>();
  /** The next step of each operation in progress, by stack name. */
  const pending = new Map<string, { readonly at: number; run(): void }>();
  const faults = { failsUpdates: false };
  let serial = 0;

  function put(stack: Stack): void {
    if (stack.status === 'DELETE_COMPLETE') stacks.delete(stack.name);
    else stacks.set(stack.name, stack);
    history.push({ at: clock.now(), stacks: [...stacks.values()] });
  }
  const newStack = (name: string, status: StackStatus): Stack => ({
    ...{ ...NO_REVISION, name, status, id: `${ARN}:stack/${name}/${++serial}` },
    ...{ outputs: null, isProtected: false, changedAt: clock.now() },
  });
  put({ ...newStack('skep-account', 'CREATE_COMPLETE'), outputs: { StackRole: 'role' } });

  function find(nameOrId = ''): Stack {
    const stack = [...stacks.values()].find(({ name, id }) => [name, id].includes(nameOrId));
    if (!stack) throw sdkError('ValidationError', `Stack with id ${nameOrId} does not exist`);
    return stack;
  }
  /** Gives the stack its next state once the current step has taken its time. */
  function after(name: string, next: (stack: Stack) => Stack): void {
    const ms = find(name).status === 'CREATE_IN_PROGRESS' ? CREATION_MS : OPERATION_MS;
    pending.set(name, { at: clock.now() + ms, run: () => put(next(find(name))) });
  }
  function advance(): void {
    for (const [name, { at, run }] of [...pending]) if (at <= clock.now() && pending.delete(name)) run();
  }

  function apply({ name, parameters, template }: Stack): Values {
    const { ClusterName, PoolName, MachineHash = '', MaxSize } = parameters;
    if (name.endsWith('-Balancer')) return balancerOutputsOf(template);
    if (!PoolName) return BASE_OUTPUTS;
    groups.declare(ClusterName as ClusterName, PoolName, MachineHash, Number(MaxSize));
    return { MachineHash };
  }

  function execute(before: Stack, revision: Revision, ClientRequestToken: string | undefined): void {
    const verb = before.status === 'REVIEW_IN_PROGRESS' ? 'CREATE' : 'UPDATE';
    const { name, id, parameters, tags, template } = before;
    put({ ...before, ...revision, status: `${verb}_IN_PROGRESS`, changedAt: clock.now() });
    after(name, (stack) => {
      if (verb === 'CREATE' || !faults.failsUpdates)
        return { ...stack, status: `${verb}_COMPLETE`, outputs: apply(stack) };
      const event = { PhysicalResourceId: id, ClientRequestToken, Timestamp: new Date(clock.now()) };
      events.set(id, [
        { ...event, ResourceStatus: 'UPDATE_ROLLBACK_IN_PROGRESS', ResourceStatusReason: 'Internal Failure' },
        { ...event, ResourceStatus: 'UPDATE_IN_PROGRESS' },
      ]);
      after(name, (failed) => ({ ...failed, parameters, tags, template, status: 'UPDATE_ROLLBACK_COMPLETE' }));
      return { ...stack, status: 'UPDATE_ROLLBACK_IN_PROGRESS' };
    });
  }

  type Input = Partial<CreateChangeSetInput> & { ClientRequestToken?: string; EnableTerminationProtection?: boolean };
  const keyOf = ({ StackName, ChangeSetName }: Input): string => `${StackName} ${ChangeSetName}`;
  function changeSetOf(input: Input): Revision {
    const revision = changeSets.get(keyOf(input));
    if (!revision) throw sdkError('ChangeSetNotFoundException', `ChangeSet [${input.ChangeSetName}] does not exist`);
    return revision;
  }
  function assertIdle({ name, status }: Stack): void {
    if (pending.has(name))
      throw sdkError('ValidationError', `Stack ${name} is in ${status} state and can not be updated.`);
  }

  const actions: Readonly<Record<string, (input: Input) => object | undefined>> = {
    CreateChangeSet(input) {
      const { StackName = '', ChangeSetType, Parameters = [], Tags = [], TemplateBody } = input;
      if (ChangeSetType === 'CREATE' && !stacks.has(StackName)) put(newStack(StackName, 'REVIEW_IN_PROGRESS'));
      const stack = find(StackName);
      if ((ChangeSetType === 'CREATE') !== (stack.status === 'REVIEW_IN_PROGRESS'))
        throw sdkError('ValidationError', `Stack [${StackName}] is in ${stack.status} state`);
      assertIdle(stack);
      const values = Parameters.map(({ ParameterKey: key = '', ParameterValue }) => [
        key,
        ParameterValue ?? stack.parameters[key],
      ]);
      const tags = Object.fromEntries(Tags.map(({ Key, Value }) => [Key, Value]));
      changeSets.set(keyOf(input), {
        parameters: Object.fromEntries(values),
        tags,
        template: TemplateBody ?? stack.template,
      });
      return {};
    },
    DescribeChangeSet: (input) =>
      changeSetOf(input) && { Status: 'CREATE_COMPLETE', ExecutionStatus: 'AVAILABLE', Changes: [] },
    ExecuteChangeSet(input) {
      const [stack, revision] = [find(input.StackName), changeSetOf(input)];
      assertIdle(stack);
      changeSets.delete(keyOf(input));
      execute(stack, revision, input.ClientRequestToken);
      return {};
    },
    UpdateTerminationProtection({ StackName, EnableTerminationProtection = false }) {
      put({ ...find(StackName), isProtected: EnableTerminationProtection });
      return {};
    },
    DeleteStack({ StackName }) {
      const stack = [...stacks.values()].find(({ id }) => id === StackName);
      if (!stack || stack.status === 'DELETE_IN_PROGRESS') return {};
      if (stack.isProtected)
        throw sdkError('ValidationError', `Stack [${stack.name}] has TerminationProtection enabled`);
      put({ ...stack, status: 'DELETE_IN_PROGRESS', changedAt: clock.now() });
      after(stack.name, (last) => ({
        ...last,
        status: groups.remove(last.name) ? 'DELETE_COMPLETE' : 'DELETE_FAILED',
      }));
      return {};
    },
    DescribeStackEvents: ({ StackName = '' }) => ({ StackEvents: events.get(StackName) ?? [] }),
    DescribeStackResources: () => ({ StackResources: [{ PhysicalResourceId: 'vpc-1' }] }),
    GetTemplateSummary: () => ({ Parameters: [{ ParameterKey: 'VpcId' }] }),
  };

  return {
    faults,
    list(agoMs = 0) {
      advance();
      return (history.findLast(({ at }) => at <= clock.now() - agoMs) ?? history[0])?.stacks ?? [];
    },
    call(action, input) {
      advance();
      const output = actions[action]?.(input);
      if (!output) throw new TypeError(`${action} is not simulated`);
      return output;
    },
  };
}

/** The outputs are the address, one target group for each listener, and literal values. */
function balancerOutputsOf(template: string): Values {
  const { Outputs, Resources } = JSON.parse(template);
  return Object.fromEntries(
    Object.entries<{ Value: string | { Ref?: string } }>(Outputs).map(([key, { Value }]) => {
      if (typeof Value === 'string') return [key, Value];
      return [key, Value.Ref ? `${ARN}:targetgroup/${Resources[Value.Ref].Properties.Name}/1` : 'balancer.example'];
    }),
  );
}

/** As in the only public record of a rollback, that has no outputs. */
export const describeStack = ({
  name,
  id,
  status,
  parameters,
  tags,
  outputs,
  isProtected,
  changedAt,
}: Stack): SdkStack => ({
  ...{ StackName: name, StackId: id, StackStatus: status, CreationTime: new Date(changedAt) },
  Parameters: Object.entries(parameters).map(([ParameterKey, ParameterValue]) => ({ ParameterKey, ParameterValue })),
  Tags: Object.entries(tags).map(([Key, Value]) => ({ Key, Value })),
  Outputs: Object.entries((status !== 'UPDATE_ROLLBACK_IN_PROGRESS' && outputs) || {}).map(
    ([OutputKey, OutputValue]) => ({ OutputKey, OutputValue }),
  ),
  EnableTerminationProtection: isProtected,
});
