import { adoptedRecord, labellingSteps, withLabels } from '../../../src/controller/plan/lifecycle/adoption.ts';
import { planCluster } from '../../../src/controller/plan/plan-cluster.ts';
import { makeStatus } from '../../../src/controller/status/status.ts';
import type { ClusterSpec } from '../../../src/model/cluster-spec/schema.ts';
import { expand } from '../../../src/model/desired.ts';
import { classifyHosts } from '../../../src/model/hosts/host-ownership.ts';
import { viewHosts } from '../../../src/model/hosts/host-view.ts';
import { SPEC_INVENTORY_MESSAGES } from '../../../src/model/hosts/inventory.ts';
import type { Claim, ObservedHost } from '../../../src/model/hosts/observed-host.ts';
import type { SshMachine } from '../../../src/model/hosts/ssh-machines.ts';
import type { ClusterName, MachineId, SwarmId } from '../../../src/model/ids.ts';
import type { EngineView, Observed } from '../../../src/model/observed.ts';
import { describeStep } from '../../../src/model/step.ts';
import type { Member, SwarmView } from '../../../src/model/swarm/swarm-view.ts';
import { SOURCE, START } from '../planner/builders.ts';
import { aHostsSpec, hostsSeen } from './hosts-world.ts';

const FACTS = {
  ...{ owner: 'me', term: 1, writer: '0.4', listedAt: START },
  ...{ deletionsLastHour: 0, maxDeletions: 1, unreachableSince: null },
};
const SWARM = 'swarm1' as SwarmId;
/** What an engine says that is in no swarm. */
export const IN_NONE: EngineView = {
  version: '28.5.2',
  swarm: 'inactive',
  nodeId: null,
  isManager: false,
  error: null,
};

/** How a host differs from a member that answers. */
interface HostOver
  extends Partial<Pick<ObservedHost, 'engine' | 'detail' | 'swarm' | 'hostname' | 'managers' | 'containers'>> {
  readonly claim?: Claim;
  readonly benchedAt?: number;
  /** Its entry was removed from the spec. */
  readonly isRemoved?: true;
  readonly volumes?: readonly string[];
}

interface Story {
  readonly spec?: ClusterSpec;
  readonly hosts?: Readonly<Record<string, HostOver>>;
  /** How the swarm lists a member differently from ready. Null: it does not list the member. */
  readonly members?: Readonly<Record<string, Partial<Member> | null>>;
  /** No manager answered in time when the hosts were looked at. A moment later, one lists the members. */
  readonly isSlow?: true;
  /** skep does not keep this swarm, and has no record of it. */
  readonly isPreexisting?: true;
  /** Machines that already looked bad two minutes ago. */
  readonly bad?: readonly string[];
}

const JOINED = ['m1', 'm2', 'm3', 'w1', 'w2'];

/** What skep sees of a swarm that it keeps, with m1 to m3, w1 and w2, as the hosts and managers describe it. */
export function worldOf({ spec = aHostsSpec(), hosts = {}, members = {}, bad = [], isPreexisting, isSlow }: Story) {
  const desired = expand(spec, SOURCE);
  const seen = hostsSeen(spec, JOINED);
  const swarm = (seen.swarm.ok && seen.swarm.value) as SwarmView;
  const record = {
    ...adoptedRecord(desired, swarm, FACTS, START),
    health: bad.map((machine) => ({
      kind: 'bad' as const,
      machine: machine as MachineId,
      pool: machine.startsWith('m') ? 'managers' : 'web',
      at: START - 600_000,
    })),
  };
  const labelled = withLabels(seen, labellingSteps(desired, seen));
  const all = ((labelled.swarm.ok && labelled.swarm.value) as SwarmView).members;
  const listed = all.flatMap((m): Member[] => {
    const over = members[m.hostname];
    return over === null ? [] : [{ ...m, address: addressOf(m.hostname), ...over }];
  });
  const entries = spec.spec.hosts?.machines ?? [];
  const removed = Object.keys(hosts).filter((name) => hosts[name]?.isRemoved);
  const lines = [...entries, ...entries.slice(0, 1).flatMap((line) => removed.map((name) => ({ ...line, name })))];
  const visited = lines.map((line): ObservedHost => {
    const { benchedAt, isRemoved, claim: _, volumes: __, ...over } = hosts[line.name] ?? {};
    const isIn = JOINED.includes(line.name);
    const place: SshMachine = { line, ssh: spec.spec.hosts?.ssh as SshMachine['ssh'], isDeclared: !isRemoved };
    const isManager = line.name.startsWith('m');
    const nodeId = `node-${line.name}` as EngineView['nodeId'];
    return {
      sshMachine: { ...place, ...(benchedAt !== undefined && { benchedAt }), ...(isIn && nodeId && { node: nodeId }) },
      id: line.name as MachineId,
      engine: isIn ? ({ ...IN_NONE, swarm: 'active', nodeId, isManager } as EngineView) : IN_NONE,
      detail: null,
      swarm: isIn && isManager ? SWARM : null,
      hostname: line.name,
      managers: isIn ? ['node-m1', 'node-m2', 'node-m3'] : [],
      ...over,
    };
  });
  const claims = new Map(visited.map(({ id }) => [id, hosts[id]?.claim ?? null]));
  const view = {
    hosts: visited,
    members: isSlow ? null : listed,
    claims,
    swarm: isPreexisting ? null : SWARM,
    owner: 'me',
    cluster: 'demo' as ClusterName,
    spec,
    messages: SPEC_INVENTORY_MESSAGES,
  };
  const whose = classifyHosts(view);
  const dataOn = (id: string) => (hosts[id]?.volumes ?? []).map((name) => ({ kind: 'volume', name }) as const);
  const observed: Observed = {
    ...seen,
    record: { ok: true, value: isPreexisting ? null : record },
    infrastructure: {
      ok: true,
      value: viewHosts(view, whose, new Map(whose.owned.map(({ host }) => [host.id, { localData: dataOn(host.id) }]))),
    },
    swarm: { ok: true, value: isPreexisting ? null : { ...swarm, members: listed } },
  };
  return { declared: { kind: 'document', desired } as const, observed, record, desired };
}

/**
 * What skep does now, and what its status says. Everything between the engines' answers and the sentences is real,
 * except the connections.
 */
export function toldOf(story: Story) {
  const { declared, observed, record, desired } = worldOf(story);
  const plan = planCluster(declared, observed, FACTS);
  const controller = { owner: 'me', id: 'c', term: 1 };
  const { status } = makeStatus({
    ...{
      declared,
      observed,
      plan,
      record,
      failed: [],
      before: null,
      desired,
      forecast: null,
      nextReconcileAt: null,
      controller,
    },
  });
  return {
    steps: plan.batch.filter(({ kind }) => kind !== 'write-record').map(describeStep),
    says: `${status.phase}: ${status.because}`,
    /** What the status says of each node. */
    of: Object.fromEntries(status.nodes.map(({ name, message }) => [name, message])),
    holds: plan.holds.map(({ why, release }) => `${why} -> ${release}`),
    others: status.strangers.map(({ what, why }) => `${what}: ${why}`),
    notices: (status.notices ?? []).map(({ what, cure }) => `${what} -> ${cure}`),
  };
}

const addressOf = (name: string): string => `10.0.0.${10 + [...JOINED, 's1', 's2'].indexOf(name)}`;
