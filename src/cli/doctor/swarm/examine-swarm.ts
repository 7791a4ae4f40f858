import { ok, type Result } from '../../../base/result.ts';
import { withDisplacements } from '../../../model/data/volume-locations.ts';
import type { CheckedServer, CheckUp } from '../../../model/hosts/check-up.ts';
import type { SurveyOptions } from '../../../model/hosts/survey.ts';
import type { ClusterName, NodeId } from '../../../model/ids.ts';
import type { Paths } from '../../../model/paths.ts';
import { describeProblem, type Problem, refused } from '../../../model/problem.ts';
import type { ClusterDocument, Provider } from '../../../providers/provider.ts';
import { readStatus } from '../../../report/status-files.ts';
import type { CliContext } from '../../context.ts';
import { Refusal } from '../../exit.ts';
import { ownerOf } from '../../files/owner.ts';
import { checkRebuild } from './check-rebuild.ts';
import { checkSwarm } from './check-swarm.ts';
import { withCommandTargets } from './command-targets.ts';
import type { SwarmFinding } from './finding.ts';
import { readRebuildInputs } from './rebuild-inputs.ts';

export interface ExaminedSwarm {
  readonly seen: CheckUp;
  readonly findings: readonly SwarmFinding[];
  readonly tookMs: number;
}

/** Checks a swarm, managed or not, given one of its managers or its cluster spec. Read-only. */
export async function examineSwarm(
  of: SurveyOptions | ClusterDocument,
  paths: Paths,
  context: CliContext,
): Promise<ExaminedSwarm> {
  const { clock } = context;
  const begun = clock.monotonic();
  const kind = 'spec' in of ? of.spec.spec.provider : 'hosts';
  const status = 'spec' in of ? await readStatus(paths.status, of.spec.metadata.name) : null;
  const provider = await context.provider(kind, await ownerOf(status, paths, context), paths);
  try {
    const seen = await collectCheckUp(of, provider, context);
    if (!seen.ok) throw new Refusal(describeProblem(seen.problem));
    const cluster = 'spec' in of ? (of.spec.metadata.name as ClusterName) : null;
    const findings = checkSwarm(seen.value, clock.now(), 'spec' in of ? of.spec : null).map((finding) =>
      withCommandTargets(finding, seen.value.swarm, (machine, command) =>
        cluster === null ? null : (provider.typedFor?.(cluster, machine, command) ?? null),
      ),
    );
    if ('spec' in of) {
      const inputs = await readRebuildInputs(of, paths.specs, context);
      findings.push(...checkRebuild(of.spec, seen.value.swarm.services, status?.status ?? null, inputs));
    }
    return { seen: seen.value, findings, tookMs: clock.monotonic() - begun };
  } finally {
    await provider.close();
  }
}

/** If the provider cannot run checks on the servers, falls back to what the managers report. */
async function collectCheckUp(
  of: SurveyOptions | ClusterDocument,
  provider: Provider,
  { clock, signal }: CliContext,
): Promise<Result<CheckUp, Problem>> {
  if (provider.checkUp) return provider.checkUp(of, signal);
  if (!('spec' in of)) throw new Error('this provider cannot connect to a server');
  const { observe } = await import('../../../controller/observe.ts');
  provider.learn?.(of);
  const cluster = of.spec.metadata.name as ClusterName;
  const record = await provider.records.read(cluster, signal);
  const known = record.ok ? record.value : null;
  const ref = { ...of, cluster, swarm: known?.swarmId ?? null, ...(known && { images: known.images }) };
  const { swarm, infrastructure } = await observe(ref, record, provider, clock, signal);
  if (!swarm.ok) return swarm;
  if (swarm.value === null) return refused(`${cluster} has no swarm yet`);
  const { members } = swarm.value;
  const self = members.find(({ manager }) => manager?.leader)?.id ?? ('' as NodeId);
  const machines = infrastructure.ok ? infrastructure.value.machines : [];
  const seen = await provider.examineNetworks?.(cluster, machines, signal);
  const { networks = { servers: [], networks: [], services: [] }, faults = [], findings = new Map() } = seen ?? {};
  const servers = [...findings].map(([node, network]): CheckedServer => {
    return { node, ssh: '', trouble: null, signs: null, network };
  });
  const things = new Map(
    machines.flatMap(({ engine, things: own }) => (engine?.nodeId && own ? [[engine.nodeId, own] as const] : [])),
  );
  const view = withDisplacements(swarm.value, known?.volumes);
  return ok({ swarm: view, self, keptBy: null, networks, faults, servers, things });
}
