import type { Finding } from '../../model/finding.ts';
import type { Paths } from '../../model/paths.ts';
import { traitsOf } from '../../model/provider-traits.ts';
import type { HostPreflight } from '../../providers/host-preflight.ts';
import type { ClusterDocument } from '../../providers/provider.ts';
import type { CliContext } from '../context.ts';
import { ownerOf } from '../files/owner.ts';
import { checkAddresses } from './check-addresses.ts';
import { checkEngine } from './check-engine.ts';
import { checkEnvironment } from './check-environment.ts';
import { checkHost } from './check-host.ts';
import { checkTestNode } from './check-node.ts';
import { checkPublishedPorts } from './check-ports.ts';
import { readEnvironmentFacts } from './environment-facts.ts';
import { type LocalCluster, localClusterOf, ok } from './local-cluster.ts';

/**
 * Checks whether this host can run these clusters. If `documents` is null, checks for the demo that `npm start`
 * creates.
 */
export async function examine(
  documents: readonly ClusterDocument[] | null,
  paths: Paths,
  context: CliContext,
): Promise<readonly Finding[]> {
  const specs = documents?.map(({ spec }) => spec) ?? null;
  const hasStacks = (specs ?? []).some(({ spec: { stacks = [] } }) => stacks.length > 0);
  const place = checkEnvironment(await readEnvironmentFacts(paths, context), hasStacks);
  const wanted =
    specs === null
      ? [await demoLocalCluster()]
      : specs.filter((spec) => traitsOf(spec).needsOwnEngine).map((spec) => localClusterOf(spec));
  const hosts = await examineByProvider(documents ?? [], paths, context);
  if (wanted.length === 0 && hosts.length > 0) return [...hosts, ...place];
  if (wanted.length === 0) return [ok('engine', 'no cluster here needs a Docker engine'), ...place];
  const exam = await context.hostExam(paths);
  try {
    return [...(await examineHost(exam, wanted, specs !== null, context.signal)), ...hosts, ...place];
  } finally {
    exam.close();
  }
}

/** Runs the providers' own checks, which cover existing servers and cloud provider plugins. */
async function examineByProvider(
  documents: readonly ClusterDocument[],
  paths: Paths,
  context: CliContext,
): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  for (const document of documents.filter(({ spec }) => traitsOf(spec).isExamined)) {
    const { spec } = document;
    const provider = await context.provider(spec.spec.provider, await ownerOf(null, paths, context), paths);
    try {
      const exams = (await provider.examine?.(document, context.signal)) ?? [];
      const cluster = spec.metadata.name;
      findings.push(
        ...exams.map(
          ({ machine, level, saw, cure }) =>
            ({ check: 'host', level, cluster, saw: `${machine}: ${saw}`, cure }) as const,
        ),
      );
    } finally {
      await provider.close();
    }
  }
  return findings;
}

/** Checks Docker and its host. Starts one test node for each distinct node configuration. */
async function examineHost(
  exam: HostPreflight,
  wanted: readonly LocalCluster[],
  isDeclared: boolean,
  signal: AbortSignal,
): Promise<Finding[]> {
  const answer = await exam.engine(signal);
  const findings = [...checkEngine(answer, wanted)];
  const isSpokenWith = !findings.some(({ check, level }) => check === 'api' && level === 'trouble');
  if (!answer.answers || !isSpokenWith) return findings;
  const { facts } = answer;
  // Start no test node on an engine that is in a swarm, unless the user asked about specific clusters.
  const isSpared = !isDeclared && facts.swarm !== null;
  for (const one of isSpared ? [] : distinctNodeConfigs(wanted)) {
    findings.push(checkTestNode(await exam.tryNode(one.local, false, signal), one));
  }
  return [
    ...findings,
    ...checkHost(facts, wanted),
    ...checkAddresses(facts, wanted),
    ...checkPublishedPorts(facts, wanted),
  ];
}

function distinctNodeConfigs(wanted: readonly LocalCluster[]): readonly LocalCluster[] {
  const wayOf = ({ local: { image, privileged, capAdd, securityOpt, cgroup, binds } }: LocalCluster): string =>
    JSON.stringify([image, privileged, capAdd, securityOpt, cgroup, binds]);
  return [...new Map(wanted.map((one) => [wayOf(one), one])).values()];
}

/** The demo cluster that `npm start` declares if there are no specs. */
export async function demoLocalCluster(): Promise<LocalCluster> {
  const { clusterSpecSchema } = await import('../../model/cluster-spec/schema.ts');
  const plainest = {
    apiVersion: 'skep/v1alpha1',
    kind: 'ClusterSpec',
    metadata: { name: 'demo' },
    spec: { provider: 'local', managers: { count: 1 }, workers: [{ name: 'web', count: 2 }] },
  };
  return localClusterOf(clusterSpecSchema.parse(plainest), null);
}
