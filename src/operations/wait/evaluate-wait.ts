import { SKEP } from '../../model/commands.ts';
import { describeSourceCommit } from '../../model/image-names.ts';
import { unpassedCheckOf } from '../../model/sites/http-check.ts';
import {
  isBehindPendingRoute,
  type RouteStatus,
  routeNameOf,
  routeTargetOf,
  unreadyRouteOf,
} from '../../model/sites/route.ts';
import type { GitStatus } from '../../model/status/fleet-status.ts';
import { crashLoopsOf } from '../../model/status/health.ts';
import { withFirstCause } from '../../model/status/service-causes.ts';
import type { StatusFile } from '../../model/status/status.ts';
import { untimedMessageOf } from '../../model/status/summary.ts';
import type { LocalVersion } from '../../spec-files/delivery/local-version.ts';
import { unrequestedRestores } from './awaited-restores.ts';

type RouteTarget = Pick<RouteStatus, 'host' | 'path' | 'service' | 'port' | 'stripPath' | 'redirectTo'>;

/** With `Deployed`, `commit` and `push` identify the stacks whose hash cannot be computed here. */
export interface WaitTarget extends Omit<LocalVersion, 'caveat'> {
  /**
   * `Deployed`: both `Ready` and `StacksReady`, every HTTP check passes, and no service of a stack is in a crash loop. It
   * ignores a change that waits for its maintenance window, and a check that a stop has taken down.
   */
  readonly for: 'Ready' | 'StacksReady' | 'Deployed' | 'Deleted';
  /** The hash of the spec to wait for. If null, the version in the status. */
  readonly specHash: string | null;
  /** With `Ready`: it is enough that the controller backs up with this spec, even if a change to the nodes is held. */
  readonly needsOnlySpec?: true;
  /** The hash of each stack's current files, by stack name. */
  readonly stacks?: Readonly<Record<string, string>>;
  /**
   * With `Deployed`: other stacks do not count, except for those that this one waits for. Unless `needsCluster`, the nodes
   * count only while they keep the stack from being deployed.
   */
  readonly only?: {
    readonly stack: string;
    readonly after: readonly string[];
    readonly needsCluster: boolean;
    /** Its routes have not changed, so a restart of the proxy is for another stack. */
    readonly keepsRoutes?: boolean;
  };
  /**
   * With `only`: a colleague's version of the spec may replace this one before the controller has read it. Any version but
   * `earlierHash` counts if the stack has the same files, and these routes.
   */
  readonly successor?: { readonly earlierHash: string | null; readonly routes: readonly RouteTarget[] };
  /** With `Deployed`: clients reach the stack through the AWS load balancer, so its pending changes count. */
  readonly needsBalancer?: boolean;
  /** The controller is installed, so the status that it left behind when it stopped is no result. */
  readonly needsController?: true;
  /** The last publication of a release from this directory: its layer's digest, and its time in ms since the epoch. */
  readonly release?: { readonly digest: string; readonly at: number };
  /** The commit that is checked out in the specs directory. */
  readonly checkedOut?: string;
  /** The stacks whose entries come from another repository, or from a later commit. */
  readonly keptStacks?: readonly string[];
}

/** `stack`: the reason is the diagnosis in that stack's status. */
export type WaitResult =
  | { readonly kind: 'done' }
  /** `isUnseen`: the status is for a different version of the files than the target. */
  | { readonly kind: 'waiting'; readonly reason: string; readonly isUnseen?: true; readonly stack?: string }
  /** The target will not be met unless an operator acts. */
  | { readonly kind: 'failed'; readonly reason: string; readonly stack?: string };

export const waiting = (reason: string): WaitResult => ({ kind: 'waiting', reason });
const unseen = (subject: string, detail = ''): WaitResult => ({
  kind: 'waiting',
  reason: `the controller has not seen this version of ${subject} yet${detail}`,
  isUnseen: true,
});
export const failed = (reason: string): WaitResult => ({ kind: 'failed', reason });

/** Evaluates a status against a target. Interprets conditions as the kstatus library does. */
export function evaluateWait(whole: StatusFile | null, target: WaitTarget): WaitResult {
  const file = whole && target.only ? withOnlyStack(whole, target.only) : whole;
  if (target.for === 'Deleted') return evaluateDeleted(file);
  const result = evaluateRunning(file, file && isSuccessor(file, target) ? { ...target, specHash: null } : target);
  // An outdated status proves nothing: the new spec may set restoreBeforeStart to false.
  if (file === null || (result.kind === 'waiting' && result.isUnseen)) return result;
  const blocked = unrequestedRestores(file);
  return blocked === null ? result : failed(blocked);
}

/** `evaluateStacks` compares the files. */
function isSuccessor({ status }: StatusFile, { successor, specHash }: WaitTarget): boolean {
  const describe = (routes: readonly RouteTarget[] = []): string =>
    `${routes.map((route) => `${routeNameOf(route)}=${routeTargetOf(route)}`).sort()}`;
  if (!successor || [specHash, successor.earlierHash].includes(status.specHash)) return false;
  return status.observedSpecHash === status.specHash && describe(status.routes) === describe(successor.routes);
}

function withOnlyStack(file: StatusFile, { stack, after, keepsRoutes }: NonNullable<WaitTarget['only']>): StatusFile {
  const { stacks = [], httpChecks = [], routes = [], backups = [] } = file.status;
  const own = stacks.filter(({ name }) => name === stack);
  const awaited = own[0]?.waitsFor === 'Stacks' ? stacks.filter(({ name }) => after.includes(name)) : [];
  const status = {
    stacks: [...own, ...awaited],
    httpChecks: httpChecks.filter((check) => check.stack === stack),
    routes: routes
      .filter((route) => route.stack === stack)
      .map(({ isUpdating, ...route }) => ({ ...route, ...(isUpdating && !keepsRoutes && { isUpdating }) })),
    backups: backups.filter(({ service }) => own[0]?.services?.some(({ name }) => name === service)),
  };
  return { ...file, status: { ...file.status, ...status } };
}

/** Adds the cause to a result that waits for files which the controller cannot get from git. */
export function withDeliveryProblem(
  result: WaitResult,
  file: StatusFile | null,
  git: GitStatus | undefined,
  { checkedOut }: WaitTarget,
): WaitResult {
  if (result.kind !== 'waiting' || !result.isUnseen) return result;
  if (git?.refused && git.refused.commit === checkedOut)
    return failed(`the controller refused commit ${checkedOut.slice(0, 8)}: ${git.refused.because}`);
  const notice = file?.status.notices?.find(({ kind, subject }) => kind === 'ControllerTask' && !subject);
  return notice ? { ...result, reason: `${result.reason}: ${notice.what}` } : result;
}

function evaluateRunning(file: StatusFile | null, target: WaitTarget): WaitResult {
  const { observedSpecHash, backups = [], phase } = file?.status ?? {};
  if (target.needsOnlySpec && observedSpecHash === target.specHash && backups.length > 0 && phase !== 'Paused')
    return { kind: 'done' };
  if (target.for === 'Deployed') return evaluateDeployed(file, target);
  return target.for === 'Ready' ? evaluateReady(file, target.specHash) : evaluateStacks(file, target);
}

function evaluateDeployed(file: StatusFile | null, target: WaitTarget): WaitResult {
  const otherVersion = file && evaluateVersion(file, target);
  if (otherVersion) return otherVersion;
  const stacks = evaluateStacks(file, target);
  const results = isClusterAwaited(file, target)
    ? [evaluateReady(withoutWindow(file), target.specHash), stacks]
    : [stacks];
  const result = results.find(({ kind }) => kind === 'failed') ?? results.find(({ kind }) => kind === 'waiting');
  const route = unreadyRouteOf(file?.status.routes);
  const checks = file?.status.httpChecks?.filter((one) => !isBehindPendingRoute(one, file.status.routes));
  // A refused route explains why its check gets no response.
  const check = route?.hasFailed ? route : (unpassedCheckOf(checks, file?.status.stacks) ?? route);
  const isCurrent = result?.kind !== 'failed' && !results.some((one) => one.kind === 'waiting' && one.isUnseen);
  if (check?.hasFailed && isCurrent) return failed(check.message);
  if (result || !file) return result ?? { kind: 'done' };
  const { because, hasFailed } = (target.needsBalancer && file.status.balancerChange) || {};
  if (because) return (hasFailed ? failed : waiting)(`the load balancer is not ready: ${because}`);
  if (check) return waiting(check.message);
  // Between two crashes, all tasks are running and the stack is healthy.
  const failing = crashLoopsOf(file.status).find(({ stack }) => file.status.stacks?.some(({ name }) => name === stack));
  return failing ? waiting(`service ${failing.name} is failing: ${failing.cause?.message}`) : { kind: 'done' };
}

/** The status as if the changes that wait for a future maintenance window were not declared. */
function withoutWindow(file: StatusFile | null): StatusFile | null {
  if (!file?.status.apartFromWindow) return file;
  const { phase, because } = file.status.apartFromWindow;
  const conditions = file.status.conditions.map((one) =>
    one.type === 'Ready' && phase === 'Ready' ? { ...one, status: 'True' as const } : one,
  );
  return { ...file, status: { ...file.status, phase, because, summary: because, conditions } };
}

const isClusterAwaited = (file: StatusFile | null, { only }: WaitTarget): boolean =>
  !only ||
  !file ||
  only.needsCluster ||
  ['Paused', 'Deleting', 'Deleted', 'Orphaned'].includes(file.status.phase) ||
  (file.status.stacks ?? []).some(({ waitsFor }) => waitsFor === 'Cluster');

/** Whether the controller wrote this status before it had these files. */
export const predatesPush = (
  { lastPush }: StatusFile['status'],
  push: { readonly digest: string; readonly at: number },
): boolean => lastPush !== undefined && lastPush.digest !== push.digest && Date.parse(lastPush.at) < push.at;

/** Null if the controller has reconciled the commit or the push. */
function evaluateVersion({ status }: StatusFile, { commit, push }: WaitTarget): WaitResult | null {
  const { lastPush, source } = status;
  if (push && predatesPush(status, push)) return unseen('the pushed files');
  if (push?.isComplete && lastPush?.digest === push.digest) return null;
  if (commit !== undefined)
    return source?.commit === commit ? null : unseen(`the repository (commit ${commit.slice(0, 8)})`);
  if (!push) return null;
  const reason = lastPush
    ? 'a later push has replaced yours'
    : 'the controller is too old to report which push it runs';
  return failed(`skep cannot tell whether your uncommitted files are deployed, because ${reason}`);
}

/** Does not require all nodes to be ready. */
function evaluateStacks(
  file: StatusFile | null,
  { specHash, release, only, stacks: expectedHashes = {} }: WaitTarget,
): WaitResult {
  if (file === null) return waiting('there is no status yet');
  const { status } = file;
  if (status.observedSpecHash !== (specHash ?? status.specHash)) {
    const result = evaluateReady(withoutWindow(file), specHash);
    // The controller deploys stacks although a network fault stalls the cluster.
    const hasNetworkFault = status.conditions.some(({ type, reason }) => type === 'Stalled' && reason === 'Unreached');
    return only && hasNetworkFault && result.kind === 'failed' ? waiting('this version is not applied yet') : result;
  }
  if (release && predatesPush(status, release)) return unseen('your last release');
  const stacks = status.stacks ?? [];
  const isSeen = ([name, hash]: [string, string]) => stacks.some((stack) => stack.name === name && stack.hash === hash);
  const unseenStack = Object.entries(expectedHashes).find((entry) => !isSeen(entry));
  // The status does not show which version the controller cannot read, so it may be an earlier one.
  const unreadable = stacks.find(({ name, hash }) => name === unseenStack?.[0] && hash === null);
  if (unseenStack) return unseen(`stack ${unseenStack[0]}`, unreadable && ` (${unreadable.because})`);
  if (only && stacks.length === 0) return unseen(`stack ${only.stack}`);
  const stuck = stacks.find(({ state }) => ['Failed', 'RolledBack', 'Held'].includes(state));
  if (stuck)
    return { kind: 'failed', reason: `stack ${stuck.name}: ${withFirstCause(status, stuck)}`, stack: stuck.name };
  const unready = stacks.find(({ state }) => state !== 'Healthy');
  if (unready)
    return {
      kind: 'waiting',
      reason: `stack ${unready.name}: ${withFirstCause(status, unready)}`,
      stack: unready.name,
    };
  // While observations fail, the status keeps the previous stack states, even under a new commit.
  const since = status.staleSince;
  return since ? waiting(`skep has not been able to observe the cluster since ${since}`) : { kind: 'done' };
}

function evaluateReady(file: StatusFile | null, specHash: string | null): WaitResult {
  if (file === null) return waiting('there is no status yet');
  const { status, metadata } = file;
  const expectedHash = specHash ?? status.specHash;
  const isSeen = status.specHash === expectedHash || status.observedSpecHash === expectedHash;
  // The status of an older spec, good or bad, says nothing about this one.
  if (!isSeen) return unseen('the cluster spec');
  // The deletion is certain only once this timestamp is set. Until then, the file may come back.
  if (metadata.deletionTimestamp !== undefined && status.phase !== 'Deleted') {
    return failed(`the cluster is being deleted: ${status.because}`);
  }
  if (status.phase === 'Deleted')
    return waiting('an earlier cluster with this name was deleted, and skep has not started creating this one yet');
  if (status.phase === 'Orphaned') return failed(`the cluster has no spec: ${status.because}`);
  const blockedReason = blockedReasonOf(file);
  if (blockedReason !== null) return failed(blockedReason);
  if (status.phase === 'Deleting') return waiting(untimedMessageOf(status));
  if (status.observedSpecHash !== expectedHash)
    return waiting(`this version is not applied yet: ${untimedMessageOf(status)}`);
  if (metadata.generation !== status.observedGeneration) return waiting(untimedMessageOf(status));
  const isTrue = (type: string) => status.conditions.some((c) => c.type === type && c.status === 'True');
  const isReady = status.phase === 'Ready' && isTrue('Ready') && !isTrue('Reconciling');
  return isReady ? { kind: 'done' } : waiting(untimedMessageOf(status));
}

/** Why an operator must act, if the cluster is stalled, held or paused. Otherwise null. */
function blockedReasonOf({ status }: StatusFile): string | null {
  const stalled = status.conditions.find(({ type, status: value }) => type === 'Stalled' && value === 'True');
  const isHeld = status.phase === 'Held' || status.phase === 'Paused';
  if (!stalled && !isHeld) return null;
  return status.because || stalled?.message || status.phase;
}

function evaluateDeleted(file: StatusFile | null): WaitResult {
  if (file === null || file.status.phase === 'Deleted') return { kind: 'done' };
  const { status } = file;
  if (status.phase === 'Orphaned') return failed(`the cluster is retained: ${status.because}`);
  const hold = status.holds.find(({ reason }) => reason === 'DeletionHeld');
  if (hold) return failed(`its deletion is held: ${hold.why}; to resolve: ${hold.release}`);
  if (status.phase === 'Deleting') {
    const blockedReason = blockedReasonOf(file);
    return blockedReason === null ? waiting(untimedMessageOf(status)) : failed(blockedReason);
  }
  return waiting(
    status.specHash === null
      ? untimedMessageOf(status)
      : 'the cluster spec still exists, or the controller has not noticed its removal yet',
  );
}

/** One sentence for each released stack that runs another commit than the one that is checked out here. */
export function otherReleasesOf(file: StatusFile | null, target: WaitTarget): readonly string[] {
  const { checkedOut, only, keptStacks = [] } = target;
  if (!file || !checkedOut || only || !['StacksReady', 'Deployed'].includes(target.for)) return [];
  return (file.status.stacks ?? []).flatMap(({ name, release }) =>
    release?.commit && release.commit !== checkedOut && !keptStacks.includes(name)
      ? `${name} runs ${describeSourceCommit({ ...release, commit: release.commit })}, not the checked-out ${checkedOut.slice(0, 8)}. Only ${SKEP.deploy(file.metadata.name)} releases a commit.`
      : [],
  );
}
