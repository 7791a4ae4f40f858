import { resolve } from 'node:path';
import type { HostsBlock } from '../../model/cluster-spec/hosts-schema.ts';
import type { SshSettings } from '../../model/cluster-spec/ssh-schema.ts';
import type { SshMachines } from '../../model/hosts/ssh-machines.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { ClusterDocument } from '../refs.ts';
import { sshFile } from '../remote/ssh/ssh-file.ts';

/** Registers the hosts that a cluster spec declares. */
export type Declare = (document: ClusterDocument) => void;

/** @param specs the specs directory, absolute */
export const createDeclare =
  (sshMachines: SshMachines, specs: string): Declare =>
  (document) => {
    const { metadata, spec } = document.spec;
    if (spec.hosts) sshMachines.declare(metadata.name as ClusterName, { ...spec.hosts, ssh: sshOf(document, specs) });
  };

/** Returns the spec's `hosts.ssh` block with absolute paths, so that they do not depend on the working directory. */
export function sshOf({ spec, path }: ClusterDocument, specs: string): SshSettings {
  const { ssh } = spec.spec.hosts as HostsBlock;
  const document = resolve(specs, path);
  return { ...ssh, config: sshFile(document, ssh.config), identityFile: sshFile(document, ssh.identityFile) };
}
