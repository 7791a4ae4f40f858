import { Duplex } from 'node:stream';
import { expect, it } from 'vitest';
import { systemClock } from '../../../../src/base/clock.ts';
import type { Engine, EngineCall } from '../../../../src/docker/engine.ts';
import { EngineError } from '../../../../src/docker/engine-error.ts';
import { createInstances } from '../../../../src/local-aws/services/ec2/instances.ts';

/** Minutes at which a container started and ended. Without an end it runs. */
type Times = readonly [started: number, ended?: number];

/** Which containers the next process starts. */
async function startedAmong(times: Readonly<Record<string, Times>>): Promise<readonly string[]> {
  const closing = new AbortController();
  const started: string[] = [];
  const states = new Map(Object.entries(times));
  const at = (minute: number): string => new Date(minute * 60_000).toISOString();
  const labels = (name: string) => ({
    'skep.instance': 'i-1',
    ...(name === 'i-1-network' && { 'skep.instance-network': 'vpc-1' }),
  });
  const engine = {
    async call({ path, query }: EngineCall) {
      if (path === '/containers/json') {
        const isOfDisks = JSON.stringify(query).includes('skep.attached-to');
        return [...states]
          .filter(([name]) => name.startsWith('disk') === isOfDisks)
          .map(([name, [, end]]) => ({ Id: name, Labels: labels(name), State: end ? 'exited' : 'running' }));
      }
      const [, , name = '', act] = path.split('/');
      const state = states.get(name);
      if (!state) throw new EngineError(404, 'no such container');
      if (act === 'start') {
        started.push(name);
        states.set(name, [100]);
      }
      const [begun, end] = state;
      return { State: { Status: end ? 'exited' : 'running', StartedAt: at(begun), FinishedAt: at(end ?? 0) } };
    },
    async hijack() {
      const said = Buffer.from('{"address": "10.0.0.2"}\n');
      const stream = new Duplex({ read() {}, write: (_chunk, _encoding, done) => done() });
      stream.push(Buffer.concat([Buffer.from([1, 0, 0, 0, 0, 0, 0, said.length]), said]));
      return stream;
    },
  } as unknown as Engine;
  const { rediscovered } = createInstances({
    ...{ engine, clock: systemClock, owner: 'test', closed: closing.signal, logs: '/nowhere', hostConfig: {} },
    ...{ answer: () => new Response(), imageOf: () => 'my/node:1', notify: (text) => expect(text).toBe('') },
  });
  await rediscovered;
  closing.abort();
  return started;
}

it.each<[string, Readonly<Record<string, Times>>, readonly string[]]>([
  ['all containers', { 'i-1-network': [1, 9], 'i-1': [1, 9], disk: [1, 9] }, ['i-1-network', 'i-1', 'disk']],
  [
    'the instance, if a short-lived command started only its network',
    { 'i-1-network': [10], 'i-1': [1, 9], disk: [1, 9] },
    ['i-1', 'disk'],
  ],
  [
    'the disk, if a short-lived command got as far as the instance',
    { 'i-1-network': [10], 'i-1': [11], disk: [1, 9] },
    ['disk'],
  ],
  ['nothing that was stopped manually', { 'i-1-network': [1], 'i-1': [1, 9], disk: [1, 9] }, []],
  ['nothing that is running or does not exist yet', { 'i-1-network': [1] }, []],
])('after a reboot, the region starts %s', async (_what, times, started) => {
  expect(await startedAmong(times)).toEqual(started);
});
