// A cluster of 7 managers and 1,000 workers as a planner sees it, healthy, half of its machines outdated.
import { createHash } from 'node:crypto';
import { firstRecord } from '../dist/controller/plan/record.js';
import { parseFile } from '../dist/model/cluster-spec/parse.js';
import { expand } from '../dist/model/desired.js';
import { PLAIN_SERVICE } from '../dist/model/swarm/swarm-view.js';

const NOW = 1_700_000_000_000;
const WORKERS = 1_000;
const SERVICES = 50;
const TASKS = 5_000;

export const FACTS = { owner: 'bench', term: 1, writer: '0.2', listedAt: NOW, deletionsLastHour: 0, maxDeletions: 1 };

const text = (log, count) => `apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata: {name: large}
spec:
  provider: simulated
  engine: {config: {log-opts: {max-size: ${log}}}}
  managers: {count: 7}
  workers: [{name: web, count: ${count}, nodeLabels: {tier: web}}]
  rollout: {maxSurge: 2}
`;

const desiredOf = (log, count = WORKERS) => {
  const [document] = parseFile('large.yaml', Buffer.from(text(log, count))).documents;
  if (!document?.spec) throw new Error(JSON.stringify(document?.errors));
  return expand(document.spec, { path: 'large.yaml', line: 1, commit: null });
};

/** Ids in no order, as Docker makes them. */
const idOf = (what) =>
  BigInt(`0x${createHash('sha256').update(what).digest('hex')}`)
    .toString(36)
    .slice(0, 25);

export function largeCluster() {
  const [old, desired] = [desiredOf('20m'), desiredOf('50m')];
  const nodes = [...pool('managers', 7), ...pool('web', WORKERS)].map((node, i) => nodeOf(node, i, old, desired));
  const swarm = swarmOf(nodes, desired);
  const record = recordOf(old, desired, swarm.id);
  const shared = { state: 'ready', differences: [], forwardTo: [], leftovers: 1, images: {} };
  const observed = {
    cluster: 'large',
    now: NOW,
    record: ok(record),
    infrastructure: ok({ machines: nodes.map(({ machine }) => machine), shared, unmanaged: [] }),
    swarm: ok(swarm),
    host: null,
  };
  return { declared: { kind: 'document', desired }, observed, desired, record };
}

/** The same cluster at rest, with a range for its workers. So many tasks find no room, or fewer nodes may be enough. */
export function scaledCluster(waiting) {
  const desired = desiredOf('50m', `{min: 10, max: ${WORKERS}}`);
  const { observed, record } = largeCluster();
  const { machines, ...infrastructure } = observed.infrastructure.value;
  const [{ machineHash }, web] = desired.pools;
  const { services, tasks, ...swarm } = observed.swarm.value;
  const nodes = waiting > 0 ? WORKERS / 2 : WORKERS;
  const kept = machines.filter(({ pool }, i) => pool === 'managers' || i < nodes + 7);
  const hosts = new Set(kept.map(({ id }) => id));
  const members = swarm.members.filter(({ hostname }) => hosts.has(hostname));
  const known = new Set(members.map(({ id }) => id));
  const large = {
    ...services[0],
    id: 'large',
    name: 'large',
    reservations: { nanoCpus: 0, memoryBytes: 7.8 * 2 ** 30 },
  };
  const lost = Array.from({ length: waiting }, (_, i) => ({
    ...{ id: `large${i}`, serviceId: 'large', nodeId: null, desired: 'running', state: 'pending', restarts: 0 },
    detail: 'no suitable node',
  }));
  const sizes = { web: { count: nodes, most: nodes, since: NOW - 1e9 } };
  return {
    declared: { kind: 'document', desired },
    observed: {
      ...observed,
      record: ok({ ...record, ...{ spec: desired.spec, specHash: desired.specHash, rollout: null, sizes } }),
      infrastructure: ok({
        ...infrastructure,
        machines: kept.map((m) => ({ ...m, hash: m.pool === 'web' ? web.machineHash : machineHash })),
      }),
      swarm: ok({
        ...swarm,
        members,
        services: [...services, large],
        tasks: [...tasks.filter(({ nodeId }) => known.has(nodeId)), ...lost],
      }),
    },
  };
}

const ok = (value) => ({ ok: true, value });
const pool = (name, count) => Array.from({ length: count }, (_, n) => ({ name, n }));

function nodeOf({ name, n }, i, old, desired) {
  const id = `large-${name}-${String(n).padStart(4, '0')}`;
  const manager = name === 'managers';
  const node = idOf(id);
  const zone = 'abc'[i % 3];
  // All managers are up to date: a rollout comes to the workers only after them.
  const hash = (manager || i % 2 === 0 ? desired : old).pools.find((one) => one.name === name).machineHash;
  const engine = {
    version: '28.5.2',
    swarm: 'active',
    nodeId: node,
    isManager: manager,
    error: null,
    missingImages: [],
  };
  const machine = {
    id,
    pool: name,
    zone,
    address: `10.0.0.${i}`,
    hash,
    state: 'running',
    neverStarted: false,
    createdAt: NOW - 1e9 + i,
    engine,
    detail: null,
  };
  const labels = {
    'skep.pool': name,
    'skep.zone': zone,
    'skep.lifecycle': 'on-demand',
    ...(manager ? {} : { tier: 'web' }),
  };
  const member = {
    id: node,
    version: i,
    hostname: id,
    address: machine.address,
    role: manager ? 'manager' : 'worker',
    availability: 'active',
    state: 'ready',
    manager: manager ? { leader: n === 0, reachability: 'reachable' } : null,
    labels,
    engineVersion: '28.5.2',
    resources: { nanoCpus: 4e9, memoryBytes: 8 * 2 ** 30 },
    engineLabels: {},
    platform: { os: 'linux', arch: 'x86_64' },
  };
  return { machine, member };
}

function swarmOf(nodes, desired) {
  const workers = nodes.filter(({ machine }) => machine.pool === 'web');
  const services = Array.from({ length: SERVICES }, (_, s) => ({
    ...PLAIN_SERVICE,
    id: idOf(`service ${s}`),
    version: s,
    name: `service-${s}`,
    replicas: TASKS / SERVICES,
    constraints: ['node.labels.tier==web'],
    reservations: { nanoCpus: 100_000_000, memoryBytes: 64 * 2 ** 20 },
  }));
  const tasks = Array.from({ length: TASKS }, (_, t) => ({
    id: idOf(`task ${t}`),
    serviceId: services[t % SERVICES].id,
    nodeId: workers[t % WORKERS].member.id,
    desired: 'running',
    state: 'running',
    detail: null,
    restarts: 0,
  }));
  return {
    id: 'swarm',
    version: 1,
    through: nodes[0].machine.id,
    members: nodes.map(({ member }) => member),
    services,
    tasks,
    rootRotationInProgress: false,
    init: desired.swarm,
    options: desired.swarmOptions,
  };
}

/** The record of an accepted cluster that was first Ready long ago, with a rollout under way whose last node has settled. */
function recordOf(old, desired, swarmId) {
  const first = firstRecord(desired, FACTS);
  return {
    ...first,
    revision: 9,
    swarmId,
    firstReadyAt: NOW - 1e9,
    hashInputs: { ...firstRecord(old, FACTS).hashInputs, ...first.hashInputs },
    applied: { ...first.applied, specHash: desired.specHash },
    rollout: { startedAt: NOW - 600_000, state: 'well', since: NOW - 300_000, weak: [] },
  };
}
