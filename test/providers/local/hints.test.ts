import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import type { Engine, EngineCall } from '../../../src/docker/engine.ts';
import { createEngineHints } from '../../../src/providers/local/hints.ts';
import { createFakeClock } from '../../support/fake-clock.ts';

it("hints track machines by label and networks by name, because Docker's network events have no labels", async () => {
  const asked: EngineCall[] = [];
  const engine = {
    async stream(call: EngineCall) {
      asked.push(call);
      const { type } = (call.query?.filters ?? {}) as { type?: readonly string[] };
      const event = type?.includes('network')
        ? { Type: 'network', Actor: { Attributes: { name: 'skep-shop' } } }
        : { Type: 'container', Actor: { Attributes: { 'skep.cluster': 'demo' } } };
      return Readable.from([`${JSON.stringify(event)}\n`]);
    },
  } as unknown as Engine;
  const told = new Set<string>();
  const end = new AbortController();
  await new Promise<void>((resolve) =>
    createEngineHints(engine, 'me', createFakeClock()).subscribe((cluster) => {
      if (told.add(cluster).size === 2) resolve();
    }, end.signal),
  );
  end.abort();
  expect([...told].sort()).toEqual(['demo', 'shop']);
  expect(asked).toHaveLength(2);
});

it('a paused machine is marked before the hint is emitted, so that a running observation does not wait for it', async () => {
  const event = {
    Type: 'container',
    Action: 'pause',
    Actor: { Attributes: { 'skep.cluster': 'demo', name: 'demo-web-a1b2' } },
  };
  const engine = { stream: async () => Readable.from([`${JSON.stringify(event)}\n`]) } as unknown as Engine;
  const told: string[] = [];
  const end = new AbortController();
  await new Promise<void>((resolve) =>
    createEngineHints(engine, 'me', createFakeClock(), (machine) => told.push(machine)).subscribe((cluster) => {
      told.push(cluster);
      resolve();
    }, end.signal),
  );
  end.abort();
  expect(told.slice(0, 2)).toEqual(['demo-web-a1b2', 'demo']);
});
