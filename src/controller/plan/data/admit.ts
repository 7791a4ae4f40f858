import { SKEP } from '../../../model/commands.ts';
import type { DataHold } from '../../../model/data/data-hold.ts';
import { userOf } from '../../../model/data/data-users.ts';
import { describeCopy } from '../../../model/data/volumes.ts';
import { commandStep, type Diagnosis, diagnosed, losingData } from '../../../model/diagnosis.ts';
import { sha256 } from '../../../model/hash.ts';
import { confirmation, confirmedOf } from '../confirmation.ts';
import type { DataChange, DataFinding } from './change.ts';
import { changedDatabases, changedDevices, endedBackups, reusedNames } from './contents.ts';
import { allows } from './locate.ts';
import { secondWriters } from './one-writer.ts';
import { otherDatabaseChanges } from './other-databases.ts';
import { type DataPlacement, placementOf } from './placement.ts';
import { replacedData, unresolvedPredecessors } from './replaced-data.ts';

/**
 * The gate for every deployment: waves, retries, drift correction and rollbacks. It holds only what a deployment makes
 * worse, and reports all of that at once. A finding is one reason to hold a deployment, such as data that it would
 * leave behind. An operator can confirm any finding that is not final.
 */

export interface Admission {
  /** By service. */
  readonly placements: ReadonlyMap<string, DataPlacement>;
  /** All findings, confirmed or not. */
  readonly findings: readonly DataFinding[];
  /** Null if the deployment may start. `change` is omitted if no confirmation allows it. */
  readonly hold:
    | (Diagnosis & {
        readonly change?: string;
        /** The keys of the findings that `change` confirms. */
        readonly covers?: readonly string[];
        readonly dataHold: DataHold;
      })
    | null;
  /** The caches, logs and temporary files that the deployment leaves behind without a hold. */
  readonly warnings: readonly string[];
}

/** The short key under which the record stores that a finding was confirmed. */
export const keyOf = ({ subject }: DataFinding): string => sha256(subject).slice(0, 8);

/**
 * Decides whether a deployment may start without endangering data, and where its services must be pinned. Any finding
 * that no operator has confirmed holds it.
 * @param names the services to submit
 * @param keepsTasks whether the deployment replaces no task of this service
 * @param otherFindings the findings that need a comparison of the services with their files
 */
export function admit(
  change: DataChange,
  names: readonly string[],
  keepsTasks: (name: string) => boolean = () => false,
  otherFindings: readonly DataFinding[] = [],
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
  const isReplaced = ({ copies = [] }: DataFinding): boolean =>
    replaced.some((other) => other.copies?.some((copy) => copies.includes(copy)));
  const allFindings = [
    ...otherFindings,
    ...secondWriters(change),
    ...changedDevices(change),
    ...reusedNames(change),
    ...replaced,
    ...unresolvedPredecessors(change),
    ...changedDatabases(change),
    ...otherDatabaseChanges(change),
    ...endedBackups(change).filter((finding) => !isReplaced(finding)),
    ...[...placements.values()].flatMap((placement) => placement.findings),
  ];
  // A finding about a source appears once for each of its copies.
  const findings = [...new Map(allFindings.map((finding) => [finding.subject, finding])).values()];
  const previous = situation.record.deployments?.[observed.name];
  const wasAgreed = previous?.agreed !== undefined && previous.attempt?.hash === desired.hash;
  const confirmedKeys = confirmedOf(observed, situation);
  const unconfirmed = findings.filter(
    (finding) => finding.isFinal || !(wasAgreed || confirmedKeys.includes(keyOf(finding))),
  );
  const covers = unconfirmed.map(keyOf).sort();
  const { change: digest, isConfirmed } = confirmation(situation, `deploy ${observed.name} ${covers}`);
  const isFinal = unconfirmed.some((finding) => finding.isFinal);
  const result = { placements, findings: allFindings, warnings: lostScratch(change) };
  if (unconfirmed.length === 0 || (isConfirmed && !isFinal)) return { ...result, hold: null };
  const generalOutcome = unconfirmed.every(({ givesUp, dismisses, outcome }) => !outcome && (givesUp ?? dismisses))
    ? `deploys the stack without the data, ${unconfirmed.some(({ givesUp }) => givesUp) ? 'which stays in place' : 'deletes nothing, and stops skep from asking about that data again'}`
    : 'deploys the files as they are';
  const outcome = unconfirmed.every((one) => one.outcome)
    ? unconfirmed.map((one) => one.outcome).join('; it also ')
    : generalOutcome;
  const details = {
    problems: [...new Set(unconfirmed.map(({ problem }) => problem))],
    advice: [...new Set(unconfirmed.map(({ advice }) => advice))],
  };
  const cause = details.problems.join('; ');
  const edits = new Map(unconfirmed.map(({ advice: text, command }) => [text, { text, ...(command && { command }) }]));
  const confirm = losingData(commandStep('', SKEP.confirm(situation.desired.cluster, digest), ` ${outcome}`));
  const hold = isFinal
    ? { ...diagnosed(cause, ...edits.values()), dataHold: details }
    : {
        ...diagnosed(cause, ...edits.values(), confirm),
        change: digest,
        covers,
        dataHold: { ...details, outcome },
      };
  return { ...result, hold };
}

/**
 * Warnings about the caches, logs and temporary files that a live service uses and that no service will use after the
 * deployment.
 */
const lostScratch = ({ known, future, liveServices, situation }: DataChange): readonly string[] =>
  known.flatMap((copy) => {
    const { source, disk, users, isScratch } = copy;
    const writer = isScratch && liveServices.find(({ name }) => name === users[0] && copy.releasedAt === undefined);
    const isKept = future.some(
      (user) => user.sources.includes(source) && (!disk || allows(user, disk.node, situation)),
    );
    return writer && !isKept
      ? `${describeCopy(copy)}, which ${writer.name} mounted at ${userOf(writer).targets[source]}, is no longer used, and stays in place`
      : [];
  });
