import type { DataAction, FilesRestore } from '../../../model/data/data-work.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { deleteRequested } from './deletion.ts';
import { renamingJob, withoutDeletion } from './host-access.ts';
import { type InspectedSource, inspectSources } from './inspect-sources.ts';
import { asLines, type ContainerMount, type JobContext, JobError, type ScriptJob } from './job.ts';
import { createVolume, replacedDirectory, VOLUME_KIND } from './journal.ts';
import { runScript } from './script-container.ts';
import { expectUnused, mountsFor, pathOf } from './sources.ts';

/** The jobs of moves, and of the restores of files that skep 0.6 started. */

type MoveAction = Extract<DataAction, { kind: 'copy' | 'aside' } | { kind: 'restore' | 'undo'; way: 'files' }>;

/** Either half of the copy that a move makes while its service is stopped. */
export const isFinalCopy = (action: DataAction): boolean =>
  action.kind === 'copy' ? action.round === 'last' : 'isOfMove' in action && !action.isAhead;

export async function moveJob(action: MoveAction, context: JobContext): Promise<ScriptJob> {
  const { sources } = action;
  const mounts = mountsFor(sources);
  const paths = { SKEP_SOURCES: asLines(sources.map(pathOf)) };
  switch (action.kind) {
    case 'copy': {
      if (action.isOfMove && action.round === 'first') await admitToMove(context, sources);
      const final = isFinalCopy(action) && { exclusive: { sources }, release: '' };
      const writable = asLines(mounts.filter(({ ReadOnly }) => !ReadOnly).map(({ Target }) => Target));
      const round = { SKEP_ROUND: action.round, SKEP_IS_MOVE: action.isOfMove ? '1' : '' };
      return { script: 'copy.sh', variables: { ...paths, ...round, SKEP_WRITABLE: writable }, mounts, ...final };
    }
    case 'restore':
      if (action.isOfMove && action.isAhead) await clearDestination(action, context);
      return {
        script: 'receive.sh',
        variables: { ...paths, ...receiveVariables(action) },
        mounts: action.isOfMove ? mounts.map(asReceived) : mounts,
        ...(!action.isOfMove && { hostConfig: await withoutDeletion(context) }),
        exclusive: { sources, ...(action.isAhead && { except: context.service }) },
        ...(isFinalCopy(action) && { release: action.backup }),
      };
    case 'undo': {
      const variables = { ...paths, SKEP_BEFORE: action.before, SKEP_MARK: action.mark };
      const hostConfig = await withoutDeletion(context);
      // skep 0.6 may have replaced the node's own files, and this puts them back.
      const writable = mounts.map((mount) => ({ ...mount, ReadOnly: false }));
      const job = { script: 'undo-files.sh', variables, mounts: writable, hostConfig };
      return { ...job, exclusive: { sources }, isOffline: true };
    }
    case 'aside': {
      const job = await retireJob(context, await inspectSources(context, sources), action.mark, true);
      return action.keepsRounds ? { ...job, variables: { ...job.variables, SKEP_KEEPS_SNAPSHOTS: '1' } } : job;
    }
  }
}

/** Docker applies the label only if it creates the volume. A move has no other kind of mount. */
const asReceived = (mount: ContainerMount): ContainerMount => ({
  ...mount,
  VolumeOptions: { Labels: { [LABEL.received]: 'true' } },
});

const receiveVariables = ({ backup, bytes, mark, isAhead, isOfMove }: FilesRestore) => ({
  SKEP_SNAPSHOT: backup,
  SKEP_BYTES: String(Math.ceil(bytes)),
  SKEP_MARK: mark,
  SKEP_IS_AHEAD: isAhead ? '1' : '',
  SKEP_IS_MOVE: isOfMove ? '1' : '',
});

/** Rejects with `isRefused` unless each volume is the service's own data, on this node only. */
async function admitToMove(context: JobContext, sources: readonly string[]): Promise<readonly InspectedSource[]> {
  const inspected = await inspectSources(context, sources);
  for (const { admission } of inspected)
    if (admission.kind !== 'own') throw new JobError(admission.reason, { isRefused: true });
  return inspected;
}

/** The download deletes files, so its container gets volumes that hold nothing else. */
async function clearDestination({ sources, mark }: FilesRestore, context: JobContext): Promise<void> {
  const inspected = await admitToMove(context, sources);
  if (inspected.every(({ isMissing }) => isMissing)) return;
  await deleteRequested(context, await runScript(context, await retireJob(context, inspected, mark, false)));
}

/**
 * Moves the contents of the service's own volumes to volumes of replaced data. Shared storage stays as it is, because the
 * service may be using it on another node.
 * @param isOver the move has ended
 */
async function retireJob(
  context: JobContext,
  inspected: readonly InspectedSource[],
  mark: string,
  isOver: boolean,
): Promise<ScriptJob> {
  const { engine, service, signal } = context;
  // The other node has a newer version of moved data, so that data does not block the removal of this node.
  const outdated = mark.startsWith('_moved_') && { [LABEL.data]: 'discard' };
  const pairs: (readonly string[])[] = [];
  const isRetired = ({ isMissing, location, admission }: InspectedSource): boolean =>
    !isMissing && Boolean(location) && admission.kind === 'own';
  const sources = inspected.filter(isRetired).map(({ source }) => source);
  // A volume of replaced data would otherwise remain empty, and pass for the files of the move.
  await expectUnused(engine, sources, null, signal);
  for (const [index, entry] of inspected.entries()) {
    const { source, location } = entry;
    if (!location || !isRetired(entry)) continue;
    const replaced = replacedDirectory({ service, mark }, index, { path: location.path, isSibling: false });
    const restore = JSON.stringify({ service, mark, source });
    const Labels = { [LABEL.kind]: VOLUME_KIND.replaced, [LABEL.restore]: restore, ...outdated };
    await createVolume(engine, { Name: replaced.volume, Labels }, signal);
    pairs.push([location.path, replaced.path]);
  }
  const variables = { SKEP_PAIRS: asLines(pairs.map((pair) => pair.join('\t'))), SKEP_IS_OVER: isOver ? '1' : '' };
  const job = await renamingJob(context, 'retire-volumes.sh', { paths: pairs.flat() }, variables);
  return { ...job, exclusive: { sources }, ...(!isOver && { isOffline: true }) };
}
