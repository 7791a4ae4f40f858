import type { ServiceBackupRecord } from '../../../model/data/backups.ts';
import type { DataResult } from '../../../model/data/data-work.ts';
import type { RecordedAction } from '../../../model/data/recorded-work.ts';
import type { DatabaseSetup, Replication } from '../../../model/data/version-change.ts';
import type { ObservedStack } from '../../../model/stack.ts';
import type { LiveSituation } from '../situation.ts';
import { runningNode } from './data-nodes.ts';
import type { Transition } from './transition.ts';
import { pendingChangesIn } from './version-changes.ts';

/**
 * The check of a PostgreSQL upgrade starts the new image on empty volumes while the old version keeps running. It finds
 * missing extensions and rejected settings, and lists what the upgrade drops. It runs once for the hold, and again as the
 * first step of the upgrade, because the database may have changed in between.
 */

const MAX_NAMES_LISTED = 10;

/**
 * The work that checks a new PostgreSQL version. It has the form of a restore test of the last good backup, and skep
 * 0.7 runs it as one if that version becomes the leader again during an upgrade of skep.
 */
export const checkOf = (upgrade: DatabaseSetup, { good }: ServiceBackupRecord): RecordedAction => ({
  kind: 'prove',
  way: 'postgres',
  backup: good?.id ?? '',
  upgrade,
});

/**
 * Starts the check of a held upgrade that has none yet. Null if there is no such upgrade, or its check cannot run yet.
 */
export function nextUpgradeCheck(
  entries: Readonly<Record<string, ServiceBackupRecord>>,
  situation: LiveSituation,
): Transition | null {
  const { now, record, stacks } = situation;
  const pending = stacks.filter((one) => hasPulled(one, situation)).flatMap((one) => pendingChangesIn(one, situation));
  for (const { service, change, setup, obstacle } of pending) {
    const entry = entries[service.name];
    const dataNode = entry && runningNode(service, entry, situation);
    // The reconciliation that records the change also starts to pull its image.
    const isRecorded = record.versionChanges?.[service.name]?.hash === change.hash;
    if (!dataNode || !setup || !isRecorded || obstacle !== null || change.decision) continue;
    if (entry.upgradeCheck?.hash === change.hash) continue;
    const identity = { kind: 'verify', service: service.name, checksUpgrade: change.hash } as const;
    return {
      next: { ...identity, ...dataNode, phase: 'run', startedAt: now, since: now },
      work: checkOf(setup, entry),
    };
  }
  return null;
}

/**
 * Whether the stack's deployment check, which pulls its images, is neither running nor refused. The temporary server
 * has no registry credentials, so it cannot pull a private image itself.
 */
const hasPulled = ({ name, inProgress }: ObservedStack, { record }: LiveSituation): boolean =>
  inProgress?.kind !== 'check-deployment' && record.deployments?.[name]?.check?.refusal === undefined;

/** The service's entry with the result of an upgrade check, for the version change that `hash` identifies. */
export const withUpgradeCheck = (
  entry: ServiceBackupRecord,
  hash: string,
  { problem, replication }: DataResult,
): ServiceBackupRecord => ({
  ...entry,
  upgradeCheck: { hash, ...(replication && { replication }), ...(problem !== null && { problem }) },
});

/**
 * Why a confirmed upgrade must not stop the database, or null. Either its check has failed, or the check has found
 * replication that the hold did not name: a confirmation covers only the losses that its hold has named.
 */
export function reasonToRefuse(
  { upgradeCheck }: ServiceBackupRecord,
  hash: string,
  { problem, replication }: DataResult,
): string | null {
  if (problem !== null || !replication) return problem;
  const confirmedLosses = upgradeCheck?.hash === hash ? upgradeCheck.replication : undefined;
  const unconfirmedLosses = describeReplication({
    slots: replication.slots.filter((slot) => !confirmedLosses?.slots.includes(slot)),
    subscriptions: replication.subscriptions.filter(
      (subscription) => !confirmedLosses?.subscriptions.includes(subscription),
    ),
  });
  return unconfirmedLosses && `it ${unconfirmedLosses}, which the confirmed hold did not name`;
}

const VERBS = { present: ['drops', 'disables'], past: ['dropped', 'disabled'] } as const;

/**
 * Describes what an upgrade does to replication, for example `drops the replication slot standby`. Null if the server
 * has neither slots nor subscriptions.
 */
export function describeReplication(
  replication: Replication | undefined,
  tense: keyof typeof VERBS = 'present',
): string | null {
  const [drop, disable] = VERBS[tense];
  const effects = [
    ...describeEffect(`${drop} the replication slot`, replication?.slots),
    ...describeEffect(`${disable} the subscription`, replication?.subscriptions),
  ];
  return effects.join(' and ') || null;
}

/** The phrase `effect` followed by the names, in the plural if there are several. Empty if there are no names. */
function describeEffect(effect: string, names: readonly string[] = []): readonly string[] {
  if (names.length === 0) return [];
  const more = names.length > MAX_NAMES_LISTED ? ` and ${names.length - MAX_NAMES_LISTED} more` : '';
  return [`${effect}${names.length > 1 ? 's' : ''} ${names.slice(0, MAX_NAMES_LISTED).join(', ')}${more}`];
}
