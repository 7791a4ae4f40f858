import type { Clock } from '../../../base/clock.ts';
import { createGate } from '../../../base/gate.ts';
import type { Hints } from '../../../base/hints.ts';
import type { HostCondition } from '../../../model/hosts/host-conditions.ts';
import { HOST_CHECKS, type SkippedCheck, skipAll } from '../../../model/hosts/skipped-check.ts';
import type { ClusterName } from '../../../model/ids.ts';
import { isSameJson } from '../../../model/same-json.ts';
import { NeedsRoot } from '../ssh/run-script.ts';
import type { SshTarget } from '../ssh/ssh-args.ts';
import type { Tunnels } from '../ssh/tunnels.ts';
import { parseSigns, parseSkippedChecks } from './parse-signs.ts';
import { SIGNS_SCRIPT } from './signs-script.ts';

/** One check costs a server about a second of CPU time. */
const CHECK_INTERVAL_MS = 15 * 60_000;
/** Shorter while a server has conditions, so that operators see their fix confirmed. */
const UNHEALTHY_CHECK_INTERVAL_MS = 5 * 60_000;
const CHECK_TIMEOUT_MS = 120_000;
/** Each check is a local ssh process. */
const MAX_CONCURRENT_CHECKS = 4;

/** The servers' host conditions. Checks run in the background, and observations get the last result. */
export interface Signs {
  /**
   * @param since check now if the last check was before this time, in ms since the epoch
   * @param onAnswer receives the script's full output if this call started a check
   */
  of(
    cluster: ClusterName,
    way: SshTarget,
    since: number,
    onAnswer?: (text: string) => Promise<void>,
  ): readonly HostCondition[];
  /** The checks that could not run last time. */
  skipped(cluster: ClusterName, way: SshTarget): readonly SkippedCheck[];
  /** Makes the next observation check the server again. The current conditions remain until then. */
  askAgain(cluster: ClusterName, way: SshTarget): void;
  /** Discards the cached result because the server has changed. The next observation checks it again. */
  forget(cluster: ClusterName, way: SshTarget): void;
}

interface SignHistory {
  signs: readonly HostCondition[];
  skipped: readonly SkippedCheck[];
  /** Monotonic clock. */
  askedAt: number;
  /** The same time, in ms since the epoch. */
  askedWhen: number;
  /** Whether memory was low at the last check. A single low sample is ignored. */
  wasShort: boolean;
  /** True if sudo denied the user. Each denial notifies the administrators, so skep tries only once. */
  asUser: boolean;
}

const keyOf = (cluster: ClusterName, way: SshTarget): string => JSON.stringify([cluster, way]);

/** @param closing aborts all checks */
export function createSigns(
  tunnels: Tunnels,
  hints: Pick<Hints<ClusterName>, 'give' | 'areHeard'>,
  clock: Clock,
  closing: AbortSignal,
): Signs {
  const gate = createGate(MAX_CONCURRENT_CHECKS);
  const known = new Map<string, SignHistory>();

  async function run(way: SshTarget, host: SignHistory): Promise<string> {
    if (!host.asUser) {
      try {
        return await tunnels.run(way, SIGNS_SCRIPT, CHECK_TIMEOUT_MS, closing);
      } catch (error) {
        if (!(error instanceof NeedsRoot)) throw error;
        host.asUser = true;
      }
    }
    return tunnels.runAsUser(way, SIGNS_SCRIPT, CHECK_TIMEOUT_MS, closing);
  }

  async function ask(cluster: ClusterName, way: SshTarget, host: SignHistory): Promise<string> {
    const noteSkipped = (skipped: readonly SkippedCheck[]): boolean => {
      const hasChanged = !isSameJson(skipped, host.skipped);
      host.skipped = skipped;
      return hasChanged;
    };
    const text = await gate(() => run(way, host), closing).catch((error: unknown) => {
      if (!closing.aborted && noteSkipped(skipAll(HOST_CHECKS, 'no-result'))) hints.give(cluster);
      throw error;
    });
    const seen = parseSigns(text, clock.now());
    const isShort = ({ sign, what }: HostCondition): boolean => sign === 'MemoryLow' && what === '';
    const signs = host.wasShort ? seen : seen.filter((sign) => !isShort(sign));
    host.wasShort = seen.some(isShort);
    const isNews = noteSkipped(parseSkippedChecks(text)) || !isSameJson(signs, host.signs);
    host.signs = signs;
    if (isNews) hints.give(cluster);
    return text;
  }

  return {
    of(cluster, way, since, onAnswer) {
      const key = keyOf(cluster, way);
      const never = { askedAt: Number.NEGATIVE_INFINITY, askedWhen: 0 };
      const host = known.get(key) ?? { signs: [], skipped: [], ...never, wasShort: false, asUser: false };
      known.set(key, host);
      const mayRecover = host.signs.length > 0 || host.skipped.some(({ reason }) => reason === 'no-result');
      const everyMs = mayRecover ? UNHEALTHY_CHECK_INTERVAL_MS : CHECK_INTERVAL_MS;
      const isDue = clock.monotonic() - host.askedAt >= everyMs || host.askedWhen < since;
      if (hints.areHeard() && isDue) {
        Object.assign(host, { askedAt: clock.monotonic(), askedWhen: clock.now() });
        // An unreachable server keeps its conditions. The observation reports it as unreachable.
        ask(cluster, way, host)
          .then(onAnswer)
          .catch(() => {});
      }
      return host.signs;
    },
    skipped: (cluster, way) => known.get(keyOf(cluster, way))?.skipped ?? [],
    askAgain(cluster, way) {
      const host = known.get(keyOf(cluster, way));
      if (host) host.askedAt = Number.NEGATIVE_INFINITY;
    },
    forget: (cluster, way) => void known.delete(keyOf(cluster, way)),
  };
}
