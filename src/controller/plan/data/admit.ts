import { SKEP } from '../../../model/commands.ts';
import type { DataHold } from '../../../model/data/data-hold.ts';
import { sha256 } from '../../../model/hash.ts';
import type { StackRecord } from '../../../model/stack-record.ts';
import { confirmation } from '../confirmation.ts';
import type { Change, Finding } from './change.ts';
import { changedDatabases, endedBackups } from './contents.ts';
import { duplicateWriters, secondServers } from './one-writer.ts';
import { otherDatabaseChanges } from './other-databases.ts';
import { type Placement, placementOf } from './placement.ts';
import { globalSuccessors, replacedData, unresolvedPredecessors } from './replaced-data.ts';

/**
 * The gate for every deployment: waves, retries, drift correction and rollbacks. It holds only what a deployment makes worse,
 * and reports all of that at once.
 */

export interface Admission {
  /** By service. */
  readonly placements: ReadonlyMap<string, Placement>;
  /** All findings, confirmed or not. */
  readonly findings: readonly Finding[];
  /** Null if the deployment may start. `change` is omitted if no confirmation allows it. */
  readonly hold: { readonly because: string; readonly change?: string; readonly dataHold: DataHold } | null;
  /** The keys of the confirmed findings, for the stack's record: a confirmation is consumed by the next write. */
  readonly allowed: readonly string[];
}

export const keyOf = ({ subject }: Finding): string => sha256(subject).slice(0, 8);

/**
 * @param names the services to submit
 * @param keepsTasks whether the deployment replaces no task of this service
 */
export function admit(
  change: Change,
  names: readonly string[],
  previous: StackRecord | undefined,
  keepsTasks: (name: string) => boolean = () => false,
): Admission {
  const { observed, desired, declared, situation } = change;
  const placements = new Map(
    desired.services.flatMap((service, i) => {
      const user = declared[i];
      return user && names.includes(user.name)
        ? [[user.name, placementOf(service, user, change, keepsTasks(user.name))] as const]
        : [];
    }),
  );
  const replaced = replacedData(change);
  const isReplaced = ({ copies = [] }: Finding): boolean =>
    replaced.some((other) => other.copies?.some((copy) => copies.includes(copy)));
  const all = [
    ...secondServers(change),
    ...duplicateWriters(change),
    ...replaced,
    ...unresolvedPredecessors(change),
    ...changedDatabases(change),
    ...otherDatabaseChanges(change),
    ...globalSuccessors(change),
    ...endedBackups(change).filter((finding) => !isReplaced(finding)),
    ...[...placements.values()].flatMap((placement) => placement.findings),
  ];
  // A finding about a source appears once for each of its copies.
  const findings = [...new Map(all.map((finding) => [finding.subject, finding])).values()];
  const wasAgreed = previous?.agreed !== undefined && previous.attempt?.hash === desired.hash;
  const isAllowed = (finding: Finding): boolean =>
    !finding.isFinal &&
    (wasAgreed || [previous, ...(finding.copies ?? [])].some((holder) => holder?.allowed?.includes(keyOf(finding))));
  const open = findings.filter((finding) => !isAllowed(finding));
  const { change: digest, isConfirmed } = confirmation(situation, `deploy ${observed.name} ${open.map(keyOf).sort()}`);
  const isFinal = open.some((finding) => finding.isFinal);
  const confirmed = findings.filter((finding) => isAllowed(finding) || (isConfirmed && !isFinal));
  const allowed = [...new Set([...(previous?.allowed ?? []), ...confirmed.map(keyOf)])];
  if (confirmed.length === findings.length) return { placements, findings: all, hold: null, allowed };
  const text = open.map(({ problem, advice }) => `${problem}; ${advice}`).join('; ');
  const outcome = open.every(({ givesUp }) => givesUp)
    ? 'deploys the stack without the data, which stays in place'
    : 'deploys the files as they are';
  const details = {
    problems: open.map(({ problem }) => problem),
    advice: [...new Set(open.map(({ advice }) => advice))],
  };
  const hold = isFinal
    ? { because: text, dataHold: details }
    : {
        because: `${text}; ${SKEP.confirm('NAME', digest)} ${outcome}`,
        change: digest,
        dataHold: { ...details, outcome },
      };
  return { placements, findings: all, hold, allowed };
}
