import { expect, it } from 'vitest';
import { RequestTimeoutError } from '../../../../src/base/limit.ts';
import { seededRandom } from '../../../../src/base/random.ts';
import type { Engine, EngineCall } from '../../../../src/docker/engine.ts';
import { EngineError } from '../../../../src/docker/engine-error.ts';
import { checkTestNode } from '../../../../src/operations/doctor/check-node.ts';
import { demoLocalCluster } from '../../../../src/operations/doctor/diagnose-clusters.ts';
import { tryNode } from '../../../../src/providers/local/doctor/test-node.ts';
import { createFakeClock } from '../../../support/fake-clock.ts';

it.each([
  ['/images/', new RequestTimeoutError(5_000), 'warning'],
  ['/containers/create', new RequestTimeoutError(60_000), 'warning'],
  ['/containers/create', new EngineError(500, 'operation not permitted'), 'trouble'],
])('a node trial in which %s fails with "%s" is a %s', async (failing, error, level) => {
  const call = async ({ path }: EngineCall) => {
    if (path.startsWith(failing)) throw error;
    return [];
  };
  const needs = {
    host: { call } as unknown as Engine,
    clock: createFakeClock(),
    random: seededRandom(1),
    onProgress() {},
  };
  const wanted = await demoLocalCluster();
  const trial = await tryNode(needs, wanted.local, false, new AbortController().signal);
  expect(checkTestNode(trial, wanted)).toMatchObject({ level, saw: expect.stringContaining(error.message) });
});
