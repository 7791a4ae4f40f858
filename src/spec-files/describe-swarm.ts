import { stringify } from 'yaml';
import { describeDuration } from '../model/cluster-spec/duration.ts';
import { ON_SERVER } from '../model/commands.ts';
import type { Survey } from '../model/hosts/survey.ts';
import { MANAGERS } from '../model/ids.ts';
import { DEFAULT_SWARM_OPTIONS, type Member } from '../model/swarm/swarm-view.ts';

type Labels = Readonly<Record<string, string>>;

/**
 * Docker's defaults for a swarm initialized without options. Docker does not always report them (swarmkit,
 * manager/allocator; moby, daemon/cluster).
 */
const DOCKER_INIT_DEFAULTS = { addressPools: ['10.0.0.0/8'], subnetSize: 24, dataPathPort: 4789 };
const MANAGER_COUNTS = [1, 3, 5, 7];

interface Pool {
  readonly name: string;
  readonly nodeLabels: Labels;
  readonly members: readonly Member[];
}

/**
 * The reasons why no cluster spec can describe the swarm as it is, each with a remediation. Empty if the swarm can be
 * adopted.
 */
export function adoptionBlockersOf({ swarm }: Survey): readonly string[] {
  const managers = swarm.members.filter(({ role }) => role === 'manager');
  const follower = managers.find(({ manager }) => !manager?.leader);
  const worker = swarm.members.find(({ role }) => role === 'worker');
  const changes = [
    ...(follower ? [ON_SERVER.demote(follower.hostname)] : []),
    ...(worker ? [ON_SERVER.promote(worker.hostname)] : []),
  ];
  return [
    ...(MANAGER_COUNTS.includes(managers.length)
      ? []
      : [
          `the swarm has ${managers.length} managers, but skep supports 1, 3, 5 or 7: on a manager, run ${changes.join(', or ')}`,
        ]),
    ...duplicateHostnames(swarm.members),
  ];
}

/** Reports duplicate hostnames. A server that left a swarm and rejoined it is listed twice. */
function duplicateHostnames(members: readonly Member[]): readonly string[] {
  return [...new Set(members.map(({ hostname }) => hostname))].flatMap((name) => {
    const duplicates = members.filter(({ hostname }) => hostname === name);
    if (duplicates.length === 1) return [];
    const downIds = duplicates.filter(({ state }) => state === 'down').map(({ id }) => id);
    const remediation =
      downIds.length > 0
        ? `on a manager, remove those that no longer exist: ${ON_SERVER.removeNode(downIds.join(' '))}`
        : `on one of them, run ${ON_SERVER.rename(`${name}-2`)}`;
    return [`${duplicates.length} nodes are called ${name}, but skep requires unique hostnames: ${remediation}`];
  });
}

/** Generates the YAML of a cluster spec that describes the swarm as it is. */
export function describeSwarm(name: string, survey: Survey): string {
  const { swarm, hosts, ssh } = survey;
  const members = [...swarm.members].sort((a, b) => (a.hostname < b.hostname ? -1 : 1));
  const managers = members.filter(({ role }) => role === 'manager');
  const pools = poolsOf(members.filter(({ role }) => role === 'worker'));
  const isDrained = pools.length > 0 && managers.every(({ availability }) => availability === 'drain');
  const poolOf = new Map(pools.flatMap((pool) => pool.members.map(({ id }) => [id, pool.name])));
  const machines = [...managers, ...pools.flatMap((pool) => pool.members)].map((member) => {
    const host = hosts.find(({ node }) => node === member.id);
    return {
      name: member.hostname,
      ssh: host?.ssh ?? member.address ?? member.hostname,
      pool: poolOf.get(member.id) ?? MANAGERS,
      ...(host?.newKey && { hostKey: host.newKey }),
    };
  });
  const managerLabels = commonLabels(managers);
  const sshSettings = Object.fromEntries(Object.entries(ssh).filter(([, value]) => value !== null));
  const lines = [
    'apiVersion: skep/v1alpha1',
    'kind: ClusterSpec',
    'metadata:',
    `  name: ${toFlowYaml(name)}`,
    'spec:',
    '  provider: hosts',
    '  deletionPolicy: Retain # removing this spec leaves the swarm running',
    `  swarm: ${toFlowYaml(swarmOptions(survey))}`,
    '  managers:',
    `    count: ${managers.length}`,
    ...(isDrained ? ['    availability: Drain # no tasks on managers'] : []),
    ...(isEmpty(managerLabels) ? [] : [`    nodeLabels: ${toFlowYaml(managerLabels)}`]),
    ...(pools.length > 0 ? ['  workers:'] : []),
    ...pools.map(({ name: pool, nodeLabels, members: poolMembers }) => {
      return `    - ${toFlowYaml({ name: pool, count: poolMembers.length, ...(isEmpty(nodeLabels) ? {} : { nodeLabels }) })}`;
    }),
    '  health:',
    '    replace: false # only report unhealthy nodes. true: replace them with other hosts',
    '  hosts:',
    ...(isEmpty(sshSettings) ? [] : [`    ssh: ${toFlowYaml(sshSettings)}`]),
    '    machines:',
    ...machines.map((machine) => `      - ${toFlowYaml(machine)}`),
  ];
  return `${lines.join('\n')}\n`;
}

const isEmpty = (value: object): boolean => Object.keys(value).length === 0;

const toFlowYaml = (value: unknown): string =>
  stringify(value, { collectionStyle: 'flow', flowCollectionPadding: false, lineWidth: 0 }).trim();

/** The swarm's init options, plus any other options that differ from Docker's defaults. */
function swarmOptions({ swarm: { init, options } }: Survey): object {
  const { taskHistoryLimit, dispatcherHeartbeatMs, certExpiryMs } = options;
  return {
    addressPools: init.addressPools.length > 0 ? init.addressPools : DOCKER_INIT_DEFAULTS.addressPools,
    subnetSize: init.subnetSize || DOCKER_INIT_DEFAULTS.subnetSize,
    ...(![0, DOCKER_INIT_DEFAULTS.dataPathPort].includes(init.dataPathPort) && { dataPathPort: init.dataPathPort }),
    ...(taskHistoryLimit !== DEFAULT_SWARM_OPTIONS.taskHistoryLimit && { taskHistoryLimit }),
    ...(dispatcherHeartbeatMs !== DEFAULT_SWARM_OPTIONS.dispatcherHeartbeatMs && {
      dispatcherHeartbeat: describeDuration(dispatcherHeartbeatMs),
    }),
    ...(certExpiryMs !== DEFAULT_SWARM_OPTIONS.certExpiryMs && { certExpiry: describeDuration(certExpiryMs) }),
  };
}

/** The labels that have the same value on all these members, excluding skep's own. */
function commonLabels(members: readonly Member[]): Labels {
  const [first, ...rest] = members;
  const entries = Object.entries(first?.labels ?? {}).filter(
    ([key, value]) => key !== '' && !key.startsWith('skep.') && rest.every(({ labels }) => labels[key] === value),
  );
  return Object.fromEntries(entries);
}

/**
 * A label with a different value on each of up to this many workers gives each its own pool. On more workers, the label
 * is treated as a per-node identifier (`slot=12`).
 */
const MAX_SINGLE_NODE_POOLS = 4;

/**
 * Groups workers with the same labels into pools. Per-node identifier labels are ignored: they stay on the node,
 * unmanaged.
 */
function poolsOf(workers: readonly Member[]): readonly Pool[] {
  const values = new Map<string, string[]>();
  for (const { labels } of workers)
    for (const [key, value] of Object.entries(labels)) values.set(key, [...(values.get(key) ?? []), value]);
  const isPerNodeLabel = (key: string): boolean => {
    const labelValues = values.get(key) ?? [];
    return labelValues.length > MAX_SINGLE_NODE_POOLS && new Set(labelValues).size === labelValues.length;
  };
  const groups = new Map<string, Member[]>();
  for (const worker of workers) {
    const groupingLabels = Object.entries(worker.labels).filter(
      ([key]) => !key.startsWith('skep.') && !isPerNodeLabel(key),
    );
    const group = JSON.stringify(groupingLabels.sort());
    groups.set(group, [...(groups.get(group) ?? []), worker]);
  }
  const usedNames = new Set<string>([MANAGERS]);
  return [...groups.values()].map((members) => {
    const nodeLabels =
      members.length > 1 ? commonLabels(members) : poolLabelsOf(members[0]?.labels ?? {}, isPerNodeLabel);
    const name = poolName(nodeLabels, usedNames);
    usedNames.add(name);
    return { name, nodeLabels, members };
  });
}

const poolLabelsOf = (labels: Labels, isPerNodeLabel: (key: string) => boolean): Labels =>
  Object.fromEntries(
    Object.entries(labels).filter(([key]) => key !== '' && !key.startsWith('skep.') && !isPerNodeLabel(key)),
  );

/**
 * Derives a pool name from its label values, e.g. `web` for `tier=web`. A flag label (empty, true, yes or 1)
 * contributes its key instead.
 */
function poolName(labels: Labels, usedNames: ReadonlySet<string>): string {
  const namePartOf = ([key, value]: readonly [string, string]): string =>
    /^(true|yes|1)?$/i.test(value) ? (key.split(/[./]/).at(-1) ?? '') : value;
  const words = Object.entries(labels).flatMap(
    (label) =>
      namePartOf(label)
        .toLowerCase()
        .match(/[a-z0-9]+/g) ?? [],
  );
  const candidate = words.join('-');
  const base = /^[a-z]([a-z0-9-]{0,16}[a-z0-9])?$/.test(candidate) ? candidate : 'workers';
  const names = [base, ...Array.from({ length: usedNames.size }, (_, i) => `${base}-${i + 2}`)];
  return names.find((name) => !usedNames.has(name)) ?? base;
}
