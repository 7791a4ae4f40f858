import type { Clock } from '../base/clock.ts';
import { describeError } from '../base/events.ts';
import type { StatusStore } from '../controller/store/status-files.ts';
import type { Notice } from '../model/status/status.ts';

/** A line of the notify file that does not work. Neither field contains a URL. */
interface ReceiverFailure {
  /** Such as `slack hooks.slack.com (line 2)`. */
  readonly receiver: string;
  readonly why: string;
}

export interface DeliveryReport {
  /** Why lines of the notify file, or the whole file, cannot be used. */
  readonly fileErrors: readonly string[];
  readonly failures: readonly ReceiverFailure[];
  /** A message is due, and every receiver has failed to accept it. */
  readonly isUndeliverable: boolean;
}

/** Observes whether the controller can do its work, and whether it can alert anybody. */
export interface Watchdog {
  /** Returns the same store, whose failed writes this watchdog sees. */
  watch(statuses: StatusStore): StatusStore;
  onReconciled(): void;
  onDeliveries(report: DeliveryReport): void;
  onHeartbeats(failures: readonly ReceiverFailure[]): void;
  hasReconciled(): boolean;
  /** Why heartbeats must stop, so that the dead man's switch raises the alarm. Null while the controller works. */
  fault(): string | null;
  /** For the status of every cluster, from which the working receivers hear of them too. */
  notices(): readonly Notice[];
}

/** Three attempts to deliver a message fail within this time. A shorter outage of a chat service is no emergency. */
const MAX_UNDELIVERABLE_MS = 5 * 60_000;

/**
 * @param maxGapMs the longest time between two reconciliations of a healthy controller
 * @param diskProblem for a store that holds its files in memory instead of failing
 */
export function createWatchdog(
  clock: Pick<Clock, 'monotonic'>,
  maxGapMs: number,
  diskProblem?: () => string | null,
): Watchdog {
  let reconciledAt: number | null = null;
  let undeliverableSince: number | null = null;
  let deliveries: DeliveryReport = { fileErrors: [], failures: [], isUndeliverable: false };
  let heartbeatFailures: readonly ReceiverFailure[] = [];
  /** By file. Alerts are derived from these files, so a controller that cannot write them reports nothing new. */
  const writeErrors = new Map<string, string>();

  async function observeWrite<T>(file: string, write: Promise<T>): Promise<T> {
    try {
      const result = await write;
      writeErrors.delete(file);
      return result;
    } catch (error) {
      // The first error is kept, because each one names another temporary file and would be logged again.
      if (!writeErrors.has(file)) writeErrors.set(file, describeError(error));
      throw error;
    }
  }

  const isOlderThan = (ms: number, at: number | null): boolean => at !== null && clock.monotonic() - at > ms;

  return {
    watch: (statuses) => ({
      ...statuses,
      write: (cluster, ...rest) => observeWrite(cluster, statuses.write(cluster, ...rest)),
      writeIndex: (file) => observeWrite('_index', statuses.writeIndex(file)),
      writeController: (file) => observeWrite('_controller', statuses.writeController(file)),
    }),
    onReconciled() {
      reconciledAt = clock.monotonic();
    },
    onDeliveries(report) {
      deliveries = report;
      undeliverableSince = report.isUndeliverable ? (undeliverableSince ?? clock.monotonic()) : null;
    },
    onHeartbeats(failures) {
      heartbeatFailures = failures;
    },
    hasReconciled: () => reconciledAt !== null,
    fault() {
      const [writeError = diskProblem?.() ?? undefined] = writeErrors.values();
      if (writeError !== undefined) return `the status cannot be written: ${writeError}`;
      if (isOlderThan(maxGapMs, reconciledAt)) return 'reconciliations no longer complete';
      return isOlderThan(MAX_UNDELIVERABLE_MS, undeliverableSince) ? 'no receiver accepts notifications' : null;
    },
    notices() {
      const { fileErrors, failures } = deliveries;
      const fileNotice = notice(
        'notify file',
        `the notify file has errors: ${fileErrors.join('; ')}`,
        'correct the file',
      );
      return [
        ...(fileErrors.length > 0 ? [fileNotice] : []),
        ...[...failures, ...heartbeatFailures].map(({ receiver, why }) =>
          notice(
            receiver,
            `the receiver ${receiver} fails: ${why}`,
            'check the receiver, and its line in the notify file',
          ),
        ),
      ];
    },
  };
}

function notice(name: string, what: string, cure: string): Notice {
  return { kind: 'ReceiverFailing', subject: { kind: 'Controller', name }, what, cure };
}
