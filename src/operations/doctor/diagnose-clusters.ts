import { ownerOf } from '../../controller/store/owner.ts';
import type { DoctorFinding } from '../../model/finding.ts';
import type { Paths } from '../../model/paths.ts';
import { traitsOf } from '../../model/provider-traits.ts';
import type { HostPreflight } from '../../providers/host-preflight.ts';
import type { ClusterDocument } from '../../providers/refs.ts';
import { checkAddresses } from './check-addresses.ts';
import { checkEngine } from './check-engine.ts';
import { checkEnvironment } from './check-environment.ts';
import { checkHost } from './check-host.ts';
import { checkTestNode } from './check-node.ts';
import { checkPublishedPorts } from './check-ports.ts';
import type { DoctorDeps } from './deps.ts';
import { readEnvironmentFacts } from './environment-facts.ts';
import { type LocalCluster, localClusterOf, ok } from './local-cluster.ts';

/**
 * Checks whether this host can run these clusters. If `documents` is null, checks for the demo that `npm start`
 * creates.
 */
export async function diagnoseClusters(
  documents: readonly ClusterDocument[] | null,
  paths: Paths,
  context: DoctorDeps,
): Promise<readonly DoctorFinding[]> {
  const specs = documents?.map(({ spec }) => spec) ?? null;
  const hasStacks = (specs ?? []).some(({ spec: { stacks = [] } }) => stacks.length > 0);
  const environmentFindings = checkEnvironment(await readEnvironmentFacts(paths, context), hasStacks);
  const clusters =
    specs === null
      ? [await demoLocalCluster()]
      : specs.filter((spec) => traitsOf(spec).usesLocalEngine).map((spec) => localClusterOf(spec));
  const providerFindings = await runProviderChecks(documents ?? [], paths, context);
  if (clusters.length === 0 && providerFindings.length > 0) return [...providerFindings, ...environmentFindings];
  if (clusters.length === 0) return [ok('engine', 'no cluster here needs a Docker engine'), ...environmentFindings];
  const preflight = await context.hostPreflight(paths);
  try {
    return [
      ...(await diagnoseHost(preflight, clusters, specs !== null, context.signal)),
      ...providerFindings,
      ...environmentFindings,
    ];
  } finally {
    preflight.close();
  }
}

/** Runs the providers' own checks, which cover existing servers and cloud provider plugins. */
async function runProviderChecks(
  documents: readonly ClusterDocument[],
  paths: Paths,
  context: DoctorDeps,
): Promise<readonly DoctorFinding[]> {
  const findings: DoctorFinding[] = [];
  for (const document of documents.filter(({ spec }) => traitsOf(spec).hasPreflightChecks)) {
    const { spec } = document;
    const provider = await context.provider(spec.spec.provider, await ownerOf(null, paths, context), paths);
    try {
      const results = (await provider.preflightMachines?.(document, context.signal)) ?? [];
      const cluster = spec.metadata.name;
      findings.push(
        ...results.map(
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
async function diagnoseHost(
  preflight: HostPreflight,
  clusters: readonly LocalCluster[],
  isDeclared: boolean,
  signal: AbortSignal,
): Promise<DoctorFinding[]> {
  const probe = await preflight.engine(signal);
  const findings = [...checkEngine(probe, clusters)];
  const isApiCompatible = !findings.some(({ check, level }) => check === 'api' && level === 'trouble');
  if (!probe.answers || !isApiCompatible) return findings;
  const { facts } = probe;
  // Start no test node on an engine that is in a swarm, unless the user asked about specific clusters.
  const skipNodeTest = !isDeclared && facts.swarm !== null;
  for (const cluster of skipNodeTest ? [] : distinctNodeConfigs(clusters)) {
    findings.push(checkTestNode(await preflight.tryNode(cluster.local, false, signal), cluster));
  }
  return [
    ...findings,
    ...checkHost(facts, clusters),
    ...checkAddresses(facts, clusters),
    ...checkPublishedPorts(facts, clusters),
  ];
}

function distinctNodeConfigs(clusters: readonly LocalCluster[]): readonly LocalCluster[] {
  const configKeyOf = ({ local: { image, privileged, capAdd, securityOpt, cgroup, binds } }: LocalCluster): string =>
    JSON.stringify([image, privileged, capAdd, securityOpt, cgroup, binds]);
  return [...new Map(clusters.map((cluster) => [configKeyOf(cluster), cluster])).values()];
}

/** The demo cluster that `npm start` declares if there are no specs. */
export async function demoLocalCluster(): Promise<LocalCluster> {
  const { clusterSpecSchema } = await import('../../model/cluster-spec/schema.ts');
  const minimalSpec = {
    apiVersion: 'skep/v1alpha1',
    kind: 'ClusterSpec',
    metadata: { name: 'demo' },
    spec: { provider: 'local', managers: { count: 1 }, workers: [{ name: 'web', count: 2 }] },
  };
  return localClusterOf(clusterSpecSchema.parse(minimalSpec), null);
}
