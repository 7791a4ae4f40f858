import type { Clock } from '../../base/clock.ts';
import { createHints } from '../../base/hints.ts';
import { withTimeout } from '../../base/limit.ts';
import { shownUrlOf } from '../../model/cluster-spec/http-checks-schema.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import type { ClusterName } from '../../model/ids.ts';
import { formatUtcTime, isoTime } from '../../model/iso-time.ts';
import { type HttpCheck, isCheckedSince } from '../../model/sites/http-check.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { createNudge, type Nudge } from '../loop/nudge.ts';
import { describeRequestError, type Probe, type ProbeResponse, probeUrl } from './probe.ts';

/** Runs the HTTP checks in the background, so that a site that hangs cannot delay a reconciliation. */
export interface HttpChecks {
  /**
   * Runs exactly these checks of the cluster until `signal` aborts, and returns their latest results.
   * @param previous the results in the last status, which hold until a new controller has its own
   */
  observe(
    cluster: ClusterName,
    targets: readonly CheckTarget[],
    previous: readonly HttpCheck[],
    signal: AbortSignal,
  ): readonly HttpCheck[];
  /** Repeats the checks whose result is older than the state of their stack, so that a deployment gets its verdict at once. */
  refresh(cluster: ClusterName, status: Pick<ClusterStatus, 'stacks' | 'httpChecks'>): void;
  /** Calls `onHint` when a check changes its state, or was refreshed. */
  hints(onHint: (cluster: ClusterName) => void, signal: AbortSignal): void;
  close(): Promise<void>;
}

export interface CheckTarget extends Pick<HttpCheck, 'stack' | 'url' | 'route' | 'upstream'> {
  /** Changes with anything that makes earlier results meaningless. */
  readonly key: string;
  /** True: its route is about to lead elsewhere, and then the check starts again without a result. */
  readonly isProvisional?: boolean;
  readonly probe: Probe;
  /** Null if the status passes. Otherwise what was expected. */
  rejects(status: number): string | null;
}

const INTERVAL_MS = 10_000;
const TIMEOUT_MS = 10_000;
/** A deployment may be waiting for its route. Each result causes a reconciliation, which must not repeat the check at once. */
const SETTLING_INTERVAL_MS = 2_000;

/** @param probe replaces the network in a simulation */
export const declaredChecksOf = ({ spec }: ClusterSpec, probe = probeUrl): readonly CheckTarget[] =>
  (spec.stacks ?? []).flatMap(({ name: stack, httpChecks = [] }) =>
    httpChecks.map(({ url, status: expected }) => ({
      stack,
      url: shownUrlOf(url),
      key: `${stack} ${url} ${expected}`,
      probe: (signal) => probe(new URL(url), signal),
      rejects(status) {
        if (expected === undefined) return status < 400 ? null : '';
        return status === expected ? null : ` instead of ${expected}`;
      },
    })),
  );

interface RunningCheck {
  target: CheckTarget;
  result: HttpCheck;
  /** True: the next result is reported even if the state is the same. */
  isAwaited: boolean;
  readonly nudge: Nudge;
  readonly stop: AbortController;
  readonly signal: AbortSignal;
}

export function createHttpChecks(clock: Clock): HttpChecks {
  const hints = createHints<ClusterName>();
  const clusters = new Map<ClusterName, readonly RunningCheck[]>();
  const loops = new Set<Promise<void>>();

  async function run(cluster: ClusterName, check: RunningCheck): Promise<void> {
    while (!check.signal.aborted) {
      const { isAwaited, target, result: before } = check;
      check.isAwaited = false;
      const result = await checkOnce(target, before, clock, check.signal);
      if (check.signal.aborted) return;
      check.result = result;
      if (isAwaited || result.state !== before.state) hints.notify(cluster);
      await check.nudge.wait(INTERVAL_MS, check.signal);
    }
  }

  function start(cluster: ClusterName, target: CheckTarget, known: HttpCheck | undefined, outer: AbortSignal) {
    const { stack, url, route } = target;
    const pending = { state: 'Pending', because: 'not requested yet', since: isoTime(clock.now()) } as const;
    const result = known ?? { stack, url, ...(route && { route }), ...pending };
    const stop = new AbortController();
    const signal = AbortSignal.any([outer, stop.signal]);
    const check: RunningCheck = { target, result, isAwaited: true, nudge: createNudge(clock), stop, signal };
    const loop = run(cluster, check).finally(() => loops.delete(loop));
    loops.add(loop);
    return check;
  }

  return {
    observe(cluster, targets, previous, signal) {
      const running = (clusters.get(cluster) ?? []).filter((check) => !check.signal.aborted);
      const checks = targets.map((target) => {
        const check = running.find((other) => other.target.key === target.key);
        if (check?.target.isProvisional && !target.isProvisional) return start(cluster, target, undefined, signal);
        if (check) return Object.assign(check, { target });
        const isSame = ({ stack, url, route }: Pick<HttpCheck, 'stack' | 'url' | 'route'>): boolean =>
          stack === target.stack && url === target.url && route === target.route;
        const known = previous.find(isSame);
        // A check that was edited may have passed only under its old definition.
        const isOutdated = known?.state === 'Passing' && running.some((other) => isSame(other.target));
        return start(cluster, target, isOutdated ? undefined : known, signal);
      });
      for (const check of running) if (!checks.includes(check)) check.stop.abort();
      if (checks.length > 0) clusters.set(cluster, checks);
      else clusters.delete(cluster);
      return checks.map(({ result }) => result);
    },
    refresh(cluster, { stacks = [], httpChecks = [] }) {
      for (const [index, check] of (clusters.get(cluster) ?? []).entries()) {
        const stack = stacks.find(({ name }) => name === check.target.stack);
        const reported = httpChecks[index];
        if (!stack || !reported) continue;
        const isSettling = reported.route && stack.deployment?.phase === 'settle' && stack.state === 'Deploying';
        const isDue = isSettling && !isCheckedSince(reported, isoTime(clock.now() - SETTLING_INTERVAL_MS));
        if (!isDue && isCheckedSince(reported, stack.since)) continue;
        // After the wall clock was set back, no request would be recent enough.
        if (Date.parse(stack.since) > clock.now()) continue;
        check.isAwaited = true;
        check.nudge.nudge();
      }
    },
    hints: hints.subscribe,
    async close() {
      for (const { stop } of [...clusters.values()].flat()) stop.abort();
      await Promise.all(loops);
    },
  };
}

async function checkOnce(
  target: CheckTarget,
  before: HttpCheck,
  clock: Clock,
  signal: AbortSignal,
): Promise<HttpCheck> {
  const checkedAt = isoTime(clock.now());
  const startedAt = clock.monotonic();
  const {
    responseMs: _,
    upstream: __,
    certificateFault: ___,
    responseStatus,
    serverErrorsSince = checkedAt,
    ...rest
  } = before;
  const inState = (state: HttpCheck['state'], because: string): HttpCheck => ({
    ...rest,
    state,
    because,
    checkedAt,
    since: state === before.state ? before.since : checkedAt,
  });
  try {
    const { status, certificateExpiresAt, served, expectsTls } = await withTimeout(
      clock,
      TIMEOUT_MS,
      signal,
      target.probe,
    );
    const expected = expectsTls ? `, because ${target.upstream} expects TLS` : target.rejects(status);
    const fault = expected === null && served ? certificateFaultOf(served, clock.now()) : null;
    return {
      ...(fault
        ? { ...inState('Unreachable', fault), certificateFault: true }
        : inState(expected === null ? 'Passing' : 'Failing', `it responds with status ${status}${expected ?? ''}`)),
      responseMs: Math.round(clock.monotonic() - startedAt),
      ...((status === 502 || expectsTls) && target.upstream !== undefined && { upstream: target.upstream }),
      ...(expected === null && !fault && { passedAt: checkedAt }),
      ...(expected !== null && { responseStatus: status }),
      ...(expected !== null && isServerError(status) && { serverErrorsSince }),
      ...(served && { certificateValidFrom: isoTime(served.validFrom) }),
      ...(certificateExpiresAt !== undefined && { certificateExpiresAt: isoTime(certificateExpiresAt) }),
    };
  } catch (error) {
    return inState('Unreachable', `the controller cannot reach it: ${describeRequestError(error)}`);
  }
}

/** The errors that can withdraw a service. A CDN reports faults of DNS, certificates and connections with 520 and above. */
const isServerError = (status: number): boolean => status >= 500 && status < 520 && status !== 503;

function certificateFaultOf({ validTo, isForHost }: NonNullable<ProbeResponse['served']>, now: number): string | null {
  if (!isForHost) return 'clients refuse its certificate, which is for another host';
  return validTo <= now ? `clients refuse its certificate, which expired at ${formatUtcTime(validTo)}` : null;
}
