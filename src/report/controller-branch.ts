import type { ClusterStatus } from '../model/status/status.ts';
import { type Branch, branch } from './branch.ts';
import { type Fleet, isAlive } from './status-files.ts';
import { ago } from './time.ts';
import { nameList } from './words.ts';

/** One line with the roles of the controllers on the managers. Empty if skep is not installed there. */
export function controllerBranches({ controllers }: ClusterStatus): Branch[] {
  if (controllers === undefined) return [];
  const withRole = (wanted: (typeof controllers)[number]['role']): string | null => {
    const nodes = controllers.flatMap(({ node, role }) => (role === wanted ? node : []));
    return nodes.length === 0 ? null : `${wanted}: ${nameList(nodes)}`;
  };
  const leader = withRole('leader');
  const unavailable = withRole('unavailable');
  const parts = [leader ?? 'no leader', withRole('observer'), withRole('standby') ?? 'no standby', unavailable];
  const tone = leader === null ? 'bad' : unavailable === null ? 'good' : 'warn';
  return [branch('', 'controllers', parts.filter((part) => part !== null).join('; '), tone)];
}

/** A new leader starts with its predecessor's statuses, which may describe servers that no longer exist. */
export function earlierTermBranches(
  { controller, clusters }: Pick<Fleet, 'controller' | 'clusters'>,
  now: number,
): Branch[] {
  if (controller?.role !== 'leading' || !isAlive(controller, now)) return [];
  const outdated = clusters.filter(
    ({ status }) =>
      status.phase !== 'Deleted' && status.controller !== null && status.controller.term < controller.term,
  );
  if (outdated.length === 0) return [];
  const names = nameList(outdated.map(({ metadata }) => metadata.name));
  return [branch('!', 'showing the last known state', `the new leader has not reconciled ${names} yet`, 'warn')];
}

/** The branch that the controller follows, the commit that runs, and the time of the last fetch. */
export function gitBranches({ controller, clusters }: Pick<Fleet, 'controller' | 'clusters'>, now: number): Branch[] {
  if (!controller?.git) return [];
  const { branch: name, commit: latest, fetchedAt } = controller.git;
  const short = (commit: string): string => commit.slice(0, 8);
  // A cluster whose spec is invalid stays at its last valid commit.
  const behind = clusters.flatMap(({ metadata, status: { complaints, source } }) =>
    complaints.length > 0 && source?.commit && source.commit !== latest
      ? `${metadata.name} still runs ${short(source.commit)}`
      : [],
  );
  const fetched =
    fetchedAt === null ? 'not fetched since the controller started' : `fetched ${ago(Date.parse(fetchedAt), now)}`;
  const text = [`branch ${name}${latest ? ` at commit ${short(latest)}` : ''}`, ...behind, fetched].join('; ');
  return [branch('', 'git', text, behind.length > 0 ? 'warn' : 'good')];
}
