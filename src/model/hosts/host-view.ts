import type { MachineId } from '../ids.ts';
import { machineHashOf } from '../machine-hash.ts';
import type { InfrastructureView, Machine, RefusedMachine, UnmanagedResource } from '../observed.ts';
import { LABEL } from '../swarm/labels.ts';
import {
  type Claim,
  hostnameMismatchOf,
  memberOf,
  type ObservedHost,
  type ObservedHosts,
  poolLabel,
} from './observed-host.ts';
import type { UnreachableCause } from './unreachable-cause.ts';

/** Details that skep queries only on hosts that belong to the cluster. */
export type HostDetails = Pick<Machine, 'localData' | 'stale' | 'signs' | 'skippedChecks' | 'restart' | 'disk'>;

export interface ClassifiedHosts {
  readonly owned: readonly { readonly host: ObservedHost; readonly machine: Machine }[];
  /** Hosts in the spec that no pool can use. */
  readonly refused: readonly RefusedMachine[];
  readonly unmanaged: readonly UnmanagedResource[];
}

/** @param details the details of the hosts that belong to the cluster */
export function viewHosts(
  observed: ObservedHosts,
  { owned, unmanaged, refused }: ClassifiedHosts,
  details: ReadonlyMap<MachineId, HostDetails>,
): InfrastructureView {
  const excluded = observed.hosts
    .filter(({ sshMachine }) => sshMachine.isDeclared && sshMachine.benchedAt !== undefined)
    .map(({ id }) => id);
  const machines = owned.map(({ machine }) => ({ ...machine, ...details.get(machine.id) }));
  const all = [...machines, ...membersWithoutEntry(observed)];
  return {
    machines: all.sort((a, b) => (a.id < b.id ? -1 : 1)),
    // Hosts have no shared infrastructure.
    shared: { state: 'ready', differences: [], forwardTo: null, leftovers: 0, images: {} },
    unmanaged,
    ...(excluded.length > 0 && { benched: excluded }),
    ...(refused.length > 0 && { refused }),
  };
}

export function machineOf(
  host: ObservedHost,
  claim: Claim | null,
  { members, spec, messages }: ObservedHosts,
): Machine {
  const { id, sshMachine, engine, detail } = host;
  const { line, isDeclared } = sshMachine;
  const hostnameMismatch = hostnameMismatchOf(host, messages);
  const member = memberOf(host, members);
  const pool = line.pool ?? poolLabel(member) ?? claim?.pool ?? null;
  // Only a cloud can report the owner of an unreachable machine.
  const isNew = host.isBare === true && claim !== null;
  return {
    id,
    pool: pool ?? '',
    zone: line.zone,
    address: line.address ?? member?.address ?? null,
    hash: machineHashOf(spec, pool ?? ''),
    // A spare is left alone until its pool is known. Everything known about an unreachable host is looked up by its
    // name.
    state: hostnameMismatch !== null || pool === null ? 'unknown' : host.isOff || isNew ? 'stopped' : 'running',
    neverStarted: isNew,
    createdAt: claim?.since ?? 0,
    engine,
    detail: hostnameMismatch ?? detail,
    ...(host.silence && { silence: isDeclared ? host.silence : asUndeclaredHost(host.silence) }),
    // A replacement joins before this host leaves.
    ...(!isDeclared && { leaving: { cause: 'undeclared', at: null } }),
  };
}

const asUndeclaredHost = (cause: UnreachableCause): UnreachableCause =>
  cause.kind === 'host-key-changed' ? { kind: 'former-host-key-changed' } : cause;

/** Members that skep labelled but cannot reach, because their entries were lost. They must not be treated as gone. */
function membersWithoutEntry({ members, hosts, spec, messages }: ObservedHosts): readonly Machine[] {
  const ids = new Set(hosts.flatMap(({ engine }) => engine?.nodeId ?? []));
  const names = new Set<string>(hosts.map(({ id }) => id));
  return (members ?? [])
    .flatMap((member) => {
      const pool = poolLabel(member);
      return pool === null || ids.has(member.id) || names.has(member.hostname) ? [] : [{ member, pool }];
    })
    .map(({ member, pool }) => ({
      id: member.hostname as MachineId,
      pool,
      zone: member.labels[LABEL.zone] ?? '',
      address: member.address,
      hash: machineHashOf(spec, pool),
      state: 'unknown',
      neverStarted: false,
      createdAt: 0,
      engine: null,
      detail: messages.missingEntry('it'),
    }));
}
