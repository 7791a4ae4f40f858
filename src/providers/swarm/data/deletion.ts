import { randomBytes } from 'node:crypto';
import { posix } from 'node:path';
import { z } from 'zod';
import { removeContainer } from '../../../docker/containers.ts';
import { segment } from '../../../docker/engine.ts';
import { isStatus, oneLine } from '../../../docker/problems.ts';
import type { DataResult } from '../../../model/data/data-work.ts';
import { isMoveMark, parseReplacedVolume } from '../../../model/data/replaced-data.ts';
import { type FinishingStep, withCaveat } from './finishing.ts';
import { HOST, renamingJob, TRASH, VOLUMES } from './host-access.ts';
import { asLines, type NodeContext, type ScriptJob } from './job.ts';
import { inspectVolume, listJournals } from './journal.ts';
import { jsonLines, matching } from './result.ts';
import { runScript, startWaitingScript } from './script-container.ts';

/**
 * Carries out the deletions that a script has requested (programs/data/trash.sh). Docker removes volumes. A directory is
 * emptied by a container that mounts nothing else. A request for anything that skep did not create is refused.
 */

const directorySchema = z.object({ deleteDirectory: z.string(), inode: z.string() });
const volumeSchema = z.object({ removeVolume: z.string() });
type DirectoryRequest = z.output<typeof directorySchema>;

const OWN_VOLUME = /^skep-(staged|replaced|restore)-/;
/** Docker responds when it has deleted every file of the volume. */
const VOLUME_REMOVAL_LIMIT_MS = 60 * 60_000;
const CLEANUP_TIMEOUT_MS = 30_000;

/** For the output of the data container. Leftover files do not fail its work. Null: it has requested no deletion. */
export function deletionStep(context: NodeContext, output: string, result: DataResult): FinishingStep | null {
  if (matching(jsonLines(output), z.union([directorySchema, volumeSchema])).length === 0) return null;
  return {
    activity: 'removing temporary files',
    run: () =>
      deleteRequested(context, output).then(
        () => result,
        (error: Error) => withCaveat(result, `Temporary files remain on the node: ${oneLine(error.message)}.`),
      ),
  };
}

/** Whether the output requests the removal of a volume in which a move had set files aside. */
export const requestsRemovalOfMovedFiles = (output: string): boolean =>
  matching(jsonLines(output), volumeSchema).some(({ removeVolume }) =>
    isMoveMark(parseReplacedVolume(removeVolume)?.mark ?? ''),
  );

/** Can be repeated. Skips volumes that a container uses. If a directory remains, the journals do too, for the next attempt. */
export async function deleteRequested(context: NodeContext, output: string): Promise<void> {
  const messages = jsonLines(output);
  const directories = new Map(matching(messages, directorySchema).map((request) => [request.deleteDirectory, request]));
  const failures: unknown[] = [];
  for (const request of directories.values())
    await deleteDirectory(context, request).catch((error) => failures.push(error));
  for (const { removeVolume: name } of matching(messages, volumeSchema)) {
    if (failures.length > 0 && name.startsWith('skep-restore-')) continue;
    if (!OWN_VOLUME.test(name) && !(await wasCreatedByRestore(context, name))) continue;
    await deleteVolume(context, name).catch((error) => {
      if (!isStatus(error, 409)) throw error;
    });
  }
  if (failures.length > 0) throw failures[0];
}

/** Succeeds if the volume does not exist. */
export async function deleteVolume({ engine, signal }: NodeContext, name: string): Promise<void> {
  await engine
    .call({ method: 'DELETE', path: `/volumes/${segment(name)}`, limitMs: VOLUME_REMOVAL_LIMIT_MS }, signal)
    .catch((error) => {
      if (!isStatus(error, 404)) throw error;
    });
}

const wasCreatedByRestore = async ({ engine, signal }: NodeContext, name: string): Promise<boolean> =>
  (await listJournals(engine, signal)).some(({ areas }) => areas.some(({ source, isNew }) => isNew && source === name));

async function deleteDirectory(context: NodeContext, request: DirectoryRequest): Promise<void> {
  const { deleteDirectory: path, inode } = request;
  const [, root, volume = '', ...inVolume] = path.split('/');
  if (!TRASH.test(posix.basename(path)) || posix.normalize(path) !== path || ![HOST, VOLUMES].includes(`/${root}`))
    throw new Error(`refusing to delete ${path}, which skep did not create`);
  const isOnHost = `/${root}` === HOST;
  const hostPath = path.slice(HOST.length);
  const isEmptied = isOnHost
    ? await emptyDirectory(context, hostPath, inode)
    : await whileMounted(context, volume, (mountPoint) =>
        emptyDirectory(context, posix.join(mountPoint, ...inVolume), inode),
      );
  if (!isEmptied) return;
  const scope = isOnHost ? { paths: [hostPath] } : { paths: [], volumes: [volume] };
  const job = await renamingJob(context, 'remove-empty.sh', scope, { SKEP_PATHS: asLines([path]) });
  await runScript(context, { ...job, isOffline: true });
}

/** False: the directory no longer exists. */
async function emptyDirectory(context: NodeContext, path: string, inode: string): Promise<boolean> {
  const job: ScriptJob = {
    script: 'empty-trash.sh',
    isOffline: true,
    variables: { SKEP_INODE: inode },
    mounts: [{ Type: 'bind', Source: path, Target: '/trash' }],
    hostConfig: { UsernsMode: 'host' },
  };
  try {
    await runScript(context, job);
    return true;
  } catch (error) {
    if (isStatus(error, 400) && /does not exist/.test((error as Error).message)) return false;
    throw new Error(`could not delete ${path}: ${(error as Error).message}`);
  }
}

/** A volume with a driver or with options has a path on the node only while a container uses it. */
async function whileMounted(
  context: NodeContext,
  name: string,
  use: (mountPoint: string) => Promise<boolean>,
): Promise<boolean> {
  const { engine, signal } = context;
  if (!(await inspectVolume(engine, name, signal))) return false;
  const container = `skep-data-${randomBytes(6).toString('hex')}`;
  const mounts = [{ Type: 'volume', Source: name, Target: `${VOLUMES}/${name}`, ReadOnly: true }];
  try {
    const { input } = await startWaitingScript(
      context,
      container,
      {},
      { script: 'hold-mounts.sh', isOffline: true, mounts },
    );
    try {
      const mountPoint = (await inspectVolume(engine, name, signal))?.Mountpoint;
      if (!mountPoint) throw new Error(`the driver of the volume ${name} reports no mount point`);
      return await use(mountPoint);
    } finally {
      input.destroy();
    }
  } finally {
    await removeContainer(engine, container, AbortSignal.timeout(CLEANUP_TIMEOUT_MS)).catch(() => {});
  }
}
