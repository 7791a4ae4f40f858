import type { Duplex } from 'node:stream';
import type { Clock } from '../../base/clock.ts';
import { fail, ok, type Result } from '../../base/result.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import { detailOf, type Problem } from '../../model/problem.ts';
import type { Member, SwarmView } from '../../model/swarm/swarm-view.ts';
import type { Provider } from '../provider.ts';
import type { Records } from '../records.ts';
import type { PortRef, SwarmRef } from '../refs.ts';
import type { SshTarget } from '../remote/ssh/ssh-args.ts';
import type { Tunnels } from '../remote/ssh/tunnels.ts';
import { unlessAborted } from '../remote/ssh/unless-aborted.ts';
import { type SshAccess, type SshLogin, tunnelAdvice } from './ssh-access.ts';

export interface DialOptions {
  readonly access: Pick<SshAccess, 'loginOf'>;
  readonly records: Pick<Records, 'read'>;
  /** The swarm as its managers last reported it. */
  readonly lastView: (ref: SwarmRef, signal: AbortSignal) => Promise<Result<SwarmView, Problem>>;
  readonly tunnels: Tunnels;
}

/**
 * Connects over SSH to the engine of the first manager that accepts, trying the leader first. Each call rereads the
 * managers from the swarm's last report. Works without a running controller.
 */
export async function dialManager(
  options: DialOptions,
  cluster: ClusterName,
  signal: AbortSignal,
): Promise<Result<Duplex, Problem>> {
  const what = `a manager of ${cluster}`;
  const targets = await loadSshTargets(options, cluster, signal);
  if (!targets.ok) return targets;
  const { members, sshTargetOf, advice } = targets.value;
  const { tunnels } = options;
  const errors: string[] = [];
  for (const manager of managersIn(members)) {
    const target = sshTargetOf(manager);
    const opened = await tryEngineCall(what, signal, () => tunnels.connect(target, signal, { verifyEnd: true }));
    if (opened.ok) return opened;
    errors.push(`${manager.id}: ${detailOf(opened.problem)}`);
  }
  return fail({
    kind: 'unreachable',
    what,
    detail: errors.length > 0 ? `${errors.join('; ')}${advice}` : 'no manager is known',
  });
}

/** Reading the addresses and the login takes three requests to the table, and each route is checked every 10 seconds. */
const REUSE_TARGETS_MS = 60_000;

type SshTargets = Awaited<ReturnType<typeof loadSshTargets>>;

/**
 * Connects over SSH to the engine of a node in the swarm's last report or, if `port` is given, forwards a connection
 * through that node. Polled ports share one reading of that report, until it is a minute old or a login fails.
 */
export function createNodeDialer(options: DialOptions, clock: Clock): Provider['reach'] {
  const recent = new Map<ClusterName, { readonly at: number; readonly targets: Promise<SshTargets | null> }>();
  return async (cluster, machine, port, signal) => {
    const dial = (targets: SshTargets) => dialNode(options, targets, machine, port, signal);
    const shared = port?.isPolled && recent.get(cluster);
    if (shared && clock.monotonic() - shared.at < REUSE_TARGETS_MS) {
      const targets = await unlessAborted(shared.targets, signal);
      const opened = targets && (await dial(targets));
      if (opened?.ok) return opened;
    }
    const targets = loadSshTargets(options, cluster, signal);
    // Null if this caller gives up, which must not fail the others.
    if (port?.isPolled) recent.set(cluster, { at: clock.monotonic(), targets: targets.catch(() => null) });
    return dial(await targets);
  };
}

async function dialNode(
  { tunnels }: DialOptions,
  targets: SshTargets,
  machine: MachineId,
  port: PortRef | null,
  signal: AbortSignal,
): Promise<Result<Duplex, Problem>> {
  if (!targets.ok) return targets;
  const { members, sshTargetOf, advice } = targets.value;
  const node = instancesIn(members).find(({ id }) => id === machine);
  if (!node)
    return fail({ kind: 'unreachable', what: machine, detail: 'the node was not in the last observed swarm state' });
  const opened = await tryEngineCall(machine, signal, () =>
    port === null
      ? tunnels.connect(sshTargetOf(node), signal, { verifyEnd: true })
      : tunnels.connectTo(sshTargetOf(node), port, signal),
  );
  if (opened.ok || advice === '') return opened;
  return fail({ kind: 'unreachable', what: machine, detail: `${detailOf(opened.problem)}${advice}` });
}

async function loadSshTargets({ records, lastView, access }: DialOptions, cluster: ClusterName, signal: AbortSignal) {
  const record = await records.read(cluster, signal);
  if (!record.ok) return record;
  const spec = record.value?.spec;
  if (!spec?.spec.aws) return fail({ kind: 'gone', what: `the cluster record of ${cluster}` } as const);
  const view = await lastView({ cluster, spec }, signal);
  if (!view.ok) return view;
  const login = await access.loginOf({ spec, path: record.value?.source.path ?? '' }, signal);
  if (!login.ok) return login;
  return ok({
    members: view.value.members,
    sshTargetOf: (node: Instance) => sshTargetForInstance(login.value, node),
    advice: tunnelAdvice(login.value),
  });
}

interface Instance {
  /** EC2 instance ID. */
  readonly id: string;
  /** Private IPv4 address. */
  readonly address: string;
}

/** Private addresses are reused, so SSH identifies the host by instance ID. */
export const sshTargetForInstance = (
  { user, identityFile, proxyCommand, isOnlyIdentity }: SshLogin,
  { id, address }: Instance,
): SshTarget => ({
  ssh: address,
  hostKey: null,
  alias: id,
  mayUseClient: true,
  ...(proxyCommand !== null && { proxyCommand }),
  ...(isOnlyIdentity && { isOnlyIdentity }),
  options: { user, identityFile, config: null, jump: null },
});

const INSTANCE = /^i-[0-9a-f]{8,17}$/;
const IPV4 = /^\d{1,3}(\.\d{1,3}){3}$/;

/** The reachable managers, leader first. */
export function managersIn(members: readonly Member[]): readonly Instance[] {
  const managers = members.filter(({ manager }) => manager?.reachability === 'reachable');
  const leader = managers.filter(({ manager }) => manager?.leader);
  return instancesIn([...leader, ...managers.filter((member) => !leader.includes(member))]);
}

/**
 * Nodes report their own names and addresses. Null without a valid instance ID and IPv4 address, because
 * ssh could parse them as options.
 */
export const instanceOf = (id: string, address: string | null): Instance | null =>
  address !== null && INSTANCE.test(id) && IPV4.test(address) ? { id, address } : null;

const instancesIn = (members: readonly Member[]): readonly Instance[] =>
  members.flatMap(({ hostname, address }) => instanceOf(hostname, address) ?? []);
