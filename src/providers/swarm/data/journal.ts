import { z } from 'zod';
import { ignoreStatus } from '../../../docker/containers.ts';
import { type Engine, segment } from '../../../docker/engine.ts';
import { replacedVolumeName } from '../../../model/data/replaced-data.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { asLines } from './job.ts';

/**
 * Each restore has a journal on its node: a small volume whose label holds the plan, and whose files hold the progress
 * of the swap (programs/data/areas.sh). It remains for as long as the restore can be undone.
 */

/** Values of the label `skep.kind`. */
export const VOLUME_KIND = {
  journal: 'restore-journal',
  staged: 'staged',
  replaced: 'replaced',
  cache: 'restic-cache',
} as const;
const WRITE_LIMIT_MS = 30_000;

const directorySchema = z.object({
  /** On the node. */
  path: z.string(),
  /** Null: a staging directory next to a bind mount. */
  volume: z.string().nullable(),
  /** The directory is next to a bind mount. A volume of it only refers to it. */
  isSibling: z.boolean(),
});
/** One volume or bind mount of a restore, with the directories of its staged and its replaced data. */
const areaSchema = z.object({
  source: z.string(),
  type: z.enum(['directory', 'file']),
  /** The path on the node. Null: a volume with a driver or with options. */
  live: z.string().nullable(),
  /** The volume did not exist when the data was staged. */
  isNew: z.boolean(),
  /** The names by which services on other nodes can mount the same data. Empty: it is not shared. */
  sharedAs: z.array(z.string()).readonly().exactOptional(),
  staged: directorySchema,
  replaced: directorySchema.extend({ volume: z.string() }),
});
const planSchema = z.object({
  service: z.string(),
  /** Identifies the restore among those of its service: `_before_20261223_021005`. */
  mark: z.string(),
  undoes: z.string().exactOptional(),
  areas: z.array(areaSchema).readonly(),
});
export type Area = z.output<typeof areaSchema>;
export type SwapPlan = z.output<typeof planSchema>;

export interface Journal extends SwapPlan {
  readonly volume: string;
  /** On the node. */
  readonly path: string;
}

export interface Volume {
  readonly Name: string;
  readonly Driver: string;
  readonly Mountpoint: string;
  /** Before Docker 23, this is the last change of the volume's top directory. */
  readonly CreatedAt?: string;
  readonly Options?: Readonly<Record<string, string>> | null;
  readonly Labels: Readonly<Record<string, string>> | null;
}

export const inspectVolume = async (engine: Engine, name: string, signal: AbortSignal): Promise<Volume | null> =>
  (await engine.call<Volume>({ method: 'GET', path: `/volumes/${segment(name)}` }, signal).catch(ignoreStatus(404))) ??
  null;

/** Returns the existing volume if there is one of that name. */
export const createVolume = (
  engine: Engine,
  body: Readonly<Record<string, unknown>>,
  signal: AbortSignal,
): Promise<Volume> => engine.call({ method: 'POST', path: '/volumes/create', body, limitMs: WRITE_LIMIT_MS }, signal);

export async function volumesOfKind(engine: Engine, kind: string, signal: AbortSignal): Promise<readonly Volume[]> {
  const query = { filters: { label: [`${LABEL.kind}=${kind}`] } };
  const listed = await engine.call<{ Volumes: readonly Volume[] | null }>(
    { method: 'GET', path: '/volumes', query },
    signal,
  );
  return listed.Volumes ?? [];
}

const replacedLabelSchema = z.object({ service: z.string(), mark: z.string(), source: z.string() });

/** The restore or move that has left this volume of replaced data, and the source whose contents it has. */
export const replacedLabelOf = ({ Labels }: Volume) =>
  replacedLabelSchema.parse(JSON.parse(Labels?.[LABEL.restore] ?? 'null'));

export async function listJournals(engine: Engine, signal: AbortSignal): Promise<readonly Journal[]> {
  return (await volumesOfKind(engine, VOLUME_KIND.journal, signal)).map(({ Name, Mountpoint, Labels }) => ({
    ...planSchema.parse(JSON.parse(Labels?.[LABEL.restore] ?? 'null')),
    volume: Name,
    path: Mountpoint,
  }));
}

export async function createJournal(engine: Engine, plan: SwapPlan, signal: AbortSignal): Promise<Journal> {
  const Labels = { [LABEL.kind]: VOLUME_KIND.journal, [LABEL.data]: 'discard', [LABEL.restore]: JSON.stringify(plan) };
  const Name = `skep-restore-${plan.service}${plan.mark}`;
  const { Mountpoint } = await createVolume(engine, { Name, Labels }, signal);
  return { ...plan, volume: Name, path: Mountpoint };
}

/**
 * Where a swap keeps the data that it replaces.
 * @param near a volume of Docker's local driver, or the bind mount for a sibling directory
 */
export function replacedDirectory(
  { service, mark }: Pick<SwapPlan, 'service' | 'mark'>,
  index: number,
  near: { readonly path: string; readonly isSibling: boolean },
): Area['replaced'] {
  const volume = replacedVolumeName({ service, mark }, index);
  const path = near.isSibling ? `${near.path}.skep_${service}${mark}` : localVolumePath(near.path, volume);
  return { path, volume, isSibling: near.isSibling };
}

/** The path that a volume of Docker's local driver has or will have, given the path of another one. */
export const localVolumePath = (otherPath: string, name: string): string =>
  otherPath.replace(/[^/]+\/_data$/, () => `${name}/_data`);

/** The node's paths of the journals and their areas. */
export const pathsOf = (journals: readonly Journal[]): readonly string[] =>
  journals.flatMap(({ path, areas }) => [
    path,
    ...areas.flatMap(({ live, staged, replaced }) => [...(live === null ? [] : [live]), staged.path, replaced.path]),
  ]);

/** The variable SKEP_AREAS: see programs/data/areas.sh. */
export const areaTable = (journals: readonly Journal[]): string =>
  asLines(
    journals.flatMap(({ path, areas }) =>
      areas.map(({ type, source, live, staged, replaced }, index) => {
        const directories = [live ?? source, staged.path, replaced.path];
        return [path, index, type, source, ...directories, staged.volume ?? '-', replaced.volume].join('\t');
      }),
    ),
  );
