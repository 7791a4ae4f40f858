import type { ApiStackResource, RegionClient } from '../../local-aws/client/region.ts';
import type { CliContext } from '../context.ts';
import { captureDocker } from '../swarm/docker-context.ts';

/**
 * Prints the line `manager` on a swarm manager, and the line `runs` while the user data is running. If neither applies,
 * prints `ended` if the user data does not mention a swarm, `swarm` if it does but the engine is not a manager, and
 * `starts` if that is not known yet, e.g. after a restart. An instance that is not running prints nothing.
 */
const PROBE_SCRIPT = `
docker node ls -q >/dev/null 2>&1 && echo manager && role=manager || role=
cd /var/lib/cloud/instance && [ -e boot-finished ] || { echo runs; exit; }
[ -z "$role" ] || exit 0
grep -q "docker swarm" user-data.txt || { echo ended; exit; }
case $(docker info --format "{{.Swarm.LocalNodeState}} {{.Swarm.ControlAvailable}}" 2>/dev/null) in
  inactive*|locked*|error*|"active false") echo swarm;;
  *) echo starts;;
esac`;
/** User data that does not signal may keep running long after its stack is complete. */
const MANAGER_TIMEOUT_MS = 60_000;
const POLL_MS = 500;

interface ManagerSearch {
  /** Null if no instance is a manager. */
  readonly manager: string | null;
  /** An instance whose boot log may explain why there is no manager. Null if there are no instances. */
  readonly suspect: string | null;
  /**
   * The state of that instance. `runs`: its user data is still running. `no swarm`: the user data mentions a swarm but
   * finished without one. `starts`: Docker does not report yet whether it is a manager. Null if nothing is unusual.
   */
  readonly problem: 'runs' | 'starts' | 'no swarm' | null;
}

/** Maps probe output to a state, in order of priority. */
const PROBE_STATES = [
  ['runs', 'runs'],
  ['', 'runs'],
  ['starts', 'starts'],
  ['swarm', 'no swarm'],
] as const;

/**
 * Finds an instance that is a swarm manager. Keeps polling while engines are starting, and while any user data is
 * running, which may need the region's API.
 */
export async function findManager(
  resources: readonly ApiStackResource[],
  region: RegionClient,
  context: CliContext,
): Promise<ManagerSearch> {
  const { clock, signal } = context;
  for (const deadline = clock.monotonic() + MANAGER_TIMEOUT_MS; ;) {
    const ids = await instancesOf(resources, region);
    const probes = await Promise.all(ids.map((id) => captureDocker(['exec', id, 'sh', '-c', PROBE_SCRIPT], context)));
    const instanceWithOutput = (output: string): string | null =>
      ids[probes.findIndex(({ stdout }) => stdout.trim().split('\n').includes(output))] ?? null;
    const manager = instanceWithOutput('manager');
    // Once there is a manager, an instance that is stopped or no member is no reason to wait.
    const states = manager === null ? PROBE_STATES : PROBE_STATES.slice(0, 1);
    const other = states
      .map(([output, problem]) => ({ suspect: instanceWithOutput(output), problem }))
      .find(({ suspect: other }) => other);
    const isDecided = other?.problem !== 'runs' && other?.problem !== 'starts';
    if (isDecided || clock.monotonic() > deadline || signal.aborted)
      return { manager, ...(other ?? { suspect: ids[0] ?? null, problem: null }) };
    await clock.sleep(POLL_MS, signal).catch(() => {}); // if interrupted, poll once more
  }
}

/** The IDs of all instances, including those in Auto Scaling groups. They are also the names of their containers. */
async function instancesOf(resources: readonly ApiStackResource[], region: RegionClient): Promise<readonly string[]> {
  const physicalIdsOf = (type: string): readonly string[] =>
    resources.filter(({ ResourceType }) => ResourceType === type).map(({ PhysicalResourceId }) => PhysicalResourceId);
  const instances = physicalIdsOf('AWS::EC2::Instance');
  const AutoScalingGroupNames = physicalIdsOf('AWS::AutoScaling::AutoScalingGroup');
  if (AutoScalingGroupNames.length === 0) return instances;
  const { AutoScalingGroups } = await region.call('DescribeAutoScalingGroups', { AutoScalingGroupNames });
  const members = AutoScalingGroups.flatMap(({ Instances }) => Instances).filter(
    ({ LifecycleState }) => !LifecycleState.startsWith('Terminat'),
  );
  return [...instances, ...members.map(({ InstanceId }) => InstanceId)];
}
