import { parseFile } from '../../../src/model/cluster-spec/parse.ts';
import { type ClusterSpec, clusterSpecSchema } from '../../../src/model/cluster-spec/schema.ts';
import { expand } from '../../../src/model/desired.ts';
import type { ProviderKind } from '../../../src/model/ids.ts';
import type { ClusterRecord } from '../../../src/model/record.ts';
import type { StatusFile } from '../../../src/model/status/status.ts';
import type { World } from '../../../src/providers/simulated/world.ts';
import { anAwsSpec } from '../aws/an-aws-spec.ts';
import { SOURCE } from '../planner/builders.ts';
import { createSimulatedController } from '../planner/simulated-controller.ts';

/** Everything durable that this version writes in the short life of one cluster. Later versions must be able to read it. */
export interface Formats {
  readonly record: ClusterRecord;
  readonly status: StatusFile;
  readonly world: World;
  /** Hash of each provider's machines, with what went into it. */
  readonly machineHash: readonly { readonly provider: string; readonly inputs: unknown; readonly hash: string }[];
  /** Swarm node labels: of an admitted manager and worker, and of a worker that is being drained. */
  readonly nodeLabels: Readonly<Record<'manager' | 'worker' | 'leaving', Readonly<Record<string, string>>>>;
}

/** Two clusters on AWS: one with only the required fields, and one with every field that machines are made from. */
const ON_AWS: readonly ClusterSpec[] = [
  anAwsSpec(),
  anAwsSpec(
    {
      keyName: 'ops',
      image: { ssm: '/aws/service/canonical/ubuntu/server/24.04/stable/current/amd64/hvm/ebs-gp3/ami-id' },
      userData: { before: '#!/bin/sh\necho before\n', after: '#!/bin/sh\necho after\n' },
      enableCloudWatchLogs: true,
      network: {
        vpcId: 'vpc-0123456789abcdef0',
        subnetIds: ['subnet-0123456789abcdef0'],
        securityGroupIds: ['sg-0123456789abcdef0'],
      },
    },
    {
      engine: { version: '28.5.2', config: { 'log-level': 'warn' } },
      workers: [
        {
          name: 'web',
          count: 1,
          machine: { instanceType: 'm6i.large', disk: { sizeGiB: 40, type: 'gp2' }, spot: true },
        },
      ],
    },
  ),
];

/** A cluster on cloud machines, with every field that they are made from. */
const ON_CLOUD = clusterSpecSchema.parse({
  apiVersion: 'skep/v1alpha1',
  kind: 'ClusterSpec',
  metadata: { name: 'one' },
  spec: {
    provider: 'cloud',
    engine: { config: { 'log-level': 'warn' } },
    managers: { count: 1 },
    workers: [{ name: 'web', count: 1 }],
    cloud: { program: 'docker', machine: { image: 'node:1', options: ['--privileged'] }, pools: { web: { size: 2 } } },
  },
});

export function documentOf(yaml: string): ClusterSpec {
  const [document] = parseFile('demo.yaml', yaml).documents;
  if (!document?.spec || document.errors.length > 0) throw new Error(JSON.stringify(document?.errors));
  return document.spec;
}

/** Lets this document live in the simulation and answers the formats that skep writes now. The seed is fixed, and so are names and times. */
export async function writeFormats(yaml: string): Promise<Formats> {
  const spec = documentOf(yaml);
  const sim = createSimulatedController(1, { withForecasts: true });
  const say = (next: ClusterSpec): void => sim.say({ kind: 'document', desired: expand(next, SOURCE) });
  say(spec);
  await sim.keep();
  // The record learns how long a node takes only when one joins a living cluster.
  const lost = sim.worlds.read(sim.cluster)?.machines.findLast((m) => m.pool === 'managers');
  if (lost) await sim.acts.removeMachine(sim.cluster, lost.id);
  await sim.keep();
  await sim.acts.deployService(sim.cluster, { name: 'hello', replicas: 4 });
  await sim.clock.step(60_000);
  await sim.pass();
  const status = sim.status();
  const world = sim.worlds.read(sim.cluster);
  if (!world?.record) throw new Error('no world');
  const labelsOf = (pool: string, leaving: boolean) => {
    const members = sim.worlds.read(sim.cluster)?.swarms[0]?.members ?? [];
    return members.find((m) => m.labels['skep.pool'] === pool && (m.labels['skep.intent'] !== undefined) === leaving)
      ?.labels;
  };
  const [manager, worker] = [labelsOf('managers', false), labelsOf('web', false)];
  say(withWorkers(spec, 1));
  let leaving = labelsOf('web', true);
  for (let passes = 0; !leaving && passes < 20; passes++) {
    await sim.pass();
    leaving = labelsOf('web', true);
  }
  if (!manager || !worker || !leaving) throw new Error('no labels');
  return structuredClone({
    record: world.record,
    status,
    world,
    machineHash: machineHashes(spec),
    nodeLabels: { manager, worker, leaving },
  });
}

/** The machine hashes of each provider: of this document, and on AWS of the documents above. */
export function machineHashes(spec: ClusterSpec): Formats['machineHash'] {
  const on = (provider: ProviderKind): ClusterSpec => ({ ...spec, spec: { ...spec.spec, provider } });
  const documents: Record<ProviderKind, readonly ClusterSpec[]> = {
    simulated: [on('simulated')],
    local: [on('local')],
    cloud: [ON_CLOUD],
    hosts: [on('hosts')],
    aws: ON_AWS,
  };
  return Object.values(documents)
    .flat()
    .map((each) => {
      const pool = expand(each, SOURCE).pools.at(-1);
      return { provider: each.spec.provider, inputs: pool?.hashInputs, hash: pool?.machineHash ?? '' };
    });
}

/** The same document with `count` workers in each pool. */
function withWorkers(spec: ClusterSpec, count: number): ClusterSpec {
  return { ...spec, spec: { ...spec.spec, workers: spec.spec.workers.map((pool) => ({ ...pool, count })) } };
}

/** Every path of a JSON value with the kinds of values found there: the format without the values. */
export function shapeOf(value: unknown): readonly string[] {
  const kinds = new Map<string, Set<string>>();
  collect(value, '', kinds);
  return [...kinds].map(([path, kind]) => `${path}: ${[...kind].sort().join(' | ')}`).sort();
}

function collect(value: unknown, path: string, kinds: Map<string, Set<string>>): void {
  const kind = value === null ? 'null' : Array.isArray(value) ? 'list' : typeof value;
  kinds.set(path, (kinds.get(path) ?? new Set()).add(kind));
  if (Array.isArray(value)) for (const entry of value) collect(entry, `${path}[]`, kinds);
  else if (value !== null && typeof value === 'object')
    for (const [key, entry] of Object.entries(value)) collect(entry, `${path}.${withoutFacts(key)}`, kinds);
}

/** Keys that are facts themselves (hashes, versions) count as one. */
const withoutFacts = (key: string): string =>
  key.replace(/^(v\d+:)[0-9a-f]+$/, '$1…').replace(/^\d+(\.\d+)+$/, '<version>');
