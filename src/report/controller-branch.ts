import type { ClusterStatus } from '../model/status/status.ts';
import { type Branch, branch } from './branch.ts';
import { nameList } from './words.ts';

/** One line with the roles of the controllers on the managers. Empty if skep is not installed there. */
export function controllerBranches({ controllers }: ClusterStatus): Branch[] {
  if (controllers === undefined) return [];
  const withRole = (wanted: (typeof controllers)[number]['role']): string | null => {
    const nodes = controllers.flatMap(({ node, role }) => (role === wanted ? node : []));
    return nodes.length === 0 ? null : `${wanted}: ${nameList(nodes)}`;
  };
  const [leader, unavailable] = [withRole('leader'), withRole('unavailable')];
  const parts = [leader ?? 'no leader', withRole('observer'), withRole('standby') ?? 'no standby', unavailable];
  const tone = leader === null ? 'bad' : unavailable === null ? 'good' : 'warn';
  return [branch('', 'controllers', parts.filter((part) => part !== null).join('; '), tone)];
}
