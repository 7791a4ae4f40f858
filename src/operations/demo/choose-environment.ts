import { SKEP } from '../../model/commands.ts';
import type { DoctorFinding } from '../../model/finding.ts';
import type { Paths } from '../../model/paths.ts';
import { checkEngine, describeMembership } from '../doctor/check-engine.ts';
import { checkHost } from '../doctor/check-host.ts';
import { checkTestNode } from '../doctor/check-node.ts';
import type { DoctorDeps } from '../doctor/deps.ts';
import { demoLocalCluster } from '../doctor/diagnose-clusters.ts';
import type { DemoEnvironment } from './demo.ts';

/** Measured: 1.6–2.3 GB for 40 idle nodes. A node's disk usage is that of its images and tasks. */
const COST = 'each node needs about 60 MB of memory when idle, 1–4 s to start, and the disk of its images and tasks';

/**
 * Chooses the provider for `npm start`: local, unless a `skep doctor` check fails or the engine is already in a swarm.
 */
export async function chooseDemoEnvironment(paths: Paths, context: DoctorDeps): Promise<DemoEnvironment> {
  const { signal } = context;
  const cluster = await demoLocalCluster();
  const preflight = await context.hostPreflight(paths);
  try {
    const probe = await preflight.engine(signal);
    const engineFindings = checkEngine(probe, [cluster]);
    if (!probe.answers || firstProblem(engineFindings)) return simulated(engineFindings);
    const { swarm } = probe.facts;
    if (swarm !== null)
      return {
        provider: 'simulated',
        reason: `the local Docker engine ${describeMembership(swarm)}, so the demo does not start containers on it. To view that swarm as a cluster spec, without changing it: ${SKEP.adoptShow('USER@SERVER')}`,
      };
    const hostFindings = checkHost(probe.facts, [cluster]);
    if (firstProblem(hostFindings)) return simulated(hostFindings);
    const nodeTest = await preflight.tryNode(cluster.local, true, signal);
    if (nodeTest.kind !== 'runs') return simulated([checkTestNode(nodeTest, cluster)]);
    const { image } = cluster.local;
    const { location: engine } = probe.facts;
    return { provider: 'local', engine, image, imageOrigin: nodeTest.imageOrigin, cost: COST, local: nodeTest.further };
  } finally {
    preflight.close();
  }
}

const firstProblem = (findings: readonly DoctorFinding[]): DoctorFinding | undefined =>
  findings.find(({ level }) => level === 'trouble');

const simulated = (findings: readonly DoctorFinding[]): DemoEnvironment => ({
  provider: 'simulated',
  reason: firstProblem(findings)?.saw ?? 'cannot determine whether the local Docker engine can run a node',
});
