import type { Clock } from '../../../base/clock.ts';
import { createGate } from '../../../base/gate.ts';
import type { Hints } from '../../../base/hints.ts';
import { HOST_CONDITIONS, type HostCondition, type HostConditionName } from '../../../model/hosts/host-conditions.ts';
import { HOST_CHECKS, type SkippedCheck, skipAll } from '../../../model/hosts/skipped-check.ts';
import type { ClusterName } from '../../../model/ids.ts';
import { isSameJson } from '../../../model/same-json.ts';
import { NeedsRoot } from '../ssh/run-script.ts';
import type { SshTarget } from '../ssh/ssh-args.ts';
import type { Tunnels } from '../ssh/tunnels.ts';
import { diskCheckScript, hostConditionsScript } from './conditions-script.ts';
import { isDiskCheckComplete, parseDiskSpace, parseHostConditions, parseSkippedChecks } from './parse-conditions.ts';

/** One check costs a server about a second of CPU time. */
const CHECK_INTERVAL_MS = 15 * 60_000;
/** Shorter while a server has conditions, so that operators see their fix confirmed. */
const UNHEALTHY_CHECK_INTERVAL_MS = 5 * 60_000;
const CHECK_TIMEOUT_MS = 120_000;
/** Routine reconciliations are about a minute apart, and each of them reads the disks. */
const DISK_CHECK_INTERVAL_MS = 45_000;
const DISK_CHECK_TIMEOUT_MS = 40_000;
/** The conditions that `diskCheckScript` finds. */
const DISK_CONDITIONS: readonly HostConditionName[] = ['DiskFull', 'InodesFull', 'DiskReadOnly', 'FileSystemErrors'];
/** A single failure may be a connection that broke, or a reboot. */
const MAX_FAILED_DISK_CHECKS = 2;
/** Each check is a local ssh process. */
const MAX_CONCURRENT_CHECKS = 4;

/** The servers' host conditions. Checks run in the background, and observations get the last result. */
export interface HostConditionMonitor {
  /**
   * @param since check now if the last check was before this time, in ms since the epoch
   * @param onOutput receives the script's full output if this call started a check
   */
  of(
    cluster: ClusterName,
    target: SshTarget,
    since: number,
    onOutput?: (text: string) => Promise<void>,
  ): readonly HostCondition[];
  /** The checks that could not run last time. */
  skipped(cluster: ClusterName, target: SshTarget): readonly SkippedCheck[];
  /** Makes the next observation check the server again. The current conditions remain until then. */
  invalidate(cluster: ClusterName, target: SshTarget): void;
  /** Discards the cached result because the server has changed. The next observation checks it again. */
  forget(cluster: ClusterName, target: SshTarget): void;
}

interface ConditionState {
  conditions: readonly HostCondition[];
  skipped: readonly SkippedCheck[];
  /** Monotonic clock. */
  checkedAt: number;
  /** The same time, in ms since the epoch. */
  checkedAtEpochMs: number;
  /** When either check last started, by the monotonic clock. */
  disksCheckedAt: number;
  isCheckingDisks: boolean;
  /** Consecutive failures of either check. */
  failedDiskChecks: number;
  /** The directory of Docker's images, if they are on a separate disk. */
  imagesAt?: string | undefined;
  /** Whether memory was low at the last check. A single low sample is ignored. */
  wasMemoryLow: boolean;
  /** True if sudo denied the user. Each denial notifies the administrators, so skep tries only once. */
  asUser: boolean;
}

/** Returns true if they have changed. The order does not depend on which check found a condition. */
function updateConditions(host: ConditionState, conditions: readonly HostCondition[]): boolean {
  const sorted = [...conditions].sort((a, b) => HOST_CONDITIONS.indexOf(a.sign) - HOST_CONDITIONS.indexOf(b.sign));
  const hasChanged = !isSameJson(sorted, host.conditions);
  host.conditions = sorted;
  return hasChanged;
}

const keyOf = (cluster: ClusterName, target: SshTarget): string => JSON.stringify([cluster, target]);

/** @param closing aborts all checks */
export function createHostConditionMonitor(
  tunnels: Tunnels,
  hints: Pick<Hints<ClusterName>, 'notify' | 'hasSubscribers'>,
  clock: Clock,
  closing: AbortSignal,
): HostConditionMonitor {
  const gate = createGate(MAX_CONCURRENT_CHECKS);
  /** Separate, so that a slow package manager does not delay the disk checks. */
  const diskGate = createGate(MAX_CONCURRENT_CHECKS);
  const states = new Map<string, ConditionState>();

  async function run(target: SshTarget, host: ConditionState, script: string, limitMs: number): Promise<string> {
    if (!host.asUser) {
      try {
        return await tunnels.run(target, script, limitMs, closing);
      } catch (error) {
        if (!(error instanceof NeedsRoot)) throw error;
        host.asUser = true;
      }
    }
    return tunnels.runAsUser(target, script, limitMs, closing);
  }

  async function check(cluster: ClusterName, target: SshTarget, host: ConditionState): Promise<string> {
    const updateSkipped = (skipped: readonly SkippedCheck[]): boolean => {
      const hasChanged = !isSameJson(skipped, host.skipped);
      host.skipped = skipped;
      return hasChanged;
    };
    const text = await gate(() => run(target, host, hostConditionsScript(), CHECK_TIMEOUT_MS), closing).catch(
      (error: unknown) => {
        host.failedDiskChecks += 1;
        if (!closing.aborted && updateSkipped(skipAll(HOST_CHECKS, 'no-result'))) hints.notify(cluster);
        throw error;
      },
    );
    const parsed = parseHostConditions(text, clock.now());
    const isMemoryLow = ({ sign, what }: HostCondition): boolean => sign === 'MemoryLow' && what === '';
    const conditions = host.wasMemoryLow ? parsed : parsed.filter((condition) => !isMemoryLow(condition));
    host.wasMemoryLow = parsed.some(isMemoryLow);
    const skipped = parseSkippedChecks(text);
    // A check that broke off clears no condition.
    const isCutShort = skipped.some(({ check: name, reason }) => name === 'clock' && reason === 'no-result');
    const kept = isCutShort
      ? host.conditions.filter(({ sign }) => !conditions.some((found) => found.sign === sign))
      : [];
    const hasChanged = [updateSkipped(skipped), updateConditions(host, [...conditions, ...kept])].includes(true);
    if (isCutShort) host.failedDiskChecks += 1;
    else Object.assign(host, { failedDiskChecks: 0, imagesAt: parseDiskSpace(text)?.imagesAt });
    if (hasChanged) hints.notify(cluster);
    return text;
  }

  async function checkDisks(cluster: ClusterName, target: SshTarget, host: ConditionState): Promise<void> {
    host.isCheckingDisks = true;
    const script = diskCheckScript(host.imagesAt);
    const text = await diskGate(() => run(target, host, script, DISK_CHECK_TIMEOUT_MS), closing).catch(() => '');
    host.isCheckingDisks = false;
    if (closing.aborted) return;
    const isComplete = isDiskCheckComplete(text);
    host.failedDiskChecks = isComplete ? 0 : host.failedDiskChecks + 1;
    const replaced: readonly HostConditionName[] = ['HostChecksFail', ...(isComplete ? DISK_CONDITIONS : [])];
    const conditions: readonly HostCondition[] = [
      ...host.conditions.filter(({ sign }) => !replaced.includes(sign)),
      ...(isComplete ? parseHostConditions(text, clock.now()) : []),
      ...(host.failedDiskChecks >= MAX_FAILED_DISK_CHECKS ? [{ sign: 'HostChecksFail', what: '' } as const] : []),
    ];
    if (updateConditions(host, conditions)) hints.notify(cluster);
  }

  return {
    of(cluster, target, since, onOutput) {
      const key = keyOf(cluster, target);
      const neverChecked = { checkedAt: Number.NEGATIVE_INFINITY, checkedAtEpochMs: 0 };
      const host = states.get(key) ?? {
        conditions: [],
        skipped: [],
        ...neverChecked,
        disksCheckedAt: Number.NEGATIVE_INFINITY,
        isCheckingDisks: false,
        failedDiskChecks: 0,
        wasMemoryLow: false,
        asUser: false,
      };
      states.set(key, host);
      const mayRecover = host.conditions.length > 0 || host.skipped.some(({ reason }) => reason === 'no-result');
      const intervalMs = mayRecover ? UNHEALTHY_CHECK_INTERVAL_MS : CHECK_INTERVAL_MS;
      const isDue = clock.monotonic() - host.checkedAt >= intervalMs || host.checkedAtEpochMs < since;
      if (!hints.hasSubscribers()) return host.conditions;
      const now = clock.monotonic();
      if (isDue) {
        Object.assign(host, { checkedAt: now, disksCheckedAt: now, checkedAtEpochMs: clock.now() });
        // An unreachable server keeps its conditions. The observation reports it as unreachable.
        check(cluster, target, host)
          .then(onOutput)
          .catch(() => {});
      } else if (!host.isCheckingDisks && now - host.disksCheckedAt >= DISK_CHECK_INTERVAL_MS) {
        host.disksCheckedAt = now;
        void checkDisks(cluster, target, host);
      }
      return host.conditions;
    },
    skipped: (cluster, target) => states.get(keyOf(cluster, target))?.skipped ?? [],
    invalidate(cluster, target) {
      const host = states.get(keyOf(cluster, target));
      if (host) host.checkedAt = Number.NEGATIVE_INFINITY;
    },
    forget: (cluster, target) => void states.delete(keyOf(cluster, target)),
  };
}
