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
const COST = 'each node takes about 60 MB of memory idle, 1–4 s to come up, and the disk of what runs in it';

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
        reason: `the Docker engine here ${describeMembership(swarm)}, and a demo starts nothing beside its services. To see that swarm as a document, without any change: ${SKEP.adoptShow('USER@SERVER')}`,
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
  reason: firstProblem(findings)?.saw ?? 'skep cannot tell whether the Docker engine here can run a node',
});
