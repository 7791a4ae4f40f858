import { durationMs } from '../../../model/cluster-spec/duration.ts';
import { SKEP } from '../../../model/commands.ts';
import { isScheduled } from '../../../model/jobs/schedule.ts';
import type { StackRecord } from '../../../model/stack.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { isJob } from '../drains/placement.ts';
import { recheckAfter } from '../situation.ts';
import { lastRestoredAt } from './awaiting-data.ts';
import { deploy } from './deploying.ts';
import { evaluateDrift } from './drift.ts';
import {
  explainTaskError,
  firstHealthProblem,
  firstJobProblem,
  isUnderReplicated,
  mayLackLogin,
  needsForceUpdate,
  taskCountsOf,
} from './health.ts';
import { servicesAwaitingPin } from './homes.ts';
import { withUnpinning } from './pins.ts';
import {
  isRetryRequested,
  remainingBackoffMs,
  STACK_RECHECK_MS,
  type StackPlan,
  type StackSituation,
} from './verdict.ts';

/** How often registry credentials are resent to nodes that cannot pull an image. Registry logins last a few hours. */
const LOGIN_RENEWAL_MS = 3_600_000;

/**
 * Resends registry credentials, because a node that joins later cannot pull a private image once the credentials from
 * the deployment have expired. Null if this is not needed or not due yet.
 */
export function renewLogin({ look, declared, seen, at }: StackSituation, note: StackRecord): StackPlan | null {
  const services = seen.flatMap(({ name, deployment: { error, stopped } = {} }) =>
    error && !stopped && mayLackLogin(error.why) ? name : [],
  );
  // A retry also covers stopped updates, which only a deployment fixes. A task that lacks its image spends half its
  // time in the restart delay, which is no reason to restart the running ones.
  const isAsked = isRetryRequested(note, at);
  const isStuck = (one: ServiceView) =>
    services.includes(one.name) ? Boolean(one.deployment?.givenUp) : needsForceUpdate(one, at.swarm);
  if (isAsked && seen.some((one) => one.deployment?.stopped || isStuck(one))) return null;
  const isDue = isAsked || at.now - (note.loginAt ?? 0) >= LOGIN_RENEWAL_MS;
  const isWanted = declared.registryAuth || seen.some(({ labels }) => labels['swarm.cronjob.registry-auth'] === 'true');
  if (!isWanted || services.length === 0 || !isDue || look.doing !== null) return null;
  const why = `nodes have no image for ${services.join(', ')}; sending them the registry credentials from skep's host`;
  return {
    state: note.isClean ? 'Degraded' : 'Deploying',
    because: why,
    recheckMs: STACK_RECHECK_MS,
    steps: [{ kind: 'renew-login', stack: look.name, hash: note.hash, services, why }],
    note: { ...note, at: at.now, loginAt: at.now },
  };
}

/** Evaluates the health and drift of a stack whose current files have been deployed. */
export function evaluateDeployedStack(one: StackSituation, before: StackRecord): StackPlan {
  const { rolledBack: _, ...rest } = before;
  const rolledBack = rolledBackOf(one, before);
  const note = Object.keys(rolledBack).length > 0 ? { ...rest, rolledBack } : rest;
  return { note, ...withUnpinning(one, evaluateServices(one, note)) };
}

function evaluateServices(one: StackSituation, note: StackRecord): StackPlan {
  const { look, desired, seen, at, declared } = one;
  const all = seen.filter(({ name }) => desired.services.some((service) => service.name === name));
  const jobs = all.filter(({ labels }) => isScheduled(labels));
  const own = all.filter((service) => !jobs.includes(service));
  const stopped = evaluateStoppedUpdates(one, own, note);
  if (stopped !== null) return stopped;
  const drifted = evaluateDrift(one, note);
  if (drifted !== null) return drifted;
  const settled = pinToFirstNode(one, all, note);
  if (settled !== null) return settled;
  const strength = taskCountsOf(own, at.swarm);
  const lastedMs = at.now - Math.max(note.at, lastRestoredAt(one));
  const weak = firstHealthProblem(own, note.at, one);
  if (weak !== null) {
    const recheckMs = recheckAfter(lastedMs);
    const cure = own.some(({ deployment }) => deployment?.givenUp) ? `; ${SKEP.retry('NAME')} starts them` : '';
    if (note.isClean) return { state: 'Degraded', because: weak + cure, recheckMs };
    if (lastedMs < durationMs(declared.timeout)) return { state: 'Deploying', because: weak, recheckMs };
    const because = `not healthy after ${declared.timeout}: ${weak}; ${retryHint(declared)}`;
    return { state: 'Failed', because, recheckMs };
  }
  const { running, declared: wanted } = strength;
  const run = wanted === 0 ? 'no long-running tasks are expected' : `${running} of ${wanted} tasks running`;
  const left = firstJobProblem(jobs, one);
  const healthy =
    left === null ? ({ state: 'Healthy', because: run } as const) : ({ state: 'Degraded', because: left } as const);
  if (note.isClean) return healthy;
  const { last, doing } = look;
  const cleaned = last?.kind === 'clean-deployment' && last.hash === desired.hash ? last : null;
  if (cleaned?.problem === null) return { ...healthy, note: { ...note, isClean: true } };
  const dueMs = cleaned ? remainingBackoffMs(look.name, desired.hash, at) : 0;
  const services = seen.filter((service) => !all.includes(service)).map(({ name }) => name);
  const state = services.length > 0 ? awaitingRemoval(services, cleaned?.problem) : healthy;
  if (doing !== null || dueMs > 0) return { ...state, recheckMs: doing ? STACK_RECHECK_MS : dueMs };
  const why =
    services.length > 0 ? `the compose files no longer declare ${services.join(', ')}` : 'the stack is healthy';
  const step = { kind: 'clean-deployment', stack: look.name, hash: desired.hash, services, why } as const;
  return { ...state, recheckMs: STACK_RECHECK_MS, steps: [step], isAgain: cleaned !== null };
}

/** A stack is not Healthy while it has services that its files no longer declare. */
const awaitingRemoval = (services: readonly string[], problem?: string): StackPlan =>
  problem === undefined
    ? { state: 'Deploying', because: `removing ${services.join(', ')}, which the compose files no longer declare` }
    : { state: 'Degraded', because: `could not remove ${services.join(', ')}: ${problem}` };

/**
 * Why Docker rolled back each service, by name. The reason is empty if no failed task is known. Persisted on the
 * record, because Docker forgets a rollback on any later update, even scaling.
 */
function rolledBackOf({ desired, seen }: StackSituation, note: StackRecord): Readonly<Record<string, string>> {
  const entries = desired.services.flatMap(({ name, hash }) => {
    const { labels = {}, deployment } = seen.find((one) => one.name === name) ?? {};
    const isAsDeclared =
      labels[LABEL.deployed] === hash && deployment?.specHash === note.services[name] && !note.mismatches?.[name];
    // A requested rollback is drift, unless it ends a deployment whose tasks failed: that one would fail again.
    const isDrift = deployment?.isManualRollback && (note.isClean || deployment.error === undefined);
    const now = deployment?.stopped === 'rolled back' && !isDrift ? (deployment.error?.why ?? '') : undefined;
    const known = note.rolledBack?.[name];
    const why = (known || now) ?? known;
    return why === undefined || isAsDeclared ? [] : [[name, why] as const];
  });
  return Object.fromEntries(entries);
}

/** Reports a paused update or a rollback. Null if there is neither. */
function evaluateStoppedUpdates(
  { declared, desired, at }: StackSituation,
  own: readonly ServiceView[],
  note: StackRecord,
): StackPlan | null {
  const { rolledBack = {} } = note;
  const [first] = Object.entries(rolledBack);
  // A failed manual update is ordinary drift.
  const isCorrected = ({ name, labels, deployment }: ServiceView): boolean =>
    declared.drift === 'Correct' &&
    deployment?.specHash !== note.services[name] &&
    desired.services.some((service) => service.name === name && service.hash === labels[LABEL.deployed]);
  const paused = own.find((service) => service.deployment?.stopped === 'paused' && !isCorrected(service));
  const [name, why] = paused ? [paused.name, paused.deployment?.error?.why ?? 'its tasks failed'] : (first ?? []);
  if (name === undefined || why === undefined) return null;
  const others = own.filter((one) => one !== paused && !(one.name in rolledBack)).length;
  const rest =
    others > 0 ? `; the other ${others === 1 ? 'service runs' : `${others} services run`} the new version` : '';
  const what = paused ? `the update of ${name} stopped` : `${name} was rolled back`;
  // With start-first, Docker stops no old task before a new one is healthy.
  const goesOn =
    paused && !isJob(paused) && !isUnderReplicated(paused, at.swarm) ? '; all its tasks are still running' : '';
  const because = `${what}${why && `: ${explainTaskError(why, declared)}`}${goesOn}${rest}; ${retryHint(declared)}`;
  return { state: paused ? 'Failed' : 'RolledBack', because };
}

function retryHint({ images }: StackSituation['declared']): string {
  const moved = images === 'Follow' ? 'a new image for the tag, ' : '';
  return `${moved}a new commit or ${SKEP.retry('NAME')} retries the deployment`;
}

/** Pins services with `skep.data: home` to the node where they first started. Null if there is nothing to pin now. */
function pinToFirstNode(one: StackSituation, own: readonly ServiceView[], note: StackRecord): StackPlan | null {
  const { look, desired, at } = one;
  const names = servicesAwaitingPin(one);
  const isBusy = look.doing !== null || own.some(({ updating }) => updating);
  if (names.length === 0 || isBusy || remainingBackoffMs(look.name, desired.hash, at) > 0) return null;
  return { ...deploy(one, names, `pinning ${names.join(', ')} to the node with the data`, note), isAgain: true };
}
