import { describe, expect, it } from 'vitest';
import { pathsOf } from '../../../src/cli/files/paths.ts';
import type { NodeTestResult } from '../../../src/model/hosts/host-facts.ts';
import { chooseDemoEnvironment } from '../../../src/operations/demo/choose-environment.ts';
import { createCliHarness } from '../support/cli-context.ts';
import { aHost, anEngine, anExam, type RecordedExam } from '../support/host-exam.ts';

async function chosen(exam: RecordedExam) {
  const { context } = await createCliHarness({ hostPreflight: async () => exam });
  const world = await chooseDemoEnvironment(pathsOf({}, context), context);
  expect(exam.closed).toBe(true);
  return world;
}
const good = () => ({ answers: true, facts: anEngine() }) as const;

describe('the demo environment of npm start', () => {
  it('is local when a test node runs, with the settings that it needs', async () => {
    const further = { privileged: false, capAdd: ['SYS_ADMIN'] };
    const exam = anExam(good(), { kind: 'runs', imageOrigin: 'just pulled', further });
    expect(await chosen(exam)).toMatchObject({ provider: 'local', imageOrigin: 'just pulled', local: further });
  });

  it('is local even when skep doctor would warn', async () => {
    const facts = anEngine({ rootless: true, host: aHost({ inotify: { watches: 1, instances: 1 } }) });
    expect(await chosen(anExam({ answers: true, facts }))).toMatchObject({ provider: 'local' });
  });

  it.each([
    [
      'no engine is reachable',
      anExam({ answers: false, why: 'ENOENT', isApiIncompatible: false }),
      'no Docker engine is reachable (ENOENT)',
    ],
    [
      'the engine is too old',
      anExam({ answers: true, facts: anEngine({ api: { lowest: '1.12', highest: '1.39' } }) }),
      'the engine is too old',
    ],
    [
      'the disk is full',
      anExam({ answers: true, facts: anEngine({ host: aHost({ disk: { free: 1, total: 1e9 } }) }) }),
      '0.0 GB of 1.0 GB free',
    ],
    [
      'the engine is in an active swarm',
      anExam({ answers: true, facts: anEngine({ swarm: { nodes: 5 } }) }),
      'is part of a swarm of 5 nodes, so the demo does not start containers on it',
    ],
  ])('is simulated when %s, without starting a test node', async (_, exam, reason) => {
    expect(await chosen(exam)).toEqual({ provider: 'simulated', reason: expect.stringContaining(reason) });
    expect(exam.tried).toEqual([]);
  });

  it.each<[string, NodeTestResult, string]>([
    ['a node does not run', { kind: 'fails', why: 'no rights' }, 'cannot run a node: no rights'],
    ['there is no image', { kind: 'no-image', why: 'no route' }, 'could not be pulled (no route)'],
  ])('is simulated when %s', async (_, trial, reason) => {
    expect(await chosen(anExam(good(), trial))).toEqual({
      provider: 'simulated',
      reason: expect.stringContaining(reason),
    });
  });
});
