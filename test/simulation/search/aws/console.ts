import type { ClusterName } from '../../../../src/model/ids.ts';
import type { EventOutcome } from '../../../../src/simulation/machine-failures.ts';
import type { ScenarioEvent } from '../../../../src/simulation/scenario.ts';
import { count, type Simulation } from '../../../../src/simulation/simulation.ts';
import type { Groups } from './groups.ts';

type ConsoleEvent = Extract<ScenarioEvent, { kind: 'console' }>;

/** The most instances that the operator types into the field for the desired capacity. */
const MAX_TYPED_CAPACITY = 7;

/** An operator changes a group in the AWS console. An instance returns to service after `ms`, if it still can. */
export async function performAtConsole(
  { worlds, injectedFaults }: Simulation,
  groups: Groups,
  cluster: ClusterName,
  { how, roll, decrements, ms }: ConsoleEvent,
): Promise<EventOutcome> {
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
