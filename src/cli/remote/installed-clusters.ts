import { decodeText } from '../../base/text-file.ts';
import { realFiles } from '../../controller/loop/file-access.ts';
import { walkTree } from '../../controller/loop/walk-tree.ts';
import { INSTANCE_VARIABLE, runsOnInstance } from '../../model/aws-controller.ts';
import type { ClusterDocument } from '../../providers/refs.ts';
import type { CliContext } from '../context.ts';

/** A cluster whose spec says that skep runs on its managers or on its own instance. */
export interface InstalledCluster {
  readonly name: string;
  readonly document: ClusterDocument;
}

/** Most commands call this, and searching the text costs far less than loading the schema and parsing every spec. */
export async function mentionsRunsOn(specs: string): Promise<boolean> {
  const walk = await walkTree(realFiles, specs).catch(() => null);
  if (walk?.kind !== 'tree') return false;
  // The walk omits a file that was replaced meanwhile, as by `skep deploy` in another terminal.
  return !walk.steady || walk.files.some(({ bytes }) => bytes && decodeText(bytes).includes('runsOn'));
}

/** Empty on a manager or a controller's instance, where every command is already local. */
export async function installedClusters(specs: string, { env }: CliContext): Promise<readonly InstalledCluster[]> {
  if (env.SKEP_INSTALLED || env[INSTANCE_VARIABLE]) return [];
  if (!(await mentionsRunsOn(specs))) return [];
  const [{ allLocatedSpecs, readSpecDirectory }, { runsOnManagers }] = await Promise.all([
    import('../../spec-files/spec-files.ts'),
    import('../../model/installed/layout.ts'),
  ]);
  return allLocatedSpecs(await readSpecDirectory(specs)).flatMap(({ file, document: { spec } }) =>
    spec && (runsOnManagers(spec) || runsOnInstance(spec))
      ? [{ name: spec.metadata.name, document: { spec, path: file.path } }]
      : [],
  );
}
