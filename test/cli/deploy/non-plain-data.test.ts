import { describe, expect, it } from 'vitest';
import { observedServices } from '../../../src/operations/deploy/observed-stack.ts';
import { specOf } from '../support/compose-project.ts';
import { aReleasedTeam, aTeam, composeWith, type Team } from '../support/team.ts';

const project = (key: string, { volume = '', code = 0, more = '' } = {}) => ({
  'compose.yaml': `${composeWith(code, `    ports: ["80:80"]\n    volumes: ["${key}:/var/cache/ntfy"]\n${more}`)}volumes: {${key}: {${volume}}}\n`,
});

async function answerNo({ ana, reconcile }: Team) {
  const run = await ana.deploy({ answers: ['n', 'y'] });
  await ana.commit('Record the answer');
  await reconcile(3);
  expect(run.code, run.output).toBe(0);
  return run.output;
}

describe('a volume at the path of a cache that does not hold only plain files', () => {
  it.each([
    ['its key', project('store'), project('messages')],
    ['its name', project('store', { volume: 'name: old' }), project('store', { volume: 'name: new' })],
  ])('holds an edit of %s', async (_, before, after) => {
    const team = await aTeam(before);
    await answerNo(team);
    await team.ana.commit('Rename the volume', after);
    const { code, output } = await team.ana.deploy();
    expect(output).toContain('The controller will hold this deployment');
    expect([code, team.stack()?.state]).toEqual([1, 'Held']);
  });

  it('gets neither the promise of a return nor the advice to declare plain files', async () => {
    const team = await aTeam(project('store'));
    const output = await answerNo(team);
    expect(output).toContain('because store does not hold only plain files');
    expect(output).not.toMatch(/previous version restarts|skep\.plain-files/);
    await team.ana.commit(
      'Break it',
      project('store', { code: 1, more: '    deploy: {labels: {skep.simulated: fails}}\n' }),
    );
    await team.ana.deploy();
    await team.reconcile(30);
    expect(team.stack()?.rollback).toBeUndefined();
  });

  it('neither changes nor holds replicas that each have their own copy', async () => {
    const team = await aReleasedTeam({
      ...project('store', { more: '    deploy: {replicas: 2}\n' }),
      'clusters/demo.yaml': `${specOf('demo')}  workers: [{name: web, count: 2}]\n`,
    });
    await team.reconcile(10);
    const services = () => observedServices(team.sim.status())?.map(({ labels, constraints }) => [labels, constraints]);
    const before = services();
    await answerNo(team);
    await team.reconcile(10);
    expect(services()).toEqual(before);
    expect([team.stack()?.state, team.sim.status().status.holds]).toEqual(['Healthy', []]);
  });
});
