import { countReadyNodes } from '../model/status/count-ready-nodes.ts';
import type { NodeStatus } from '../model/status/node-status.ts';
import type { ClusterStatus } from '../model/status/status.ts';
import { type Branch, branch } from './branch.ts';
import type { Tone } from './paint.ts';
import { bySeverity, nameList, plural, progressBar, styleOfNode, worst } from './words.ts';

/** Pools with their nodes, sorted by severity. Nodes in the same state are collapsed into one line. */
export function poolBranches(status: ClusterStatus): Branch[] {
  const pools = status.pools.map((pool) => {
    const nodes = status.nodes.filter((node) => node.pool === pool.name);
    const { name, scaling } = pool;
    return { name, nodes, scaling, summary: poolSummary(pool, status), tone: poolTone(pool, nodes, status) };
  });
  const named = new Set(status.pools.map(({ name }) => name));
  for (const name of new Set(status.nodes.map((node) => node.pool).filter((pool) => !named.has(pool)))) {
    const nodes = status.nodes.filter((node) => node.pool === name);
    pools.push({
      name,
      nodes,
      scaling: undefined,
      summary: `${plural(nodes.length, 'node')}, none declared`,
      tone: 'busy',
    });
  }
  pools.sort((a, b) => bySeverity(a.tone, b.tone)); // stable: otherwise as declared, managers first
  return pools.map(({ name, nodes, scaling, summary, tone }) =>
    branch('', name, summary, tone, [...(scaling ? [branch('', scaling)] : []), ...nodeBranches(nodes)]),
  );
}

function poolSummary(pool: ClusterStatus['pools'][number], { managers }: ClusterStatus): string {
  const parts = [`${countReadyNodes([pool])} of ${pool.declared} ready`];
  if (pool.machines !== pool.declared) parts.push(plural(pool.machines, 'machine'));
  if (pool.outdated > 0) parts.push(`${pool.outdated} outdated`);
  if (pool.role === 'manager' && managers) {
    parts.push(managers.margin < 0 ? 'quorum lost' : `quorum ${managers.quorum}, fault tolerance ${managers.margin}`);
  }
  return parts.join(', ');
}

function poolTone(pool: ClusterStatus['pools'][number], nodes: readonly NodeStatus[], status: ClusterStatus): Tone {
  if (pool.role === 'manager' && status.managers && status.managers.margin < 0) return 'bad';
  const tone = worst(nodes.map((node) => styleOfNode(node).tone));
  if (tone === 'bad' || tone === 'warn') return tone;
  return pool.ready === pool.declared && pool.machines === pool.declared && pool.outdated === 0 ? 'good' : 'busy';
}

function nodeBranches(nodes: readonly NodeStatus[]): Branch[] {
  const groups = new Map<string, NodeStatus[]>();
  for (const node of nodes) {
    const state = node.state === 'leader' ? 'ready' : node.state;
    const key = JSON.stringify([state, node.message, node.outdated, node.aside]);
    groups.set(key, [...(groups.get(key) ?? []), node]);
  }
  const grouped = [...groups.values()].map((group) => ({ alike: group, tone: toneOf(group) }));
  grouped.sort((a, b) => bySeverity(a.tone, b.tone));
  return grouped.map(({ alike: group, tone }) => nodeBranch(group, tone));
}

const toneOf = ([first]: readonly NodeStatus[]): Tone => (first ? styleOfNode(first).tone : 'plain');

function nodeBranch(group: readonly NodeStatus[], tone: Tone): Branch {
  const [first] = group;
  if (!first) return branch('', '');
  const style = styleOfNode(first);
  const state = first.state === 'leader' ? 'ready' : first.state;
  const names = nameList(group.map((node) => (node.state === 'leader' ? `${node.name} (Raft leader)` : node.name)));
  const bar = style.stage === null ? '' : `${progressBar(style.stage)} `;
  const outdated = first.outdated ? ', outdated' : '';
  const message = first.message ? [branch('', first.message)] : [];
  return branch(style.sign, `${bar}${plural(group.length, 'node')} ${state}${outdated}:`, names, tone, message);
}
