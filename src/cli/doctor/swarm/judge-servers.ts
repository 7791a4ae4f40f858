import { noticesOf } from '../../../controller/status/notices.ts';
import { typedAfterSsh } from '../../../model/cluster-spec/ssh-destination.ts';
import { HERE } from '../../../model/commands.ts';
import type { CheckUp } from '../../../model/hosts/check-up.ts';
import { type ClusterName, MANAGERS, type MachineId, type NodeId } from '../../../model/ids.ts';
import { listed } from '../../../model/network/judge.ts';
import type { Machine, Observed } from '../../../model/observed.ts';
import type { SwarmFinding } from './finding.ts';

/** Of these `skep doctor` has words of its own. */
const OWN: readonly string[] = ['HarmfulEngine', 'NoHome', 'VolumeLeft'];

/** What the systems of the servers show, in the words of notices: disks, memory, clocks, updates and restarts. */
export function judgeServers(seen: CheckUp, now: number): readonly SwarmFinding[] {
  const notices = noticesOf(asObserved(seen, now), null, null).filter(({ kind }) => !OWN.includes(kind));
  const told = notices.map(({ what, cure }): SwarmFinding => {
    return { check: 'servers', level: 'warning', saw: what, cures: [{ to: cure }] };
  });
  const reached = seen.servers
    .filter(({ trouble, signs }) => trouble === null && signs !== null)
    .map(({ node }) => nameOf(node, seen));
  const where = reached.length < seen.servers.length ? ` of ${listed(reached)}` : '';
  const saw = `disks, memory, clocks, certificates and updates${where}`;
  const well: SwarmFinding = { check: 'servers', level: 'ok', saw };
  return [...(told.length === 0 && reached.length > 0 ? [well] : told), ...unseen(seen)];
}

const nameOf = (node: NodeId, { swarm }: CheckUp): string =>
  swarm.members.find(({ id }) => id === node)?.hostname ?? node;

/** What nobody could look at. */
function unseen(seen: CheckUp): readonly SwarmFinding[] {
  const { servers } = seen;
  const silent = servers.filter(({ trouble }) => trouble !== null);
  const reasons = [...new Set(silent.map(({ trouble }) => trouble))];
  const unreached = reasons.map((why): SwarmFinding => {
    const those = silent.filter(({ trouble }) => trouble === why);
    const [{ ssh = '' } = {}] = those;
    const saw = `nothing is known of ${listed(those.map(({ node }) => nameOf(node, seen)))}, as ssh does not get in: ${why}`;
    const type = HERE.askEngine(`ssh ${typedAfterSsh(ssh)}`);
    return { check: 'servers', level: 'warning', saw, cures: [{ to: 'until this works without a question', type }] };
  });
  const lacking = (what: 'names' | 'sizes'): readonly string[] =>
    servers.flatMap(({ node, network }) => (network?.unknown?.includes(what) ? [nameOf(node, seen)] : [])).sort();
  const [blind, unsized] = [lacking('names'), lacking('sizes')];
  const isUnseen = servers.length === 0;
  return [
    ...unreached,
    ...(isUnseen
      ? [
          {
            check: 'network',
            level: 'ok',
            saw: 'ways and names between nodes were not looked at: that takes ssh',
          } as const,
        ]
      : []),
    ...(blind.length > 0
      ? [
          {
            check: 'network',
            level: 'warning',
            saw: `skep is not root on ${listed(blind)}, and cannot see whether containers there reach others`,
            cures: [{ to: 'log in as root, or let this user run sudo without a password (NOPASSWD)' }],
          } as const,
        ]
      : unsized.length > 0
        ? [
            {
              check: 'network',
              level: 'ok',
              saw: `no ping on ${listed(unsized)}: whether large packets pass from there is not known`,
            } as const,
          ]
        : []),
  ];
}

/** The world as notices look at it. */
function asObserved({ swarm, servers }: CheckUp, now: number): Observed {
  const machines = swarm.members.map((member): Machine => {
    return {
      id: member.hostname as MachineId,
      pool: member.role === 'manager' ? MANAGERS : 'workers',
      zone: '',
      address: member.address,
      hash: '',
      state: 'running',
      neverStarted: false,
      createdAt: now,
      engine: null,
      detail: null,
      signs: servers.find(({ node }) => node === member.id)?.signs ?? [],
      things: [],
    };
  });
  const shared = { state: 'ready', differences: [], forwardTo: null, leftovers: 0, images: {} } as const;
  return {
    cluster: 'NAME' as ClusterName,
    now,
    record: { ok: true, value: null },
    infrastructure: { ok: true, value: { machines, shared, strangers: [] } },
    swarm: { ok: true, value: swarm },
  };
}
