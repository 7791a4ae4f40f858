import { releasesOf } from '../../../../src/controller/plan/stacks/rollback/release-list.ts';
import { SKEP } from '../../../../src/model/commands.ts';
import { isShippedImage } from '../../../../src/model/shipped-images.ts';
import { LABEL } from '../../../../src/model/swarm/labels.ts';
import { machineOfNode } from '../../../../src/providers/simulated/reach.ts';
import type { World } from '../../../../src/providers/simulated/world.ts';
import { siteStatusIn } from '../../../../src/simulation/stacks/site.ts';
import { changesOf, type Invariant, reconcileEntriesOf, type TracedChange } from '../../../../src/simulation/trace.ts';
import { hasTag, isBad, NEVER_HEALTHY_TAGS, SITE } from './application.ts';
import { INCIDENT_INVARIANTS, outsideFaultMs } from './incidents.ts';
import { INTENTION_INVARIANTS } from './intentions.ts';
import { WITHDRAWAL_INVARIANTS } from './withdrawals.ts';

const shopIn = (world: World | null) => world?.record?.deployments?.shop;

const withdrawalsIn = (world: World | null): readonly string[] =>
  Object.values(shopIn(world)?.deployment?.services ?? {}).flatMap(({ withdrawal }) => withdrawal?.why ?? []);

/** The rollback that a write of the record starts, if no operator asked for it. */
function automaticRollbackIn({ before, after }: Pick<TracedChange, 'before' | 'after'>) {
  const rollback = shopIn(after)?.rollback;
  return rollback?.by === null && shopIn(before)?.rollback?.at !== rollback.at ? rollback : undefined;
}

const R1: Invariant = (trace) =>
  changesOf(trace, 'write-record').flatMap((change) => {
    const withdrawal = withdrawalsIn(change.after).find((one) => !withdrawalsIn(change.before).includes(one));
    const why = automaticRollbackIn(change)?.why ?? withdrawal;
    const [file = ''] = change.after?.record?.spec.spec.stacks?.[0]?.compose ?? [];
    // skep cannot see an outside database. R7 covers its brief faults.
    if (why === undefined || isBad(file) || outsideFaultMs(trace, change.at) !== undefined) return [];
    return { invariant: 'R1', at: change.at, why: `a good release is rolled back, because ${why}` };
  });

const versionsIn = (world: World | null): ReadonlyMap<string, string | undefined> =>
  new Map(world?.swarms.flatMap(({ services }) => services.map(({ name, labels }) => [name, labels[LABEL.deployed]])));

const rollbackOfOtherServices: Invariant = (trace) => {
  const writes = changesOf(trace, 'write-record');
  return changesOf(trace, 'deploy').flatMap(({ at, before, after }) => {
    const rollback = shopIn(before)?.rollback;
    if (!rollback?.isStarted) return [];
    const earlier = writes.filter((write) => write.at <= at);
    const isAutomatic = earlier.some((write) => automaticRollbackIn(write)?.from === rollback.from);
    const requests = earlier
      .flatMap((write) => write.after?.record?.intents ?? [])
      .filter(({ kind, change, cancel }) => kind === 'rollback' && !cancel && change === `shop.${rollback.from}`);
    if (isAutomatic || requests.some(({ services }) => !services)) return [];
    const [was, allowed] = [versionsIn(before), requests.flatMap(({ services = [] }) => services)];
    // A deployment of the files may still arrive after the rollback has started.
    const release = releasesOf(shopIn(before)).find(({ hash }) => hash === rollback.to);
    // A failed service is still withdrawn, as test/real/safe-releases shows. R1, I2 and I4 check that.
    const isWithdrawn = (name: string, hash: string | undefined): boolean => {
      const { withdrawal, serving } = shopIn(before)?.deployment?.services[name] ?? {};
      return withdrawal !== undefined && withdrawal.at >= rollback.at && serving === hash;
    };
    return [...versionsIn(after)].flatMap(([name, hash]) =>
      hash !== was.get(name) && hash === release?.services[name] && !allowed.includes(name) && !isWithdrawn(name, hash)
        ? { invariant: 'R2', at, why: `${name} is rolled back, but only ${allowed.join(', ')} was asked for` }
        : [],
    );
  });
};

/** The operator's requests are all for `shop`, so the failed job of `mail` is submitted once. */
const retryOfOtherStack: Invariant = (trace) =>
  changesOf(trace, 'deploy').flatMap(({ at, before, after }) => {
    const [was, is] = [before, after].map((world) =>
      world?.swarms[0]?.services.find(({ name }) => name === 'mail_send'),
    );
    return was && was.version !== is?.version
      ? { invariant: 'R2', at, why: 'the job of another stack runs again' }
      : [];
  });

/** At the end of a schedule, the operator also takes the exits of whatever hold is left. */
const R3: Invariant = (trace) => [
  ...reconcileEntriesOf(trace).flatMap(({ at, cluster, plan }) =>
    (plan.stacks ?? []).flatMap(({ name, state, rollback, because }) => {
      const isOffered = [cluster, 'NAME'].some((one) => because.includes(SKEP.rollback(one, name, { cancel: true })));
      return state === 'Held' && rollback && !isOffered ? { invariant: 'R3', at, why: `no exit in: ${because}` } : [];
    }),
  ),
  ...changesOf(trace, 'write-record').flatMap(({ at, before, after }) => {
    const [was, is] = [shopIn(before), shopIn(after)];
    const handled = after?.record?.intents.find(({ id }) => id === is?.rollbackRequest?.id);
    const isIgnored = handled?.cancel && was?.rollbackRequest?.id !== handled.id && was?.rollback && is?.rollback;
    return isIgnored ? { invariant: 'R3', at, why: 'the rollback outlasts its cancellation' } : [];
  }),
];

/** Three failed checks, and the time that skep waits for Docker to notice a lost node. */
const VERDICT_MS = 50_000;

/** A watch that saw nothing but errors, from a site that worked before, does not end with a success. */
const R4: Invariant = (trace) => {
  const statusOf = (world: World | null | undefined) => siteStatusIn(world ?? null, new URL(SITE));
  const hasFaults = trace.entries.some((entry) => entry.kind === 'act' && /^(cut|die)/.test(entry.action ?? ''));
  const looks = hasFaults ? [] : reconcileEntriesOf(trace);
  return looks.flatMap(({ at, plan, worlds }, i) => {
    const { deployment, rollback } = plan.stacks?.[0] ?? {};
    if (rollback || deployment?.phase !== 'done' || deployment.result !== 'Succeeded') return [];
    const first = looks.findLastIndex(
      (look, j) => j < i && look.plan.stacks?.[0]?.deployment?.hash !== deployment.hash,
    );
    const hasWorked = [looks[first], looks[first + 1]].every(
      (look) => look?.observed.httpChecks?.[0]?.state === 'Passing',
    );
    const recent = looks.slice(0, i).filter((look) => look.at >= at - VERDICT_MS);
    const isBroken = [worlds, ...recent.map((look) => look.worlds)].every((seen) => statusOf(seen?.after) === 500);
    const hasEnded = looks[i - 1]?.plan.stacks?.[0]?.deployment?.phase === 'watch';
    return hasWorked && isBroken && hasEnded
      ? { invariant: 'R4', at, why: 'a release that responds with 500 has Succeeded' }
      : [];
  });
};

/** Docker stops the task, but because of what skep has sent. */
const R5: Invariant = (trace) =>
  (['deploy', 'unpin-services'] as const)
    .flatMap((cause) => changesOf(trace, cause))
    .flatMap(({ at, before, after }) => {
      const { services = [], tasks = [] } = after?.swarms[0] ?? {};
      const serving = before?.swarms[0]?.tasks.filter(
        ({ state, desired }) => state === 'running' && desired === 'running',
      );
      return services.flatMap(({ id, name, image, updateOrder }) => {
        if (updateOrder !== 'start-first' || !NEVER_HEALTHY_TAGS.some((tag) => hasTag(image, tag))) return [];
        const isStopped = tasks.some(
          (task) => task.service === id && task.desired === 'shutdown' && serving?.some((old) => old.id === task.id),
        );
        return isStopped ? { invariant: 'R5', at, why: `a healthy task of ${name} is stopped for ${image}` } : [];
      });
    });

const tasksWithoutImage = (world: World | null, at: number) =>
  (world?.swarms[0]?.tasks ?? []).flatMap(({ node, image, state, desired }) => {
    const machine = world && node && machineOfNode(world, node);
    const isMeantToRun = desired === 'running' && (state === 'starting' || state === 'running');
    return machine && isMeantToRun && isShippedImage(image) && !machine.shippedImages?.[image]
      ? { invariant: 'R6', at, why: `${machine.id} has a task of ${image}, but not that image` }
      : [];
  });

/** The simulation starts such a task, which Docker could not. A node that was partitioned gets its images afterwards. */
const R6: Invariant = (trace) => {
  const cut = trace.entries.find((entry) => entry.kind === 'act' && entry.action?.startsWith('cut'));
  const undisturbed = changesOf(trace).filter(({ at }) => !cut || at < cut.at);
  return [
    ...undisturbed.flatMap(({ after, at }) => tasksWithoutImage(after, at)),
    ...(trace.end?.worlds ?? []).flatMap((world) => tasksWithoutImage(world, trace.end?.at ?? 0)),
  ];
};

export const ROLLBACK_INVARIANTS = {
  R1: { rule: 'skep never rolls back a good release by itself', check: R1 },
  R2: {
    rule: 'a request changes only its subject',
    check: (trace) => [...rollbackOfOtherServices(trace), ...retryOfOtherStack(trace)],
  },
  R3: { rule: 'every hold has an exit that loses no data', check: R3 },
  R4: { rule: 'a release that is healthy for Docker and broken for clients is reported, and fails', check: R4 },
  R5: { rule: 'skep never stops a healthy start-first task for a version that has not been healthy', check: R5 },
  R6: { rule: 'a node has the built image of each of its tasks', check: R6 },
  ...INCIDENT_INVARIANTS,
  ...INTENTION_INVARIANTS,
  ...WITHDRAWAL_INVARIANTS,
} satisfies Record<string, { readonly rule: string; readonly check: Invariant }>;
