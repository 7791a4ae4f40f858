import type { World, WorldSwarm } from '../../providers/simulated/world.ts';
import {
  changesOf,
  type Invariant,
  reconcileEntriesOf,
  type Trace,
  type TracedChange,
  type Violation,
} from '../trace.ts';

/** Invariants for skep's response to network faults that Docker does not report. */

/** Minimum duration of three probes. */
const MIN_CONFIRMATION_MS = 30_000;
const HOUR_MS = 3_600_000;

/** S30: a service is restarted for a DNS record that was not missing for three probes, or twice within an hour. */
export const S30: Invariant = (trace) => {
  const lastRestartAt = new Map<string, number>();
  return changesOf(trace, 'rebalance-service').flatMap((change) =>
    restartedBy(change).flatMap((service): readonly Violation[] => {
      const key = `${change.cluster} ${service.id}`;
      const previous = lastRestartAt.get(key);
      lastRestartAt.set(key, change.at);
      const isRepeat = previous !== undefined && change.at - previous < HOUR_MS;
      const reasons = [
        ...(isDnsRecordMissing(change.before, service.id)
          ? []
          : ['although its DNS record was not missing for three observations']),
        ...(isRepeat ? ['for the second time within an hour'] : []),
      ];
      const describe = (reason: string) => `${change.cluster}: ${service.name} restarts for its network, ${reason}`;
      return reasons.map((reason) => ({ invariant: 'S30', at: change.at, why: describe(reason) }));
    }),
  );
};

/** Services that this change restarted through a planned `restart-service` step. I7 covers those that exited with 0. */
function restartedBy({ reconcile, before, after }: TracedChange): WorldSwarm['services'] {
  const planned =
    reconcile?.plan.batch.flatMap((step) => (step.kind === 'restart-service' ? [step.service] : [])) ?? [];
  const servicesBefore = before?.swarms.flatMap(({ services }) => services) ?? [];
  const servicesAfter = after?.swarms.flatMap(({ services }) => services) ?? [];
  const isStopped = (id: string) =>
    before?.swarms.some(({ tasks }) =>
      tasks.some(({ service, state, desired }) => service === id && state === 'complete' && desired === 'running'),
    );
  return servicesAfter.filter(
    ({ id, forceUpdate }) =>
      planned.includes(id) &&
      !isStopped(id) &&
      servicesBefore.some((previous) => previous.id === id && previous.forceUpdate !== forceUpdate),
  );
}

function isDnsRecordMissing(world: World | null, service: string): boolean {
  const tasks = world?.swarms.flatMap((swarm) => swarm.tasks.filter((task) => task.service === service)) ?? [];
  return (
    world?.troubles?.some(
      (fault) =>
        fault.kind === 'name' &&
        world.at - fault.at >= MIN_CONFIRMATION_MS &&
        tasks.some(({ id }) => id === fault.task),
    ) ?? false
  );
}

/** S31: a plan drains or removes a node only because of network probe results. */
export const S31: Invariant = (trace) =>
  reconcileEntriesOf(trace).flatMap(({ at, cluster, forNetwork = [] }) =>
    forNetwork.map((step) => ({ invariant: 'S31', at, why: `${cluster}: ${step}, only because of a network fault` })),
  );

/** Twice the time to report a fault, which is three probes at one per minute plus a reconciliation. */
const REPORT_DEADLINE_MS = 240_000;

/** L6: a cluster is Ready, although a node has been unable to reach one of its services for minutes. */
export const L6: Invariant = (trace) =>
  (trace.end?.worlds ?? []).flatMap((world): readonly Violation[] => {
    const { end } = trace;
    const status = end?.statuses.get(world.cluster)?.status;
    const isWatched = world.machines.some(({ host }) => host) && world.record?.spec.spec.care?.network !== 'Off';
    if (!end || status?.phase !== 'Ready' || !isWatched || !isQuiet(trace, end.at)) return [];
    return overdueNetworkFaults(world).map((why) => ({
      invariant: 'L6',
      at: end.at,
      why: `${world.cluster} is Ready, and ${why}`,
    }));
  });

/** Whether no controller started or stopped during that time. */
const isQuiet = ({ entries }: Trace, endAt: number): boolean =>
  !entries.some((entry) => entry.kind === 'life' && entry.at > endAt - REPORT_DEADLINE_MS);

function overdueNetworkFaults({ at, troubles = [], machines, swarms }: World): readonly string[] {
  const tasks = swarms.flatMap((swarm) => swarm.tasks);
  /** A node without tasks is not attached to any service network. */
  const needsNetwork = (id: string): boolean => {
    const node = machines.find((machine) => machine.id === id)?.membership?.node;
    return tasks.some((task) => task.node === node && task.state === 'running');
  };
  return troubles.flatMap((fault) => {
    if (fault.kind === 'no-ipvs' || fault.kind === 'port-filtered') return [];
    if (fault.kind === 'lie' || at - fault.at < REPORT_DEADLINE_MS || !needsNetwork(fault.on)) return [];
    return [
      fault.kind === 'closed'
        ? `packets of ${fault.on} are dropped`
        : `${fault.on} is missing a network entry for a task`,
    ];
  });
}
