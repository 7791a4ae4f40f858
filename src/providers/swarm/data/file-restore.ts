import { posix } from 'node:path';
import { z } from 'zod';
import { isSystemPath } from '../../../model/data/admission.ts';
import type { StageAction } from '../../../model/data/data-work.ts';
import { asLines, type JobContext, type MountPoint, type ScriptJob } from './job.ts';
import { jsonLines, matching } from './result.ts';
import { runScript } from './script-container.ts';
import { readDataMounts, type ServiceMount } from './service-mounts.ts';
import { mountsInTags } from './snapshots.ts';
import { type MountSet, mapSources } from './source-mapping.ts';
import { isAnonymousVolume, isBind, pathOf } from './sources.ts';
import { createStaging, isInside, STAGED } from './staging.ts';

/** `stage` and `prove` for snapshots of files. Both run programs/data/stage-files.sh. */

const SCRIPT = 'stage-files.sh';

/** From `restic ls --json`. */
const snapshotSchema = z.object({
  hostname: z.string(),
  paths: z.array(z.string()),
  tags: z.array(z.string()).nullish(),
  summary: z.object({ total_bytes_processed: z.number() }).nullish(),
});
const nodeSchema = z.object({ path: z.string(), type: z.string() });

interface SnapshotContents extends MountSet<MountPoint & { readonly isFile: boolean }> {
  readonly bytes: number;
}

export async function stageFilesJob(action: StageAction, context: JobContext): Promise<ScriptJob> {
  const declared = await readDataMounts(context);
  if (!declared) throw new Error(`the service ${context.service} does not exist`);
  const isExcluded = (source: string): boolean => action.exclude?.includes(source) === true;
  // Network volumes may be in use on other nodes, so they are restored only if the service has no other data.
  const local = declared.filter(({ Source }) => action.sources.includes(Source));
  const restorable = local.length > 0 ? local : declared.filter(({ ReadOnly }) => !ReadOnly);
  // Mounts that stay as they are still take their part of the snapshot, so that no other mount gets it.
  const skipped = declared.filter(({ Source }) => isExcluded(Source) || isSystemPath(Source));
  const target = sideOf(context.service, [...new Set([...restorable, ...skipped])]);
  const contents = await inspectSnapshot(action.backup, target, context);
  const mapping = mapSources(contents, target);
  const pairs = mapping.pairs.filter(({ to }) => !isExcluded(to));
  if (pairs.length === 0) throw new Error('the backup contains only the excluded mounts');
  const staging = await createStaging(context, {
    mark: action.mark,
    sources: pairs.map(({ to }) => to),
    files: pairs.filter(({ from }) => from.isFile).map(({ to }) => to),
  });
  const parts = staging.areas.map(({ source, mount, fileName }, index) => {
    const { dir, base } = posix.parse(pathOf(pairs.find(({ to }) => to === source)?.from.source ?? ''));
    const entry = [dir, `/${base.replace(/[[\]*?\\]/g, '\\$&')}`];
    if (fileName !== null) return { fields: [...entry, `${STAGED}/${index}`, base, fileName], mounts: [] };
    // Mounted a second time under its name in the snapshot, so that restic also restores its owner and mode.
    return { fields: [...entry, `/restore/${index}`], mounts: [{ ...mount, Target: `/restore/${index}/${base}` }] };
  });
  return {
    script: SCRIPT,
    mounts: [...staging.mounts, ...parts.flatMap(({ mounts }) => mounts)],
    variables: {
      ...staging.variables,
      SKEP_SNAPSHOT: action.backup,
      SKEP_BYTES: String(action.bytes),
      SKEP_PARTS: asLines(parts.map(({ fields }) => fields.join('\t'))),
      SKEP_CAVEAT: [mapping.caveat, staging.caveat].filter(Boolean).join(' '),
    },
  };
}

/** Restores the whole snapshot into an anonymous volume, which is removed with the data container. */
export async function verifyFilesJob({ backup }: { readonly backup: string }, context: JobContext): Promise<ScriptJob> {
  const target = sideOf(context.service, (await readDataMounts(context)) ?? []);
  const contents = await inspectSnapshot(backup, target, context);
  // The test must not pass for a backup that a restore would refuse.
  const { caveat } = mapSources(contents, target);
  return {
    script: SCRIPT,
    mounts: [{ Type: 'volume', Target: `${STAGED}/0` }],
    variables: {
      SKEP_STAGED: STAGED,
      SKEP_SNAPSHOT: backup,
      SKEP_BYTES: String(contents.bytes),
      SKEP_PARTS: ['/', '/data', `${STAGED}/0`].join('\t'),
      SKEP_LINKS: `${STAGED}/0/sqlite`,
      SKEP_CAVEAT: caveat,
    },
  };
}

const sideOf = (service: string, mounts: readonly ServiceMount[]): MountSet => ({
  service,
  mounts: outermost(mounts.map(({ Source, Target }) => ({ source: Source, target: Target }))),
});

/** A bind mount inside another one is restored with it, unless that one is never restored. */
const outermost = <T extends MountPoint>(mounts: readonly T[]): readonly T[] =>
  mounts.filter(({ source }) => !mounts.some((other) => isInside(source, other.source) && !isSystemPath(other.source)));

async function inspectSnapshot(id: string, target: MountSet, context: JobContext): Promise<SnapshotContents> {
  const binds = target.mounts.map(({ source }) => source).filter(isBind);
  const list = async (sources: readonly string[]) => {
    const directories = new Set(['/data', ...sources.map((source) => posix.dirname(pathOf(source)))]);
    const variables = { SKEP_SNAPSHOT: id, SKEP_DIRECTORIES: asLines([...directories]) };
    const messages = jsonLines(await runScript(context, { script: 'inspect-snapshot.sh', variables }));
    const types = new Map(matching(messages, nodeSchema).map(({ path, type }) => [path, type]));
    return { snapshot: matching(messages, snapshotSchema)[0], types };
  };
  const { snapshot, types: firstTypes } = await list(binds);
  if (!snapshot) throw new Error(`the output of "restic ls ${id}" could not be parsed`);
  const tagged = mountsInTags(snapshot.tags ?? []);
  const otherBinds = tagged.map(({ source }) => source).filter((source) => isBind(source) && !binds.includes(source));
  const types = otherBinds.length > 0 ? (await list([...binds, ...otherBinds])).types : firstTypes;
  const typeOf = (source: string): string | undefined => types.get(pathOf(source).replace(/\/+$/, ''));
  // skep 0.6 did not record the mounts. Its snapshots have volumes by name, and bind mounts by path, below /data.
  const presentBinds = binds.filter(typeOf);
  const volumes = [...types.keys()]
    .filter((path) => posix.dirname(path) === '/data')
    .map((path) => posix.basename(path))
    .filter((name) => !presentBinds.some((bind) => `${bind}/`.startsWith(`/${name}/`)));
  const mounts = tagged.length > 0 ? tagged : [...volumes, ...presentBinds].map((source) => ({ source, target: null }));
  return {
    service: snapshot.hostname,
    bytes: snapshot.summary?.total_bytes_processed ?? 0,
    mounts: outermost(mounts)
      .filter(({ source }) => !isAnonymousVolume(source) && ['dir', 'file'].includes(typeOf(source) ?? ''))
      .map((mount) => ({ ...mount, isFile: typeOf(mount.source) === 'file' })),
  };
}
