import { failedReleaseOf } from '../../../../src/compose/failed-releases.ts';
import { LABEL } from '../../../../src/model/swarm/labels.ts';
import { matchesServiceSpec } from '../../../../src/providers/simulated/workload.ts';
import { renderedOf } from '../../../../src/simulation/stacks/compose.ts';
import { changesOf, type Invariant, reconcileEntriesOf, type Trace } from '../../../../src/simulation/trace.ts';
import { hasTag } from './application.ts';
import { lateOutcomes, olderVersionStarts, stoppedServers } from './late-crashes.ts';
import { actsIn, entryIn, hashOf, runningTasksOf, serviceIn, servicesIn, updatesIn } from './shop-trace.ts';

/** The invariants of withdrawals in edition 2. They read the swarm and the files, and of the record only the requests. */

/** A command takes effect this long after it was typed, at most: it waits for others, and for a controller. */
const COMMAND_MS = 60_000;
const hasCommand = (trace: Trace, from: number, to: number, pattern: RegExp): boolean =>
  actsIn(trace, from - COMMAND_MS, to).some(({ what }) => pattern.test(what));

const I1: Invariant = (trace) =>
  (trace.end?.worlds ?? []).flatMap((world) => {
    if (entryIn(world)?.edition !== 2) return [];
    const status = trace.end?.statuses.get(world.cluster)?.status.stacks?.find(({ name }) => name === 'shop');
    return servicesIn(world).flatMap((service) => {
      const tasks = runningTasksOf(world, service);
      const isServing = tasks.length > 0 && tasks.length === service.replicas;
      if (!isServing || tasks.some((task) => matchesServiceSpec(task, service))) return [];
      const why = `${service.name} has ${service.image}, but its old tasks serve: ${status?.because}`;
      return { invariant: 'I1', at: trace.end?.at ?? 0, why };
    });
  });

/** `shop_notes` has SQLite. */
const I2: Invariant = (trace) => [
  ...olderVersionStarts(trace),
  ...trace.entries.flatMap((entry) => {
    const service = entry.kind === 'change' ? serviceIn(entry.after, 'shop_notes') : undefined;
    const tasks = entry.kind === 'change' ? (entry.after?.swarms[0]?.tasks ?? []) : [];
    const active = tasks.filter((task) => task.service === service?.id && task.desired === 'running');
    return active.length > 1 ? { invariant: 'I2', at: entry.at, why: 'shop_notes is meant to run two tasks' } : [];
  }),
  ...updatesIn(trace).flatMap(({ at, service }) => {
    const hasRun = changesOf(trace, 'deploy').some(
      (earlier) => earlier.at < at && hashOf(serviceIn(earlier.after, service.name)) === hashOf(service),
    );
    if (service.name !== 'shop_notes' || !hasRun || hasCommand(trace, 0, at, /skep rollback/)) return [];
    return { invariant: 'I2', at, why: `shop_notes returns to ${service.image} without an operator` };
  }),
];

/** Enough for the other services' submissions, two failovers of the controller, and a restart. */
const OUTCOME_MS = 60_000;

/** Checks the versions that crash at once, if no edit, command or partition interferes. */
const I3: Invariant = (trace) =>
  updatesIn(trace).flatMap(({ at, before, previous, service }) => {
    const entry = entryIn(before);
    const later = reconcileEntriesOf(trace).find((look) => look.at >= at + OUTCOME_MS);
    const wasServing = runningTasksOf(before, previous).filter((task) => matchesServiceSpec(task, previous));
    if (!entry || !later?.worlds || !hasTag(service.image, 'fails') || wasServing.length !== previous.replicas)
      return [];
    // The plan knows that a stopped version does not return, but the files alone do not show it.
    if (previous.replicas === 0) return [];
    const isDisturbed =
      actsIn(trace, 0, later.at).some(({ action = '' }) => action.startsWith('cut')) ||
      actsIn(trace, at - OUTCOME_MS / 2, later.at).some(
        (act) => act.action === 'rollback-command' || (act.action === 'edit' && act.at > at - 5_000),
      );
    const { file, desired } = renderedOf('shop', entry.compose);
    if (isDisturbed || !desired.services.some(({ hash }) => hash === hashOf(service))) return [];
    const { outcome } = failedReleaseOf(service.name.slice('shop_'.length), file, entry).early;
    const result = serviceIn(later.worlds.after, service.name);
    const isUp = result && result.image !== service.image && runningTasksOf(later.worlds.after, result).length > 0;
    if (isUp === (outcome !== 'Down')) return [];
    return {
      invariant: 'I3',
      at: later.at,
      why: `the plan predicted ${outcome} for ${service.name}, which has ${result?.image}`,
    };
  });

const I4: Invariant = (trace) => {
  const updates = updatesIn(trace);
  return updates.flatMap(({ at, by, before, after, previous, service }, i) => {
    const steps = reconcileEntriesOf(trace).flatMap((look) => (look.by === by && look.at <= at ? look.plan.batch : []));
    const step = steps.findLast((one) => one.kind === 'deploy' && one.stack === 'shop');
    if (step?.kind !== 'deploy' || !step.isWithdrawal || step.release !== hashOf(service)) return [];
    const other = servicesIn(after).find(
      (one) => one.id !== service.id && one.version !== serviceIn(before, one.name)?.version,
    );
    const again = updates.slice(i + 1).find((next) => next.service.name === service.name);
    const isRepeated =
      again &&
      hashOf(again.service) === hashOf(previous) &&
      !hasCommand(trace, at, again.at, /skep (retry|rollback|deploy)/) &&
      !actsIn(trace, at - COMMAND_MS / 2, again.at).some(
        ({ action, at: editedAt }) => action === 'edit' && editedAt > at - 5_000,
      );
    return [
      ...(other ? [`also changes ${other.name}`] : []),
      ...(previous.labels[LABEL.home] === service.labels[LABEL.home] ? [] : ['changes its pin']),
      ...(isRepeated ? ['is followed by the failed version, which nobody asked for'] : []),
    ].map((problem) => ({ invariant: 'I4', at, why: `the withdrawal of ${service.name} ${problem}` }));
  });
};

export const WITHDRAWAL_INVARIANTS = {
  I1: { rule: 'at rest, a service that serves has the spec of its serving tasks', check: I1 },
  I2: {
    rule: 'unknown files have one task, and no older version starts on converted data without an operator',
    check: I2,
  },
  I3: {
    rule: 'a version that crashes has the outcome that the plan predicted',
    check: (trace: Trace) => [...I3(trace), ...lateOutcomes(trace)],
  },
  I4: { rule: 'a withdrawal changes one service, keeps its node, and happens once for each attempt', check: I4 },
  I7: {
    rule: 'a server that its engine has stopped runs again, and a finished script does not',
    check: stoppedServers,
  },
};
