import { type Notice, noticesOf } from '../../../controller/status/notices.ts';
import { skippedNotices } from '../../../controller/status/skipped-notices.ts';
import { sshCommandArguments } from '../../../model/cluster-spec/ssh-destination.ts';
import { ON_CONTROLLER_HOST } from '../../../model/commands.ts';
import type { CheckedServer, CheckUp } from '../../../model/hosts/check-up.ts';
import type { SkippedCheck } from '../../../model/hosts/skipped-check.ts';
import { type ClusterName, MANAGERS, type MachineId, type NodeId } from '../../../model/ids.ts';
import { listed } from '../../../model/network/detect-faults.ts';
import type { Machine, Observed } from '../../../model/observed.ts';
import type { SwarmFinding } from './finding.ts';

/** `skep doctor` reports these separately. */
const REPORTED_ELSEWHERE: readonly string[] = ['HarmfulEngine', 'NoHome', 'VolumeLeft', 'CheckSkipped'];

/** The host checks, each with its name in the summary of passed checks. */
const HOST_CHECKS = [
  ['disk', 'disks'],
  ['memory', 'memory'],
  ['clock', 'clocks'],
  ['certificate', 'certificates'],
  ['updates', 'updates'],
] as const;

/** The host conditions of the servers, worded like notices: disks, memory, clocks, updates and restarts. */
export function checkServers(seen: CheckUp, now: number): readonly SwarmFinding[] {
  const notices = noticesOf(asObserved(seen, now), null, null).filter(({ kind }) => !REPORTED_ELSEWHERE.includes(kind));
  const warn = (check: SwarmFinding['check'], { what, cure }: Notice): SwarmFinding => {
    return { check, level: 'warning', saw: what, cures: [{ to: cure }] };
  };
  const skipped = (of: (server: CheckedServer) => readonly SkippedCheck[] | undefined): readonly Notice[] =>
    skippedNotices(asObserved(seen, now, of));
  return [
    ...(notices.length === 0 ? passed(seen) : notices.map((notice) => warn('servers', notice))),
    ...uncheckedServers(seen),
    ...skipped(({ skippedChecks }) => skippedChecks).map((notice) => warn('servers', notice)),
    ...skipped(({ network }) => network?.unknown).map((notice) => warn('network', notice)),
  ];
}

/** Names only the checks that ran on every server that was reached. */
function passed(seen: CheckUp): readonly SwarmFinding[] {
  const reached = seen.servers.filter(({ trouble, signs }) => trouble === null && signs !== null);
  const skipped = reached.flatMap(({ skippedChecks = [] }) => skippedChecks.map(({ check }) => check));
  const names = HOST_CHECKS.flatMap(([check, name]) => (skipped.includes(check) ? [] : [name]));
  if (reached.length === 0 || names.length === 0) return [];
  const checks = names.join(', ').replace(/, (\w+)$/, ' and $1');
  const where =
    reached.length < seen.servers.length ? ` of ${listed(reached.map(({ node }) => nameOf(node, seen)))}` : '';
  return [{ check: 'servers', level: 'ok', saw: `${checks}${where}` }];
}

const nameOf = (node: NodeId, { swarm }: CheckUp): string =>
  swarm.members.find(({ id }) => id === node)?.hostname ?? node;

/** Reports the servers that could not be checked. */
function uncheckedServers(seen: CheckUp): readonly SwarmFinding[] {
  const { servers } = seen;
  const silent = servers.filter(({ trouble }) => trouble !== null);
  const reasons = [...new Set(silent.map(({ trouble }) => trouble))];
  const unreached = reasons.map((why): SwarmFinding => {
    const those = silent.filter(({ trouble }) => trouble === why);
    const [{ ssh = '' } = {}] = those;
    const saw = `cannot check ${listed(those.map(({ node }) => nameOf(node, seen)))}, because ssh failed: ${why}`;
    const type = ON_CONTROLLER_HOST.askEngine(`ssh ${sshCommandArguments(ssh)}`);
    return {
      check: 'servers',
      level: 'warning',
      saw,
      cures: [{ to: 'make sure that this command succeeds without a prompt', type }],
    };
  });
  if (servers.length > 0) return unreached;
  const saw = "not checked (skep cannot run checks on this cluster's nodes): overlay networks and hosts";
  return [{ check: 'network', level: 'warning', saw }];
}

/** Converts the check results to the `Observed` that notices are computed from. */
function asObserved(
  { swarm, servers }: CheckUp,
  now: number,
  skippedOf: (server: CheckedServer) => readonly SkippedCheck[] | undefined = () => [],
): Observed {
  const machines = swarm.members.map((member): Machine => {
    const server = servers.find(({ node }) => node === member.id);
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
      signs: server?.signs ?? [],
      skippedChecks: (server && skippedOf(server)) ?? [],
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
