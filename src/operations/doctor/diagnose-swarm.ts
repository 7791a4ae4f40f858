import { CliError } from '../../base/exit.ts';
import { ok, type Result } from '../../base/result.ts';
import { ownerOf } from '../../controller/store/owner.ts';
import { SKEP } from '../../model/commands.ts';
import { withRecordedDisplacements } from '../../model/data/recorded-displacements.ts';
import type { SurveyOptions } from '../../model/hosts/survey.ts';
import type { CheckedServer, SwarmInspection } from '../../model/hosts/swarm-inspection.ts';
import type { ClusterName, NodeId } from '../../model/ids.ts';
import type { Paths } from '../../model/paths.ts';
import { describeProblem, type Problem, refused } from '../../model/problem.ts';
import type { Provider } from '../../providers/provider.ts';
import type { ClusterDocument } from '../../providers/refs.ts';
import { readStatus } from '../../report/status-files.ts';
import type { PreviewDeps } from '../preview/deps.ts';
import { checkServiceExposure } from './swarm/check-exposure.ts';
import { checkNodeLoss } from './swarm/check-node-loss.ts';
import { checkRebuild } from './swarm/check-rebuild.ts';
import { checkSwarm } from './swarm/check-swarm.ts';
import { withCommandTargets } from './swarm/command-targets.ts';
import type { SwarmFinding } from './swarm/finding.ts';
import { readRebuildInputs } from './swarm/rebuild-inputs.ts';

export interface SwarmDiagnosis {
  readonly inspection: SwarmInspection;
  readonly findings: readonly SwarmFinding[];
  readonly durationMs: number;
}

/** Checks a swarm, managed or not, given one of its managers or its cluster spec. Read-only. */
export async function diagnoseSwarm(
  target: SurveyOptions | ClusterDocument,
  paths: Paths,
  context: PreviewDeps,
): Promise<SwarmDiagnosis> {
  const { clock } = context;
  const startedAt = clock.monotonic();
  const kind = 'spec' in target ? target.spec.spec.provider : 'hosts';
  const status = 'spec' in target ? await readStatus(paths.status, target.spec.metadata.name) : null;
  const provider = await context.provider(kind, await ownerOf(status, paths, context), paths);
  try {
    const inspection = await collectSwarmInspection(target, provider, context);
    if (!inspection.ok) throw new CliError(describeProblem(inspection.problem));
    const cluster = 'spec' in target ? (target.spec.metadata.name as ClusterName) : null;
    const findings = checkSwarm(inspection.value, clock.now(), 'spec' in target ? target.spec : null).map((finding) =>
      withCommandTargets(finding, inspection.value.swarm, (machine, command) =>
        cluster === null ? null : (provider.commandLineFor?.(cluster, machine, command) ?? null),
      ),
    );
    findings.push(...checkNodeLoss(inspection.value.swarm, status?.status.volumes, clock.now()));
    if ('spec' in target) {
      findings.push(...checkServiceExposure(inspection.value, target.spec));
      const inputs = await readRebuildInputs(target, paths.specs, context);
      findings.push(...checkRebuild(target.spec, inspection.value.swarm.services, status?.status ?? null, inputs));
    }
    return { inspection: inspection.value, findings, durationMs: clock.monotonic() - startedAt };
  } finally {
    await provider.close();
  }
}

/** If the provider cannot run checks on the servers, falls back to what the managers report. */
async function collectSwarmInspection(
  target: SurveyOptions | ClusterDocument,
  provider: Provider,
  { clock, signal }: PreviewDeps,
): Promise<Result<SwarmInspection, Problem>> {
  if (provider.inspectSwarm) return provider.inspectSwarm(target, signal);
  if (!('spec' in target)) throw new Error('this provider cannot connect to a server');
  const { observe } = await import('../../controller/observe.ts');
  provider.registerSpec?.(target);
  const cluster = target.spec.metadata.name as ClusterName;
  const record = await provider.records.read(cluster, signal);
  if (!record.ok) return record;
  const storedRecord = record.value;
  const ref = {
    ...target,
    cluster,
    asksNodes: true as const,
    swarm: storedRecord?.swarmId ?? null,
    ...(storedRecord && { images: storedRecord.images }),
  };
  const { swarm, infrastructure } = await observe(ref, record, provider, clock, signal);
  if (!swarm.ok) return swarm;
  if (swarm.value === null)
    return refused(
      storedRecord?.swarmId
        ? `no node of ${cluster} responds as a member of its swarm: ${SKEP.explain(cluster)}`
        : `${cluster} has no swarm yet`,
    );
  const { members } = swarm.value;
  const self = members.find(({ manager }) => manager?.leader)?.id ?? ('' as NodeId);
  const machines = infrastructure.ok ? infrastructure.value.machines : [];
  const controllerAgent = infrastructure.ok && infrastructure.value.controllerAgent;
  const networkReport = await provider.probeNetworks?.(cluster, machines, signal);
  const {
    networks = { servers: [], networks: [], services: [] },
    faults = [],
    findings = new Map(),
  } = networkReport ?? {};
  const servers = [...findings].map(([node, network]): CheckedServer => {
    return { node, ssh: '', error: null, signs: null, network };
  });
  const localData = new Map(
    machines.flatMap(({ engine, localData: items }) =>
      engine?.nodeId && items ? [[engine.nodeId, items] as const] : [],
    ),
  );
  const view = withRecordedDisplacements(swarm.value, storedRecord);
  return ok({
    swarm: view,
    self,
    managedBy: null,
    networks,
    faults,
    ports: networkReport?.ports ?? [],
    servers,
    localData,
    ...(controllerAgent && { controllerAgent }),
  });
}
