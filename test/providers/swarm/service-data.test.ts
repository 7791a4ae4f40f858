import { PassThrough, Readable } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { Engine, EngineCall } from '../../../src/docker/engine.ts';
import { EngineError } from '../../../src/docker/engine-error.ts';
import type { ClusterName, MachineId } from '../../../src/model/ids.ts';
import { createServiceData } from '../../../src/providers/swarm/data/service-data.ts';

const REF = { cluster: 'prod' as ClusterName, manager: 'm1' as MachineId };
const W1 = 'w1' as MachineId;
const STORE = { to: 'rest:http://store/', env: {}, image: 'restic' };
const { signal } = new AbortController();

/** An engine that has to pull the image first, which takes until the test says so. */
function aSlowPull() {
  const pulls: (() => void)[] = [];
  const started: string[] = [];
  let hasImage = false;
  const engine = {
    async call({ path, body }: EngineCall, signal: AbortSignal) {
      signal.throwIfAborted();
      if (path === '/containers/json') return [];
      if (path.startsWith('/volumes/')) throw new EngineError(404, 'no such volume');
      if (path.endsWith('/json') || (path === '/containers/create' && !hasImage)) throw new EngineError(404, 'no such');
      if (path.endsWith('/start')) started.push(path.split('/')[2] ?? '');
      return { Id: (body as { Labels?: Record<string, string> } | undefined)?.Labels?.['skep.work'] };
    },
    stream: () => new Promise((go) => pulls.push(() => go(Readable.from([])))),
    hijack: async () => new PassThrough(),
  } as unknown as Engine;
  const data = createServiceData({ engineOf: () => engine, closed: signal });
  const act = { kind: 'copy', sources: ['pg'], round: 'first' } as const;
  return {
    data,
    async begin(id: string): Promise<void> {
      await data.start(REF, W1, { id, service: 'db', act }, STORE, signal);
      await turn();
    },
    /** Answers the work that was started then. */
    async pulled(): Promise<readonly string[]> {
      hasImage = true;
      for (const end of pulls) end();
      for (let i = 0; i < 10; i += 1) await turn();
      return started;
    },
  };
}

describe('a data operation whose image is still being pulled', () => {
  it('does not start after it was canceled', async () => {
    const { data, begin, pulled } = aSlowPull();
    await begin('one');
    await data.stop(REF, W1, signal);
    expect(await pulled()).toEqual([]);
  });

  it('is superseded by a later operation', async () => {
    const { begin, pulled } = aSlowPull();
    await begin('one');
    await begin('two');
    expect(await pulled()).toEqual(['two']);
  });
});
