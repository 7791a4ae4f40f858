import { expect, it } from 'vitest';
import type { Engine, EngineCall } from '../../../src/docker/engine.ts';
import { EngineError } from '../../../src/docker/engine-error.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import { claim, readClaim } from '../../../src/providers/hosts/claims.ts';
import { createFakeClock } from '../../support/fake-clock.ts';

const { signal } = new AbortController();

it('a host whose engine was killed while it was being claimed is unowned, and can be claimed', async () => {
  let volume: object | null = { Name: 'skep-host', Labels: null };
  const call = async ({ method, body }: EngineCall): Promise<unknown> => {
    if (method === 'DELETE') volume = null;
    if (method === 'POST') volume ??= body as object;
    if (method === 'GET' && !volume) throw new EngineError(404, 'no such volume');
    return volume;
  };
  const engine = { call } as unknown as Engine;
  expect(await readClaim(engine, signal)).toBeNull();
  const by = { owner: 'ops', cluster: 'prod' as ClusterName, clock: createFakeClock() };
  const overrides = { pool: 'web', zone: 'a', hash: '1' } as unknown as Parameters<typeof claim>[2];
  expect(await claim(engine, by, overrides, signal)).toMatchObject({ owner: 'ops', cluster: 'prod', pool: 'web' });
  expect(await claim(engine, { ...by, owner: 'dev' }, overrides, signal)).toMatchObject({ owner: 'ops' });
  expect(await readClaim(engine, signal)).toMatchObject({ owner: 'ops' });
});
