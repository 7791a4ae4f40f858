import { badInput, CliError } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import { filledSourcesOf } from '../../model/data/sources.ts';
import { offerCommand } from '../../model/destructive-commands.ts';
import { UNKNOWN_SNAPSHOT } from '../../model/problems/save-snapshot.ts';
import type { NodeStatus } from '../../model/status/node-status.ts';
import type { ClusterStatus, StatusFile } from '../../model/status/status.ts';
import {
  backedUpServices,
  findServiceBackup,
  type ServiceBackup,
  withAwaitedStack,
} from '../../report/service-backup.ts';
import { observedServices } from './mounts.ts';

/** Decides which services `skep restore` applies to, and on which node. Pure. */

const UP: readonly NodeStatus['state'][] = ['ready', 'leader', 'draining', 'drained', 'paused'];

/**
 * The move from a lost node whose final copy is uploaded, and which has not ended. A restore of its services would wait for
 * it, and then replace the delivered data with an older backup.
 */
export function finishingMoveFrom(
  lostNode: string | undefined,
  { move }: ClusterStatus,
): { readonly services: readonly string[]; readonly reason: string } | null {
  const isUploaded = move?.keptSnapshot !== undefined && move.keptSnapshot !== UNKNOWN_SNAPSHOT;
  if (!isUploaded || move.state !== 'Away' || move.from !== lostNode) return null;
  return {
    services: [move.service, ...(move.with ?? [])],
    reason: `the move of ${move.service} to ${move.to} has not ended, and its final copy has later writes than any backup`,
  };
}

export function selectServices(
  file: StatusFile,
  service: string | undefined,
  lostNode: string | undefined,
): readonly ServiceBackup[] {
  const { name } = file.metadata;
  const backups = service === undefined ? backedUpServices(file.status) : [findServiceBackup(file, service)];
  const isUp = (node: string) =>
    file.status.nodes.some((candidate) => candidate.name === node && UP.includes(candidate.state));
  if (lostNode !== undefined) {
    // The restore of a service that shares another volume has already assigned a waiting service to its node.
    const awaitsLostVolume = (backup: ServiceBackup) =>
      backup.state === 'AwaitingRestore' &&
      file.status.volumes?.some(
        ({ node, state, users }) => node === lostNode && state === 'Unreachable' && users.includes(backup.service),
      );
    const onLostNode = backups.filter((backup) => backup.node === lostNode || awaitsLostVolume(backup));
    const [first] = onLostNode;
    if (!first) {
      const dataNodes = [...new Set(backups.flatMap(({ node }) => node ?? []))].join(', ') || 'none';
      throw badInput(`${lostNode} holds no data of ${service ?? 'a backed-up service'} (allowed: ${dataNodes})`);
    }
    const move = service === undefined ? finishingMoveFrom(lostNode, file.status) : null;
    const lost = onLostNode.filter((backup) => !move?.services.includes(backup.service));
    if (move && lost.length === 0)
      throw new CliError(`nothing was restored: ${move.reason}. To follow that move, run: ${SKEP.status(name)}`);
    if (!isUp(lostNode)) return lost;
    // The server may have been reinstalled, or replaced under the same name.
    const withoutData = lost.filter(({ state, notRestored }) => state === 'AwaitingRestore' || notRestored);
    if (withoutData.length > 0) return withoutData;
    throw new CliError(
      `${lostNode} is up, so its data is newer than any backup. ${offerCommand('To restore a service anyway', SKEP.restore(name, first.service))}`,
    );
  }
  if (service !== undefined) return backups;
  const waiting = backups.filter(({ state }) => state === 'AwaitingRestore');
  if (waiting.length > 0) return waiting;
  const down = backups.flatMap(({ node }) => node ?? []).find((node) => !isUp(node));
  if (down !== undefined)
    throw badInput(
      `no service of ${name} is waiting for a restore. ${offerCommand(`To give up ${down} and restore its services`, SKEP.restoreLostNode(name, down))}`,
    );
  const allowed = backups.map((backup) => backup.service).join(', ') || 'none';
  throw badInput(
    withAwaitedStack(
      `no service of ${name} is waiting for a restore. To restore another service, name it (allowed: ${allowed})`,
      file.status,
    ),
  );
}

/** The node to restore on: `to`, or the one that the controller proposes. */
export function targetNode(
  { service, restoreTo }: ServiceBackup,
  to: string | undefined,
  { nodes }: ClusterStatus,
): string {
  const up = nodes.filter(({ state }) => UP.includes(state)).map(({ name }) => name);
  const allowed = `(allowed: ${up.join(', ') || 'none'})`;
  if (to !== undefined && !up.includes(to))
    throw badInput(
      `${nodes.some(({ name }) => name === to) ? `${to} is not up` : `node ${to} does not exist`} ${allowed}`,
    );
  const target = to ?? restoreTo;
  if (target === undefined)
    throw new CliError(
      `no available node meets the placement constraints of ${service}. Add a node that does, or choose one with --to ${allowed}`,
    );
  return target;
}

/** Whether a restore of `backup` also restores all the data of `other`. */
export function covers(backup: ServiceBackup, other: ServiceBackup, status: ClusterStatus): boolean {
  if (!backup.sharedWith?.includes(other.service)) return false;
  if (backup.way === 'files' && other.way !== 'files') return false;
  const restored = sourcesOf(backup, status);
  return sourcesOf(other, status).every((source) => restored.includes(source));
}

/** Sorts so that a service comes before those that it covers: dumps first, then by number of sources, then the newest. */
export const widestFirst = (services: readonly ServiceBackup[], status: ClusterStatus): readonly ServiceBackup[] =>
  services.toSorted(
    (a, b) =>
      Number(a.way === 'files') - Number(b.way === 'files') ||
      sourcesOf(b, status).length - sourcesOf(a, status).length ||
      (b.snapshot?.at ?? '').localeCompare(a.snapshot?.at ?? ''),
  );

function sourcesOf({ service }: ServiceBackup, status: ClusterStatus): readonly string[] {
  const services = observedServices(status);
  const view = services.find(({ name }) => name === service);
  return view ? filledSourcesOf(view, services) : [];
}
