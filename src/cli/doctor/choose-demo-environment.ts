import { SKEP } from '../../model/commands.ts';
import type { Finding } from '../../model/finding.ts';
import type { Paths } from '../../model/paths.ts';
import type { CliContext } from '../context.ts';
import type { DemoEnvironment } from '../demo.ts';
import { checkEngine, describeMembership } from './check-engine.ts';
import { checkHost } from './check-host.ts';
import { checkTestNode } from './check-node.ts';
import { demoLocalCluster } from './examine.ts';

/** Measured: 1.6–2.3 GB for 40 idle nodes. A node's disk usage is that of its images and tasks. */
const COST = 'each node needs about 60 MB of memory when idle, 1–4 s to start, and the disk of its images and tasks';

/**
 * Chooses the provider for `npm start`: local, unless a `skep doctor` check fails or the engine is already in a swarm.
 */
export async function chooseDemoEnvironment(paths: Paths, context: CliContext): Promise<DemoEnvironment> {
  const { signal } = context;
  const wanted = await demoLocalCluster();
  const exam = await context.hostExam(paths);
  try {
    const answer = await exam.engine(signal);
    const before = checkEngine(answer, [wanted]);
    if (!answer.answers || firstProblem(before)) return simulated(before);
    const { swarm } = answer.facts;
    if (swarm !== null)
      return {
        provider: 'simulated',
        reason: `the local Docker engine ${describeMembership(swarm)}, so the demo does not start containers on it. To view that swarm as a cluster spec, without changing it: ${SKEP.adoptShow('USER@SERVER')}`,
      };
    const host = checkHost(answer.facts, [wanted]);
    if (firstProblem(host)) return simulated(host);
    const trial = await exam.tryNode(wanted.local, true, signal);
    if (trial.kind !== 'runs') return simulated([checkTestNode(trial, wanted)]);
    const { image } = wanted.local;
    const { place: engine } = answer.facts;
    return { provider: 'local', engine, image, imageOrigin: trial.imageOrigin, cost: COST, local: trial.further };
  } finally {
    exam.close();
  }
}

const firstProblem = (findings: readonly Finding[]): Finding | undefined =>
  findings.find(({ level }) => level === 'trouble');

const simulated = (findings: readonly Finding[]): DemoEnvironment => ({
  provider: 'simulated',
  reason: firstProblem(findings)?.saw ?? 'cannot determine whether the local Docker engine can run a node',
});
