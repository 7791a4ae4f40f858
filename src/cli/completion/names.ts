import { readdir } from 'node:fs/promises';
import type { Paths } from '../../model/paths.ts';
import { readStatus } from '../../report/status-files.ts';

/** The names that completion offers. They come from local files only, so that the Tab key never waits for a server. */

export type NameKind = 'cluster' | 'service' | 'node' | 'pool';

export async function namesOf(kind: NameKind, cluster: string | undefined, paths: Paths): Promise<readonly string[]> {
  if (kind === 'cluster') {
    const files = await readdir(paths.status).catch(() => []);
    const observed = files.flatMap((file) =>
      file === 'index.json' ? [] : (/^([^_.].*)\.json$/.exec(file)?.[1] ?? []),
    );
    return [...observed, ...(await readSpecs(paths)).flatMap(({ document }) => document.name ?? [])];
  }
  if (cluster === undefined) return [];
  const file = await readStatus(paths.status, cluster).catch(() => null);
  if (file === null) return declaredNames(kind, cluster, paths);
  const { services = [], stacks = [], nodes, pools } = file.status;
  const named = {
    service: [...services, ...stacks.flatMap((stack) => stack.services ?? [])],
    node: nodes,
    pool: pools,
  };
  return named[kind].map(({ name }) => name);
}

/** For a machine that has the repository but not the controller's status directory. */
async function declaredNames(
  kind: Exclude<NameKind, 'cluster'>,
  cluster: string,
  paths: Paths,
): Promise<readonly string[]> {
  const place = (await readSpecs(paths)).find(({ document }) => document.name === cluster);
  const spec = place?.document.spec?.spec;
  if (!place || !spec) return [];
  if (kind === 'pool') return ['managers', ...spec.workers.map(({ name }) => name)];
  if (kind === 'node') return (spec.hosts?.machines ?? []).map(({ name }) => name);
  const { readComposeServices } = await import('../../spec-files/set-image/compose-services.ts');
  return (await readComposeServices(place, paths.specs)).map(({ name }) => name);
}

async function readSpecs({ specs }: Paths) {
  const { allLocatedSpecs, readSpecDirectory } = await import('../../spec-files/spec-files.ts');
  return allLocatedSpecs(await readSpecDirectory(specs).catch(() => []));
}
