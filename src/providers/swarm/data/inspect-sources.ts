import { z } from 'zod';
import {
  admit,
  boundDirectoryOf,
  isPlainVolume,
  type ObservedSource,
  type SourceAdmission,
  SYSTEM_DIRECTORIES,
} from '../../../model/data/admission.ts';
import { readingJob } from './host-access.ts';
import { asLines, type JobContext } from './job.ts';
import { inspectVolume } from './journal.ts';
import { jsonLines, matching } from './result.ts';
import { runScript } from './script-container.ts';
import { readDataMounts, volumeSpecOf } from './service-mounts.ts';
import { isBind } from './sources.ts';

/** Observes volumes and bind mounts on a node, and applies the admission check to them. Changes nothing. */

const locationSchema = z.object({
  requested: z.string(),
  path: z.string(),
  type: z.enum(['directory', 'file', 'missing', 'other']),
  fileSystem: z.string(),
  isMountPoint: z.boolean(),
  hasMountsBelow: z.boolean(),
  /** Of a directory: `UID:GID`, and the octal mode. */
  owner: z.string().exactOptional(),
  mode: z.string().exactOptional(),
});
const systemDirectorySchema = z.object({ systemDirectory: z.string() });

export interface InspectedSource extends ObservedSource {
  readonly location?: z.output<typeof locationSchema>;
  /** A volume that the node does not have. */
  readonly isMissing: boolean;
  readonly admission: SourceAdmission;
}

/** The directory in which Docker's local driver keeps its volumes. */
export async function volumesDirectoryOf({ engine, signal }: JobContext): Promise<string> {
  const { DockerRootDir } = await engine.call<{ DockerRootDir: string }>({ method: 'GET', path: '/info' }, signal);
  return `${DockerRootDir}/volumes`;
}

export async function inspectSources(
  context: JobContext,
  sources: readonly string[],
): Promise<readonly InspectedSource[]> {
  const unsupported = sources.find((source) => /\p{Cc}/u.test(source));
  if (unsupported !== undefined) throw new Error(`${JSON.stringify(unsupported)} contains a control character`);
  const volumesDirectory = await volumesDirectoryOf(context);
  const described = [];
  for (const source of sources) described.push(await describe(context, source, volumesDirectory));
  const variables = {
    SKEP_PATHS: asLines(described.flatMap(({ path }) => path ?? [])),
    SKEP_SYSTEM: asLines([...SYSTEM_DIRECTORIES, volumesDirectory]),
  };
  const messages = jsonLines(await runScript(context, readingJob('inspect-paths.sh', variables)));
  const locations = matching(messages, locationSchema);
  const directories = matching(messages, systemDirectorySchema).flatMap(({ systemDirectory }) => systemDirectory || []);
  return described.map(({ path, ...observed }) => {
    const location = locations.find(({ requested }) => requested === path);
    if (path !== null && !location) throw new Error(`could not inspect ${path} on the node`);
    const located = { ...observed, ...(location && { location }) };
    return { ...located, admission: admit(located, directories) };
  });
}

/** `path`: where the source's data is on the node, if it has a directory there. */
async function describe(
  context: JobContext,
  source: string,
  volumesDirectory: string,
): Promise<Pick<InspectedSource, 'source' | 'volume' | 'isMissing'> & { readonly path: string | null }> {
  if (isBind(source)) return { source, isMissing: false, path: source };
  const existing = await inspectVolume(context.engine, source, context.signal);
  const mount = existing ? undefined : (await readDataMounts(context))?.find(({ Source }) => Source === source);
  const spec = mount && volumeSpecOf(mount);
  const volume = {
    driver: existing?.Driver ?? spec?.Driver ?? 'local',
    options: existing?.Options ?? spec?.DriverOpts ?? {},
  };
  const bound = volume.driver === 'local' ? boundDirectoryOf(volume.options) : null;
  const path = isPlainVolume(volume) ? `${volumesDirectory}/${source}/_data` : bound;
  return { source, volume, isMissing: !existing, path };
}
