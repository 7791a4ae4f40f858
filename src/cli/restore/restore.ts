import { badInput, CliError, EXIT } from '../../base/exit.ts';
import { latestSourceOf } from '../../model/data/move-source.ts';
import type { Snapshot } from '../../model/data/snapshot.ts';
import type { Paths } from '../../model/paths.ts';
import type { StatusFile } from '../../model/status/status.ts';
import { moveSourcesIn } from '../../model/status/volume-status.ts';
import { jobsAfter, leftAsIs } from '../../operations/restore/left-as-is.ts';
import { busyReason, planRestores } from '../../operations/restore/plan-restores.ts';
import { printable } from '../../report/printable.ts';
import { findServiceBackup, type ServiceBackup } from '../../report/service-backup.ts';
import { readStatus } from '../../report/status-files.ts';
import { listSnapshots } from '../backup/list-snapshots.ts';
import { type DataIntentRequest, statusForRequest, submitRequests } from '../backup/requests.ts';
import { print, printStderr } from '../command.ts';
import { confirmSteps } from '../confirm-steps.ts';
import type { CliContext } from '../context.ts';
import type { RestoreFlags } from './flags.ts';
import {
  emptySteps,
  leftAsIsSteps,
  moveSourceSteps,
  rerunAdvice,
  restoreSteps,
  returnSteps,
  undoSteps,
  unsavedFilesSteps,
} from './prompt.ts';

interface Proposal {
  readonly steps: readonly string[];
  readonly requests: readonly DataIntentRequest[];
  /** For each selected service that cannot be restored, the reason. The others are restored, and the command fails. */
  readonly skipped: readonly string[];
  /** The jobs whose changes the restored data lacks. */
  readonly jobs?: readonly string[];
}

/** Runs `skep restore`, and returns its exit code. */
export async function restore(
  name: string,
  service: string | undefined,
  flags: RestoreFlags,
  paths: Paths,
  context: CliContext,
): Promise<number> {
  if (service === undefined && (flags.undo || flags.empty || flags.fromService !== undefined))
    throw badInput('--undo, --empty and --from-service require a service');
  if (service === undefined && flags.exclude) throw badInput('--exclude requires a service');
  const source = flags.undo && flags.to;
  const file = await statusForRequest(name, flags, paths, context, source === undefined);
  let listing: Promise<readonly Snapshot[]> | undefined;
  const list = () => {
    listing ??= listSnapshots(name, flags.fromCluster ?? name, paths, context).then(({ snapshots }) => snapshots);
    return listing;
  };
  const {
    steps,
    requests,
    skipped,
    jobs = [],
  } = service !== undefined && (flags.undo || flags.empty)
    ? source === undefined
      ? proposeWithoutBackup(file, findServiceBackup(file, service), flags)
      : proposeReturn(file, service, source)
    : await proposeRestores(file, service, flags, list, context.clock.now());
  if (requests.length === 0)
    throw new CliError(skipped.join('\n'), service === undefined ? EXIT.failure : EXIT.badInput);
  for (const reason of skipped) printStderr(context, printable(reason));
  await confirmSteps({ name, steps, confirmation: flags.yesIKnow }, context);
  assertDataUnmoved(requests, file, await readStatus(paths.status, name));
  const code = await submitRequests(name, requests, flags, paths, context);
  if (code === EXIT.success && jobs.length > 0)
    print(context, rerunAdvice(name, jobs, file.status, source ? 'the move' : undefined).map(printable));
  return skipped.length > 0 && code === EXIT.success ? EXIT.failure : code;
}

/**
 * Rejects if the data that a restore would replace has changed its node since the prompt. The controller detects only a move
 * that ends after the request, and takes any later request for a deliberate restore on the source.
 */
function assertDataUnmoved(requests: readonly DataIntentRequest[], shown: StatusFile, latest: StatusFile | null): void {
  for (const { service, snapshot } of requests) {
    const [before, now] = [shown, latest].map(
      (file) => file?.status.backups?.find((one) => one.service === service)?.node,
    );
    if (snapshot && before !== undefined && now !== undefined && now !== before)
      throw new CliError(
        printable(
          `The data of ${service} was on ${before}, and is now on ${now}. Nothing was done. Repeat the command to restore it.`,
        ),
      );
  }
}

/** For `--undo --to`. The service may have no backup method. */
function proposeReturn(file: StatusFile, service: string, node: string): Proposal {
  const sources = moveSourcesIn(file.status.volumes).filter(({ services }) => services.includes(service));
  const source = latestSourceOf(
    service,
    sources.filter((candidate) => candidate.node === node),
  );
  if (!source) {
    const allowed = [...new Set(sources.map((candidate) => candidate.node))].join(', ') || 'none';
    throw badInput(
      `${node} is not the source of an unverified move of ${service} (allowed: ${allowed}). To undo a restore, omit --to`,
    );
  }
  const busy = busyReason(file, { service, sharedWith: [...source.services] });
  if (busy !== null) throw badInput(`Cannot change the data of ${service}: ${busy}`);
  const jobs = jobsAfter([{ service, at: source.until }], file.status);
  return {
    steps: [...returnSteps(file, service, source), ...leftAsIsSteps({ jobs, services: [] }, 'the move')],
    requests: [{ kind: 'restore', service, to: node }],
    skipped: [],
    jobs,
  };
}

/** For `--empty`, and `--undo` without `--to`. */
function proposeWithoutBackup(file: StatusFile, backup: ServiceBackup, { empty }: RestoreFlags): Proposal {
  const { service, state, restored } = backup;
  const busy = busyReason(file, backup);
  if (busy !== null) throw badInput(`Cannot change the data of ${service}: ${busy}`);
  if (empty) {
    if (state !== 'AwaitingRestore')
      throw badInput(`${service} is not waiting for a restore, so --empty does not apply`);
    return {
      steps: [...emptySteps(file.metadata.name, backup), ...moveSourceSteps(file, service)],
      requests: [{ kind: 'restore', service, empty }],
      skipped: [],
    };
  }
  if (!restored) throw badInput(`${service} has no completed restore to undo`);
  return { steps: undoSteps(backup, Date.parse(restored)), requests: [{ kind: 'restore', service }], skipped: [] };
}

async function proposeRestores(
  file: StatusFile,
  service: string | undefined,
  flags: RestoreFlags,
  list: () => Promise<readonly Snapshot[]>,
  now: number,
): Promise<Proposal> {
  const { planned, skipped, move } = await planRestores(file, service, flags, list);
  const { dropDatabases, ignoreErrors } = flags;
  const left = leftAsIs(planned, file.status);
  return {
    steps: [
      ...restoreSteps(file.metadata.name, planned, flags, now),
      ...(move ? [`Do not restore ${move.services.join(', ')}: ${move.reason}`] : []),
      ...leftAsIsSteps(left),
      ...planned.flatMap(({ backup, snapshot }) => moveSourceSteps(file, backup.service, snapshot.at)),
      ...new Set(planned.flatMap((restore) => unsavedFilesSteps(file, restore))),
    ],
    jobs: left.jobs,
    requests: planned.map(({ backup, snapshot, mounts, to }) => ({
      kind: 'restore',
      service: backup.service,
      snapshot,
      to,
      ...(mounts.excluded.length > 0 && { exclude: mounts.excluded }),
      ...(dropDatabases && { dropDatabases }),
      ...(ignoreErrors && { ignoreErrors }),
    })),
    skipped,
  };
}
