import { badInput } from '../../base/exit.ts';
import type { ServerAccess } from '../../install/managers/server-scripts.ts';
import { runsOnInstance } from '../../model/aws-controller.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { usesExistingMachines } from '../../model/provider-traits.ts';
import { findClusterSpec } from '../../spec-files/find-spec.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';
import type { CliContext } from '../context.ts';
import { installedClusters } from '../remote/installed-clusters.ts';
import { remoteSpecErrors } from '../remote/misrouted-request.ts';

/** A cluster on the operator's own servers, as its local spec declares it. */
export interface OpenServers extends ServerAccess {
  readonly located: LocatedSpec;
  readonly spec: ClusterSpec;
  /** Has the managers that this directory last reached. */
  readonly paths?: Paths;
  readonly machines: NonNullable<ClusterSpec['spec']['hosts']>['machines'];
}

/** @param name defaults to the only cluster whose skep runs on its managers */
export async function withServers<T>(
  name: string | undefined,
  paths: Paths,
  context: CliContext,
  use: (opened: OpenServers) => Promise<T>,
): Promise<T> {
  const cluster = name ?? (await onlyInstalledCluster(paths, context));
  const located = await findClusterSpec(cluster, paths);
  const { spec } = located.document;
  if (spec === null) throw badInput(`the spec of ${cluster} has errors: ${SKEP.validate(located.file.path)}`);
  const { provider, hosts } = spec.spec;
  if (runsOnInstance(spec))
    throw badInput(`The controller of ${cluster} has its own instance, and is removed only with the cluster.`);
  if (!usesExistingMachines(provider) || !hosts)
    throw badInput(`${cluster} has provider ${provider}, but skep runs on the managers only with provider hosts.`);
  const servers = await context.servers({ spec, path: located.file.path });
  try {
    return await use({ cluster, servers, signal: context.signal, located, spec, machines: hosts.machines, paths });
  } finally {
    await servers.close();
  }
}

/** The cluster's spec if its controller has its own EC2 instance, and otherwise null. */
export async function findOnInstance(name: string | undefined, paths: Paths, context: CliContext) {
  const located = await findClusterSpec(name ?? (await onlyInstalledCluster(paths, context)), paths);
  return located.document.spec && runsOnInstance(located.document.spec) ? located : null;
}

export async function onlyInstalledCluster(paths: Paths, context: CliContext): Promise<string> {
  const { specs } = paths;
  const names = (await installedClusters(specs, context)).map(({ name }) => name);
  const [only] = names;
  const errors = only === undefined ? await remoteSpecErrors(undefined, paths) : [];
  if (errors.length > 0) throw badInput(errors.join('\n'));
  if (only === undefined)
    throw badInput(
      `No valid spec in ${specs} sets spec.controller. Change to the project that has the cluster's spec, or pass --specs. To install skep on the managers of a cluster: ${SKEP.install('NAME')}`,
    );
  if (names.length > 1) throw badInput(`Specify the cluster: ${names.join(' or ')}.`);
  return only;
}
