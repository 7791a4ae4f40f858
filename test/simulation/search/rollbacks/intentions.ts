import { evaluateWait } from '../../../../src/operations/wait/evaluate-wait.ts';
import type { WorldService } from '../../../../src/providers/simulated/workload.ts';
import type { World } from '../../../../src/providers/simulated/world.ts';
import { SITE_STATUS_LABEL } from '../../../../src/simulation/stacks/site.ts';
import { changesOf, type Invariant, type Trace } from '../../../../src/simulation/trace.ts';
import { hasTag, isBad } from './application.ts';
import { NO_DNS_HOST } from './generate-intentions.ts';
import { entryIn, serviceIn } from './shop-trace.ts';

/** The invariants of the schedules from generate-intentions.ts. They compare the swarm and the status with the files. */

interface DeclaredWeb {
  readonly image: string;
  readonly deploy: { readonly replicas: number; readonly labels?: Readonly<Record<string, string>> };
}

/** Undefined in other schedules, which have no route. */
function webIn(world: World | null): DeclaredWeb | undefined {
  const { routes, compose: [file] = [] } = entryIn(world) ?? {};
  return routes && file ? JSON.parse(file).services.web : undefined;
}

/** Each deployment that changes this value of `shop_web` to another one than the files have. */
const departuresOf = (trace: Trace, live: (web: WorldService) => unknown, declared: (web: DeclaredWeb) => unknown) =>
  changesOf(trace, 'deploy').filter(({ before, after }) => {
    const [was, is, files] = [serviceIn(before, 'shop_web'), serviceIn(after, 'shop_web'), webIn(after)];
    return was && is && files && live(was) !== live(is) && live(is) !== declared(files);
  });

function endOf({ end }: Trace) {
  const [world] = end?.worlds ?? [];
  const [file, web] = [world && end?.statuses.get(world.cluster), webIn(world ?? null)];
  if (!end || !world || !file || !web) return undefined;
  const isBroken = isBad(entryIn(world)?.compose[0] ?? '');
  const wait = evaluateWait(file, { for: 'Deployed', specHash: null });
  return { at: end.at, world, status: file.status, web, isBroken, wait };
}

export const stopsIn = (trace: Trace) =>
  changesOf(trace, 'deploy').filter(({ after }) => webIn(after)?.deploy.replicas === 0);
export const lacksDnsIn = (world: World | null) => entryIn(world)?.routes?.some(({ host }) => host === NO_DNS_HOST);

const R10: Invariant = (trace) => {
  const end = endOf(trace);
  // The release that follows a stop has nothing to return to.
  if (!end || stopsIn(trace).length > 0 || !hasTag(serviceIn(end.world, 'shop_web')?.image, 'sick')) return [];
  const beside = lacksDnsIn(end.world) ? ' beside a domain without DNS' : '';
  return [{ invariant: 'R10', at: end.at, why: `a version that responds with 500 stays${beside}` }];
};

const R11: Invariant = (trace) => {
  const end = endOf(trace);
  const undone = departuresOf(
    trace,
    ({ replicas }) => replicas,
    ({ deploy }) => deploy.replicas,
  ).map(({ at, after }) => ({ at, why: `shop_web gets ${serviceIn(after, 'shop_web')?.replicas} replicas` }));
  const isFailed = end?.web.deploy.replicas === 0 && !end.isBroken && end.wait.kind !== 'done';
  const failed = isFailed ? [{ at: end.at, why: `the stop is not Deployed: ${JSON.stringify(end.wait)}` }] : [];
  return [...undone, ...failed].map((violation) => ({ invariant: 'R11', ...violation }));
};

const R12: Invariant = (trace) => {
  const end = endOf(trace);
  const undone = departuresOf(
    trace,
    ({ labels }) => labels[SITE_STATUS_LABEL],
    ({ deploy }) => deploy.labels?.[SITE_STATUS_LABEL],
  ).map(({ at }) => ({ at, why: 'the maintenance page changes, although the files do not' }));
  const isHidden = end?.web.deploy.labels?.[SITE_STATUS_LABEL] && end.wait.kind === 'done';
  const hidden = isHidden ? [{ at: end.at, why: 'a site that responds with 503 is Deployed' }] : [];
  return [...undone, ...hidden].map((violation) => ({ invariant: 'R12', ...violation }));
};

const R13: Invariant = (trace) => {
  const end = endOf(trace);
  const { holds = [], conditions = [] } = end?.status ?? {};
  if (!end || holds.length === 0 || holds.some(({ reason }) => reason !== 'OutsideWindow')) return [];
  const isTrue = (type: string) => conditions.some((one) => one.type === type && one.status === 'True');
  const isGood = !end.isBroken && !end.web.deploy.labels?.[SITE_STATUS_LABEL];
  // A declared check of a stopped site is an outage.
  const isDown = end.web.deploy.replicas === 0 && entryIn(end.world)?.httpChecks !== undefined;
  const isRight =
    !isTrue('Stalled') && isTrue('Healthy') === (isGood && !isDown) && (end.wait.kind === 'done') === isGood;
  const seen = `${conditions.map(({ type, status }) => `${type}=${status}`).join(' ')}, and the wait is ${end.wait.kind}`;
  return isRight ? [] : [{ invariant: 'R13', at: end.at, why: `a ${isGood ? 'good' : 'bad'} release has ${seen}` }];
};

export const INTENTION_INVARIANTS = {
  R10: { rule: 'a domain without DNS does not keep a version that responds with 500 from being undone', check: R10 },
  R11: { rule: 'skep undoes neither a stop nor the start after it, and a stop is Deployed', check: R11 },
  R12: { rule: 'skep neither removes a maintenance page, nor reports its site as Deployed', check: R12 },
  R13: { rule: 'a closed window neither fails a good release nor hides a bad one', check: R13 },
};
