import { canonicalJson } from '../../model/hash.ts';
import { STACK_LABEL } from '../../model/stack.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { WorldService } from '../../providers/simulated/workload.ts';
import type { World } from '../../providers/simulated/world.ts';
import { isStackProgressing } from '../settle.ts';
import { renderedOf } from '../stacks/compose.ts';
import {
  changesOf,
  type Invariant,
  type ReconcileEntry,
  reconcileEntriesOf,
  type Trace,
  type TracedChange,
  type Violation,
} from '../trace.ts';
import { isRollback } from './releases.ts';

/**
 * S21: a stack's service is redeployed although it matched its compose files and all its tasks were running, or an
 * unchanged job runs again.
 */
export const S21: Invariant = (trace) =>
  changesOf(trace, 'deploy').flatMap((change): readonly Violation[] => {
    if (hadRecentFault(trace, change) || cancelsDeployment(trace, change)) return [];
    const before = servicesIn(change.before);
    return servicesIn(change.after).flatMap((current) => {
      const previous = before.find(({ id }) => id === current.id);
      if (!previous || previous.version === current.version || !isSame(previous, current)) return [];
      // An operator's retry runs a failed job again: see S36.
      if (previous.broken || recoveredInQueue(trace, previous, change)) return [];
      const action = previous.mode.endsWith('job')
        ? 'runs'
        : isServiceHealthy(previous, change.before)
          ? 'is deployed'
          : null;
      return action === null
        ? []
        : [
            {
              invariant: 'S21',
              at: change.at,
              why: `${change.cluster}: ${current.name} ${action} twice without a reason`,
            },
          ];
    });
  });

const servicesIn = (world: World | null): readonly WorldService[] =>
  (world?.swarms ?? []).flatMap(({ services }) => services).filter(({ labels }) => labels[STACK_LABEL] !== undefined);

/** Whether neither the service nor its compose files have changed. */
const isSame = (previous: WorldService, current: WorldService): boolean =>
  deployedSpecOf(previous) === deployedSpecOf(current);

const deployedSpecOf = ({ labels, constraints, replicas, broken, stack }: WorldService): string =>
  canonicalJson([labels, constraints, replicas, broken ?? false, stack?.program ?? null]);

function isServiceHealthy({ id, replicas, paused, stack }: WorldService, world: World | null): boolean {
  const tasks = (world?.swarms ?? []).flatMap((swarm) => swarm.tasks).filter(({ service }) => service === id);
  const healthy = tasks.filter(
    ({ state, desired }) => state === 'complete' || (state === 'running' && desired === 'running'),
  );
  return !paused && !stack?.rolledBack && healthy.length >= (replicas ?? 0);
}

/** Whether an ordered deployment queued the service while it was unhealthy, and it recovered before its wave. */
const recoveredInQueue = (trace: Trace, { id, name, version, labels }: WorldService, { at }: TracedChange): boolean =>
  changesOf(trace, 'write-record').some(({ after, ...earlier }) => {
    const then = servicesIn(after).find((service) => service.id === id && service.version === version);
    const isQueued = after?.record?.deployments?.[labels[STACK_LABEL] ?? '']?.attempt?.queued?.includes(name);
    return earlier.at < at && isQueued && then !== undefined && !isServiceHealthy(then, after);
  });

/** Maximum age of the observation behind a deployment. Docker takes no longer in these schedules. */
const RECENT_MS = 30_000;
const SUBMISSION_MS = 2_000;

/** A commit cancels a submission that is still running, and skep submits the services of that one again. */
function cancelsDeployment({ entries }: Trace, { at }: TracedChange): boolean {
  const submission = entries.findLast((entry) => entry.kind === 'change' && entry.cause === 'deploy' && entry.at < at);
  if (!submission || at - submission.at > SUBMISSION_MS) return false;
  return entries.some((entry) => entry.kind === 'act' && entry.at > submission.at && entry.at <= at);
}

/** Whether there was recently a faulty observation, a delayed or duplicated call, or a controller failover. */
function hadRecentFault({ entries }: Trace, { at, by }: TracedChange): boolean {
  return entries.some(
    (entry) =>
      entry.at <= at &&
      entry.at > at - RECENT_MS &&
      ((entry.kind === 'look' && entry.readFaults.length > 0) ||
        (entry.kind === 'call' && entry.fault !== null) ||
        (entry.kind === 'life' && entry.by !== '') ||
        (entry.kind === 'change' && entry.cause === 'deploy' && entry.by !== by)),
  );
}

/**
 * S23: an older version of a stack is deployed over a newer one. A version's age is that of the last commit that
 * contains it, so a deliberate revert counts as new.
 */
export const S23: Invariant = (trace) => {
  /** For each service version, the latest commit that declares it among those that a controller has read. */
  const commits = new Map<string, string>();
  /** When each process last sent a deployment. */
  const sent = new Map<string, number>();
  const deployed = new Map<string, { readonly commit: string; readonly at: number; readonly by: string }>();

  return trace.entries.flatMap((entry): readonly Violation[] => {
    if (entry.kind === 'look') recordCommit(entry, commits);
    if (entry.kind === 'call' && entry.method === 'stacks.deploy') sent.set(entry.by, entry.at);
    if (entry.kind !== 'change' || entry.cause !== 'deploy') return [];
    const { at, by, cluster } = entry;
    const before = servicesIn(entry.before);
    return servicesIn(entry.after).flatMap((current): readonly Violation[] => {
      const commit = commits.get(versionOf(cluster, current.name, current.labels[LABEL.deployed]));
      if (commit === undefined || before.some(({ id, version }) => id === current.id && version === current.version))
        return [];
      const key = `${cluster} ${current.name}`;
      const last = deployed.get(key);
      deployed.set(key, { commit, at, by });
      // A request that a crashed process already sent cannot be cancelled.
      const isRecallable = last?.by === by || (last?.at ?? 0) <= (sent.get(by) ?? at);
      return last && commit < last.commit && isRecallable && !isRollback(trace, entry, current.name)
        ? [
            {
              invariant: 'S23',
              at,
              why: `${cluster}: an older version of ${current.name} is deployed over a newer one`,
            },
          ]
        : [];
    });
  });
};

function recordCommit({ cluster, declared }: ReconcileEntry, commits: Map<string, string>): void {
  if (declared.kind !== 'document') return;
  const { source, spec } = declared.desired;
  for (const { name, compose } of spec.spec.stacks ?? [])
    for (const service of renderedOf(name, compose).desired.services) {
      const version = versionOf(cluster, service.name, service.hash);
      const commit = source.commit ?? '';
      if (commit >= (commits.get(version) ?? '')) commits.set(version, commit);
    }
}

const versionOf = (cluster: string, service: string, hash = ''): string => `${cluster} ${service} ${hash}`;

/** L4: after the faults stop, each stack matches its compose files or reports why not. */
export const L4: Invariant = (trace) =>
  (trace.end?.worlds ?? []).flatMap((world): readonly Violation[] => {
    const { record, cluster } = world;
    const { status } = trace.end?.statuses.get(cluster) ?? {};
    if (!trace.end || !record || record.deletion || status?.phase !== 'Ready') return [];
    const { at } = trace.end;
    const stacks = record.spec.spec.stacks ?? [];
    const last = reconcileEntriesOf(trace).findLast((entry) => entry.cluster === cluster);
    if (last?.observed.swarm.ok !== true) return [];
    return stacks.flatMap(({ name, compose }): readonly Violation[] => {
      const reported = status.stacks?.find((stack) => stack.name === name);
      const violation = (why: string): Violation[] => [
        { invariant: 'L4', at, why: `${cluster}: stack ${name} ${why}` },
      ];
      if (!reported) return violation('is declared, but missing from the status');
      if (isStackProgressing(reported) && reported.waitsFor === undefined)
        return violation(`is still ${reported.state}: ${reported.because}`);
      if (reported.state !== 'Healthy')
        return reported.because === '' ? violation(`is ${reported.state} without a reason`) : [];
      const desired = renderedOf(name, compose).desired.services;
      const existing = servicesIn(world).filter(({ labels }) => labels[STACK_LABEL] === name);
      const outdated = desired.find(
        ({ name: service, hash }) =>
          existing.find((candidate) => candidate.name === service)?.labels[LABEL.deployed] !== hash,
      );
      if (outdated) return violation(`is Healthy, and ${outdated.name} is another version`);
      const surplus = existing.find((candidate) => !desired.some((service) => service.name === candidate.name));
      return surplus ? violation(`is Healthy, and still has ${surplus.name}`) : [];
    });
  });
