import type { Finding } from '../../model/finding.ts';
import type { Paths } from '../../model/paths.ts';
import { traitsOf } from '../../model/provider-traits.ts';
import type { HostExam } from '../../providers/host-exam.ts';
import type { ClusterDocument } from '../../providers/provider.ts';
import type { CliContext } from '../context.ts';
import { ownerOf } from '../files/owner.ts';
import { judgeAddresses } from './judge-addresses.ts';
import { judgeEngine } from './judge-engine.ts';
import { judgeHost } from './judge-host.ts';
import { judgeNode } from './judge-node.ts';
import { judgePlace } from './judge-place.ts';
import { judgePorts } from './judge-ports.ts';
import { type LocalCluster, ok, wantedOf } from './local-cluster.ts';
import { readPlaceFacts } from './place-facts.ts';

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
  const place = judgePlace(await readPlaceFacts(paths, context), hasStacks);
  const wanted =
    specs === null
      ? [await demoWanted()]
      : specs.filter((spec) => traitsOf(spec).needsOwnEngine).map((spec) => wantedOf(spec));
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
  exam: HostExam,
  wanted: readonly LocalCluster[],
  isDeclared: boolean,
  signal: AbortSignal,
): Promise<Finding[]> {
  const answer = await exam.engine(signal);
  const findings = [...judgeEngine(answer, wanted)];
  const isSpokenWith = !findings.some(({ check, level }) => check === 'api' && level === 'trouble');
  if (!answer.answers || !isSpokenWith) return findings;
  const { facts } = answer;
  // Start no test node on an engine that is in a swarm, unless the user asked about specific clusters.
  const isSpared = !isDeclared && facts.swarm !== null;
  for (const one of isSpared ? [] : oneOfEachWay(wanted)) {
    findings.push(judgeNode(await exam.tryNode(one.local, false, signal), one));
  }
  return [...findings, ...judgeHost(facts, wanted), ...judgeAddresses(facts, wanted), ...judgePorts(facts, wanted)];
}

function oneOfEachWay(wanted: readonly LocalCluster[]): readonly LocalCluster[] {
  const wayOf = ({ local: { image, privileged, capAdd, securityOpt, cgroup, binds } }: LocalCluster): string =>
    JSON.stringify([image, privileged, capAdd, securityOpt, cgroup, binds]);
  return [...new Map(wanted.map((one) => [wayOf(one), one])).values()];
}

/** The demo cluster that `npm start` declares if there are no specs. */
export async function demoWanted(): Promise<LocalCluster> {
  const { clusterSpecSchema } = await import('../../model/cluster-spec/schema.ts');
  const plainest = {
    apiVersion: 'skep/v1alpha1',
    kind: 'ClusterSpec',
    metadata: { name: 'demo' },
    spec: { provider: 'local', managers: { count: 1 }, workers: [{ name: 'web', count: 2 }] },
  };
  return wantedOf(clusterSpecSchema.parse(plainest), null);
}
