import { join } from 'node:path';
import type { ResolveHost } from '../../base/resolve-host.ts';
import type { ServesHost } from '../../base/serves-host.ts';
import type { HostEntry } from '../../model/cluster-spec/hosts-schema.ts';
import { clusterSpecSchema } from '../../model/cluster-spec/schema.ts';
import type { Paths } from '../../model/paths.ts';
import type { ClusterDocument } from '../../providers/refs.ts';
import type { Servers } from '../../providers/servers.ts';
import type { DialogDeps } from '../dialog.ts';
import type { InitFacts } from './facts.ts';

export interface InitDeps extends DialogDeps {
  servers(document: ClusterDocument): Promise<Servers>;
  readonly servesHost: ServesHost;
  /** If omitted, no name is looked up. */
  readonly resolveHost?: ResolveHost;
}

/** A document through which skep reaches servers that no spec lists yet. It is never stored. */
export function documentFor(
  { name, located, ssh }: Pick<InitFacts, 'name' | 'located' | 'ssh'>,
  machines: readonly Pick<HostEntry, 'name' | 'ssh' | 'hostKey' | 'address'>[],
  paths: Paths,
): ClusterDocument {
  const { spec, ...header } = clusterSpecSchema.parse({
    apiVersion: 'skep/v1alpha1',
    kind: 'ClusterSpec',
    metadata: { name },
    spec: { provider: 'hosts', managers: { count: 1 } },
  });
  const hosts = {
    ssh: located?.document.spec?.spec.hosts?.ssh ?? ssh,
    machines: machines.map((machine) => ({ ...machine, pool: null, zone: 'default' })),
  };
  return {
    spec: { ...header, spec: { ...spec, hosts } },
    path: located?.file.path ?? join(paths.specs, `${name}.yaml`),
  };
}
