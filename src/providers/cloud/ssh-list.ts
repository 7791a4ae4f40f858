import { isIPv4 } from 'node:net';
import { resolve } from 'node:path';
import type { CloudBlock } from '../../model/cluster-spec/cloud-schema.ts';
import type { HostEntry } from '../../model/cluster-spec/hosts-schema.ts';
import type { SshSettings } from '../../model/cluster-spec/ssh-schema.ts';
import { createSshMachines, type SshMachines } from '../../model/hosts/ssh-machines.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import type { ClusterDocument, ClusterRef } from '../refs.ts';
import { sshFile } from '../remote/ssh/ssh-file.ts';
import { hostKeyFromTag } from './host-key.ts';
import { parseTags } from './tags.ts';
import type { TrackedMachine } from './track-machines.ts';
import { LOGIN } from './user-data.ts';
import { CLOUD_INVENTORY_MESSAGES } from './words.ts';

/** The SSH inventory of listed cloud machines, equivalent to the host entries in a `hosts` spec. */
export interface SshList {
  readonly sshMachines: SshMachines;
  /** The cloud's ID for the machine reached under this name. Null if it is not listed. */
  idOf(cluster: ClusterName, name: MachineId): string | null;
  set(ref: ClusterRef, machines: readonly TrackedMachine[]): void;
}

export function createSshList(specs: string): SshList {
  const base = createSshMachines(CLOUD_INVENTORY_MESSAGES);
  /** Each cluster's machines as of the last listing. */
  const listedNames = new Map<ClusterName, ReadonlySet<string>>();
  const ids = new Map<ClusterName, ReadonlyMap<string, string>>();
  const sshMachines: SshMachines = {
    ...base,
    /**
     * Drops machines that were deleted since they were persisted, because each attempt to reach one would take seconds.
     */
    mergePersisted(cluster, persisted) {
      const names = listedNames.get(cluster);
      base.mergePersisted(
        cluster,
        persisted.filter(({ line }) => names?.has(line.name) ?? true),
      );
    },
  };
  return {
    sshMachines,
    idOf: (cluster, name) => ids.get(cluster)?.get(name) ?? null,
    set(ref, machines) {
      const { cluster } = ref;
      ids.set(cluster, new Map(machines.flatMap(({ claim, listed }) => (listed ? [[claim.name, listed.id]] : []))));
      const previous = sshMachines.of(cluster);
      const entries = machines.flatMap((tracked) => {
        // A machine that is currently unlisted may still be reachable.
        const last = previous.find(({ line }) => line.name === tracked.claim.name)?.line;
        return hostEntryOf(tracked) ?? last ?? [];
      });
      listedNames.set(cluster, new Set(machines.map(({ claim }) => claim.name)));
      const names = new Set(entries.map(({ name }) => name));
      if (previous.some(({ line }) => !names.has(line.name))) sshMachines.forget(cluster);
      sshMachines.declare(cluster, { ssh: sshOf(ref, specs), machines: entries });
      sshMachines.mergePersisted(cluster, previous);
    },
  };
}

/** Returns null if the machine has no address yet, is stopped, or has no known host key. */
function hostEntryOf({ claim, listed }: TrackedMachine): HostEntry | null {
  if (!listed?.address || listed.state === 'stopped') return null;
  const hostKey = claim.hostKey ?? hostKeyFromTag(parseTags(listed).key);
  if (hostKey === null) return null;
  const { name, pool, zone } = claim;
  const address = listed.private ?? listed.address;
  // A host entry requires a zone, and its `address` cannot be IPv6.
  return {
    name,
    pool: pool || null,
    zone: zone || 'default',
    hostKey,
    ssh: listed.address,
    address: isIPv4(address) ? address : null,
  };
}

/** Returns the spec's SSH settings, with paths resolved relative to the spec. */
export function sshOf({ spec, path }: ClusterDocument, specs: string): SshSettings {
  const { ssh } = spec.spec.cloud as CloudBlock;
  const document = resolve(specs, path);
  return {
    ...ssh,
    user: LOGIN,
    config: sshFile(document, ssh.config),
    identityFile: sshFile(document, ssh.identityFile),
  };
}
