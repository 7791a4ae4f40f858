import { describe, expect, it } from 'vitest';
import { planCluster } from '../../src/controller/plan/plan-cluster.ts';
import { createSimulatedSpecs } from '../../src/simulation/simulated-specs.ts';
import { createSimulation, PATHS } from '../../src/simulation/simulation.ts';

describe('checking out a branch that lacks a spec', () => {
  /** A document is renamed by a commit; then a branch is checked out that forked before it and lacks both files. */
  async function removedAfter(isRenameSeen: boolean): Promise<readonly string[]> {
    const sim = createSimulation(1, planCluster);
    const look = () => sim.tree.files.readFile(`${PATHS.specs}/.git/HEAD`, 100);
    const text = '{"metadata":{"name":"demo","labels":{}}}';
    const documents = createSimulatedSpecs(sim, { 'a.yaml': text, 'b.yaml': '' }, null);
    await look();
    documents.set('b.yaml', text);
    documents.set('a.yaml', null);
    if (isRenameSeen) await look();
    documents.checkOutWithout('b.yaml');
    const last = sim.entries.at(-1);
    return last?.kind === 'files' ? last.removed : [];
  }

  it('is not a removal if a controller has seen a commit that the branch does not descend from', async () => {
    expect(await removedAfter(true)).toEqual([]);
  });

  it('is a removal if no controller has seen such a commit', async () => {
    expect(await removedAfter(false)).toEqual(['demo']);
  });
});
