import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { systemClock } from '../../../../src/base/clock.ts';
import type { Engine, EngineCall } from '../../../../src/docker/engine.ts';
import { EngineError } from '../../../../src/docker/engine-error.ts';
import { createAddresses } from '../../../../src/local-aws/services/ec2/addresses.ts';
import { createImages, INSTANCE_IMAGE } from '../../../../src/local-aws/services/ec2/images.ts';

const { signal } = new AbortController();

/** An engine that builds or pulls an image with these lines. */
function engineWith(lines: string) {
  const asked: string[] = [];
  let isThere = false;
  const engine = {
    call: async () => {
      if (!isThere) throw new EngineError(404, 'No such image');
      return { Config: { Entrypoint: null, Cmd: ['/sbin/init'] } };
    },
    stream: async ({ path, query }: EngineCall) => {
      asked.push(`${path} ${query?.t ?? query?.fromImage}`);
      isThere = !lines.includes('error');
      return Readable.from([lines]);
    },
  } as unknown as Engine;
  return { engine, asked };
}

it('the instance image is built once for any number of callers, and other images are pulled', async () => {
  const { engine, asked } = engineWith('{"stream": "Step 1"}\n');
  const said: string[] = [];
  const commandOf = createImages({
    engine,
    clock: systemClock,
    closed: signal,
    notify: (text) => void said.push(text),
  });
  const both = [commandOf(INSTANCE_IMAGE, signal), commandOf(INSTANCE_IMAGE, signal)];
  expect(await Promise.all(both)).toEqual([['/sbin/init'], ['/sbin/init']]);
  expect(asked).toEqual([`/build ${INSTANCE_IMAGE}`]);
  expect(said).toHaveLength(1);
  const other = engineWith('{"status": "Pulling"}\n');
  await createImages({ engine: other.engine, clock: systemClock, closed: signal, notify: () => {} })(
    'my/node:1',
    signal,
  );
  expect(other.asked).toEqual(['/images/create my/node:1']);
});

it('a failed image build is reported, and retried for the next instance', async () => {
  const { engine, asked } = engineWith('{"error": "no network"}\n');
  const commandOf = createImages({ engine, clock: systemClock, closed: signal, notify: () => {} });
  const command = /run: docker build --tag skep-instance:\w+ \/.*\/manifests\/instances\)$/;
  await expect(commandOf(INSTANCE_IMAGE, signal)).rejects.toThrow(command);
  await expect(commandOf(INSTANCE_IMAGE, signal)).rejects.toThrow(command);
  expect(asked).toHaveLength(2);
});

it('instances that are created concurrently get distinct addresses', async () => {
  const engine = { call: async () => ({ IPAM: { Config: [{ Subnet: '10.1.0.0/24' }] } }) } as unknown as Engine;
  const made = ['10.1.0.10'];
  const withAddress = createAddresses(engine, async () => [...made]);
  const make = () => withAddress('vpc-1', async (address) => made.push(address), signal);
  await Promise.all([make(), make()]);
  await make();
  expect(made).toEqual(['10.1.0.10', '10.1.0.11', '10.1.0.12', '10.1.0.13']);
});
