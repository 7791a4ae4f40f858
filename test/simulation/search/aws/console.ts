import type { ClusterName } from '../../../../src/model/ids.ts';
import type { EventOutcome } from '../../../../src/simulation/machine-failures.ts';
import type { ScenarioEvent } from '../../../../src/simulation/scenario.ts';
import { count, type Simulation } from '../../../../src/simulation/simulation.ts';
import type { AwsAccount } from './account.ts';

type ConsoleEvent = Extract<ScenarioEvent, { kind: 'console' }>;

/** The most instances that the operator types into the field for the desired capacity. */
const MAX_TYPED_CAPACITY = 7;

/** An operator changes a group in the AWS console. An instance returns to service after `ms`, if it still can. */
export async function performAtConsole(
  simulation: Simulation,
  account: AwsAccount,
  cluster: ClusterName,
  { how, roll, decrements, ms }: ConsoleEvent,
): Promise<EventOutcome> {
  if (how === 'delete-record') return deleteRecord(simulation, account, cluster, ms);
  if (how === 'delete-group') return deleteGroup(simulation, account, cluster, { roll, ms });
  const [{ worlds, injectedFaults }, { groups }] = [simulation, account];
  const serving = groups
    .of(cluster)
    .flatMap(({ name, members }) => members.flatMap(({ id, state }) => (state === 'InService' ? { name, id } : [])));
  const chosen = serving[Math.floor(roll * serving.length)];
  if (!chosen) return { what: `${cluster} has no instance to choose in the console` };
  const { name, id } = chosen;
  const terminate = () =>
    worlds.change(cluster, null, new AbortController().signal, ({ world }) => {
      if (world) world.machines = world.machines.filter((machine) => machine.id !== id);
    });
  /** The console shows an error, and the operator gives up. */
  const call = (action: string, input: object) =>
    groups.call(action, { AutoScalingGroupName: name, ...input }, worlds).then(
      () => count(injectedFaults, `${action} × console`),
      // skep asks to attach or terminate a detached instance, and its group may have been deleted meanwhile.
      () =>
        action === 'AttachInstances' && !groups.of(cluster).some((group) => group.name === name)
          ? terminate()
          : undefined,
    );
  if (how === 'capacity') {
    const DesiredCapacity = decrements ? 0 : ms % (MAX_TYPED_CAPACITY + 1);
    await call('SetDesiredCapacity', { DesiredCapacity });
    return { what: `an operator sets the desired capacity of ${name} to ${DesiredCapacity}` };
  }
  const [action, reverse] =
    how === 'standby' ? ['EnterStandby', 'ExitStandby'] : ['DetachInstances', 'AttachInstances'];
  await call(action, { InstanceIds: [id], ShouldDecrementDesiredCapacity: decrements });
  return {
    what: `an operator calls ${action} for ${id}, ${decrements ? 'with' : 'without'} a decrement`,
    undo: () => call(reverse, { InstanceIds: [id] }),
    afterMs: ms,
  };
}

async function deleteRecord(
  { worlds, injectedFaults }: Simulation,
  { agents }: AwsAccount,
  cluster: ClusterName,
  ms: number,
): Promise<EventOutcome> {
  if (!worlds.read(cluster)?.record?.firstReadyAt)
    return { what: `${cluster} has not been ready yet, and keeps its record` };
  await worlds.change(cluster, null, new AbortController().signal, ({ world }) => {
    if (world) world.record = null;
  });
  agents.areSilent = ms > 0;
  count(injectedFaults, 'DeleteItem × console');
  async function undo(): Promise<void> {
    agents.areSilent = false;
  }
  return { what: `an operator deletes the record of ${cluster}`, undo, afterMs: ms };
}

/** Deletes a group of workers with its instances, and later its stack, as the hold advises. */
async function deleteGroup(
  { worlds, injectedFaults }: Simulation,
  { groups, stacks }: AwsAccount,
  cluster: ClusterName,
  { roll, ms }: Pick<ConsoleEvent, 'roll' | 'ms'>,
): Promise<EventOutcome> {
  const candidates = groups
    .of(cluster)
    .filter(({ name, members }) => !name.endsWith('-managers') && members.every(({ state }) => state !== 'Detached'));
  const group = candidates[Math.floor(roll * candidates.length)];
  if (!group) return { what: `${cluster} has no group of workers to delete` };
  const { name, members } = group;
  groups.remove(name, true);
  await worlds.change(cluster, null, new AbortController().signal, ({ world }) => {
    if (world) world.machines = world.machines.filter((machine) => members.every(({ id }) => id !== machine.id));
  });
  count(injectedFaults, 'DeleteAutoScalingGroup × console');
  async function undo(): Promise<void> {
    const StackName = stacks.list().find((stack) => stack.name === name)?.id;
    if (!StackName || groups.of(cluster).some((other) => other.name === name)) return;
    for (const action of ['UpdateTerminationProtection', 'DeleteStack']) stacks.call(action, { StackName });
  }
  return { what: `an operator deletes the group ${name}`, undo, afterMs: ms };
}
