import type { Clock } from '../../../base/clock.ts';
import { createGate } from '../../../base/gate.ts';
import type { Hints } from '../../../base/hints.ts';
import type { Sign } from '../../../model/hosts/signs.ts';
import { HOST_CHECKS, type SkippedCheck, skipAll } from '../../../model/hosts/skipped-check.ts';
import type { ClusterName } from '../../../model/ids.ts';
import { isSameJson } from '../../../model/same-json.ts';
import { NeedsRoot } from '../ssh/run-script.ts';
import type { SshTarget } from '../ssh/ssh-args.ts';
import type { Tunnels } from '../ssh/tunnels.ts';
import { parseSigns, skippedIn } from './parse-signs.ts';
import { SIGNS_SCRIPT } from './signs-script.ts';

/** A question costs a server about a second of its CPU. Our choice. */
const EVERY_MS = 15 * 60_000;
/** People mend what a server shows, and want to see that. Our choice. */
const SICK_EVERY_MS = 5 * 60_000;
const LIMIT_MS = 120_000;
/** Each question is a process of ssh on skep's own machine. Our choice. */
const AT_ONCE = 4;

/** What the systems of servers show. No look waits for it: it has what was answered last. */
export interface Signs {
  /**
   * @param since a server that was last asked before this time is asked now, in ms since the epoch
   * @param onAnswer gets all that the server answers, when it was asked because of this call
   */
  of(cluster: ClusterName, way: SshTarget, since: number, onAnswer?: (text: string) => Promise<void>): readonly Sign[];
  /** The checks that could not run when the server was last asked. */
  skipped(cluster: ClusterName, way: SshTarget): readonly SkippedCheck[];
  /** The next look asks the server anew, and its signs count until then. */
  askAgain(cluster: ClusterName, way: SshTarget): void;
  /** The server has changed: the next look asks it anew. */
  forget(cluster: ClusterName, way: SshTarget): void;
}

interface SignHistory {
  signs: readonly Sign[];
  skipped: readonly SkippedCheck[];
  /** By the monotonic clock. */
  askedAt: number;
  /** The same in ms since the epoch. */
  askedWhen: number;
  /** Whether little memory was available. A single time means nothing. */
  wasShort: boolean;
  /** sudo refuses the user there, and tells the administrators each time. So skep asks it once. */
  asUser: boolean;
}

const keyOf = (cluster: ClusterName, way: SshTarget): string => JSON.stringify([cluster, way]);

/** @param closing ends all questions */
export function createSigns(
  tunnels: Tunnels,
  hints: Pick<Hints<ClusterName>, 'give' | 'areHeard'>,
  clock: Clock,
  closing: AbortSignal,
): Signs {
  const gate = createGate(AT_ONCE);
  const known = new Map<string, SignHistory>();

  async function run(way: SshTarget, host: SignHistory): Promise<string> {
    if (!host.asUser) {
      try {
        return await tunnels.run(way, SIGNS_SCRIPT, LIMIT_MS, closing);
      } catch (error) {
        if (!(error instanceof NeedsRoot)) throw error;
        host.asUser = true;
      }
    }
    return tunnels.runAsUser(way, SIGNS_SCRIPT, LIMIT_MS, closing);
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
    const isShort = ({ sign, what }: Sign): boolean => sign === 'MemoryLow' && what === '';
    const signs = host.wasShort ? seen : seen.filter((sign) => !isShort(sign));
    host.wasShort = seen.some(isShort);
    const isNews = noteSkipped(skippedIn(text)) || !isSameJson(signs, host.signs);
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
      const everyMs = mayRecover ? SICK_EVERY_MS : EVERY_MS;
      const isDue = clock.monotonic() - host.askedAt >= everyMs || host.askedWhen < since;
      if (hints.areHeard() && isDue) {
        Object.assign(host, { askedAt: clock.monotonic(), askedWhen: clock.now() });
        // A server that does not answer keeps its signs: the look itself says that it is silent.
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
