import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { type AddressInfo, connect, createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { pipeline } from 'node:stream';
import { promisify } from 'node:util';

const run = promisify(execFile);
const fetched = new URL('../../env/stand-ins', import.meta.url).pathname;
/** Only what hangs gets to this. DynamoDB Local takes 3–9 s on a busy machine, and moto more than a minute on one with a load of 40. */
const START_MS = 300_000;

/** A program on loopback that stands in for AWS and keeps everything in memory. */
export interface StandIn {
  readonly url: string;
  end(): Promise<void>;
}

/** DynamoDB Local, by Amazon. */
export async function startDynamoDbLocal(): Promise<StandIn> {
  const [jars, port] = await Promise.all([where('dynamodb-local'), freePort()]);
  const main = 'software.amazon.dynamodb.services.local.main.ServerRunner';
  const options = ['-inMemory', '-sharedDb', '-disableTelemetry', '-port', String(port)];
  // It lives for minutes: the second compiler and the collector's threads would cost more than they bring.
  const lean = ['-Xmx512m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC'];
  return start('java', [...lean, `-Djava.library.path=${jars}`, '-cp', `${jars}/*`, main, ...options], {}, port);
}

export async function startMiniStack(): Promise<StandIn> {
  const [program, port] = await Promise.all([where('ministack'), freePort()]);
  return start(program, [], { BIND_HOST: '127.0.0.1', GATEWAY_PORT: String(port) }, port);
}

/** moto with the patches of test/env/moto_skep.py. */
export async function startMoto(): Promise<StandIn> {
  const [python, port] = await Promise.all([where('moto'), freePort()]);
  const server = new URL('../../env/moto_skep.py', import.meta.url).pathname;
  return start(python, [server, '-p', String(port)], {}, port);
}

/** moto without patches. */
export async function startMotoUnpatched(): Promise<StandIn> {
  const [python, port] = await Promise.all([where('moto'), freePort()]);
  return start(join(dirname(python), 'moto_server'), ['-p', String(port)], {}, port);
}

/** Starts a stand-in when the first request comes, since a single file of tests needs only some of them. */
export async function onFirstRequest(start: () => Promise<StandIn>): Promise<StandIn> {
  let started: Promise<StandIn> | undefined;
  const server = createServer((client) => {
    started ??= start();
    started.then(
      ({ url }) => pipeline(client, connect(Number(new URL(url).port), '127.0.0.1'), client, () => {}),
      (error) => client.destroy(error),
    );
    client.on('error', () => {}); // it hears of it itself
  });
  await new Promise<void>((ready) => server.listen(0, '127.0.0.1', ready));
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    async end() {
      server.close();
      await started?.then((each) => each.end());
    },
  };
}

export interface Microburst extends StandIn {
  /** Replaces the rules, which are tried in order (microburst's README, "Rules"). */
  inject(rules: readonly object[]): Promise<void>;
  /** The faults so far, as `Operation action`. */
  fired(): Promise<readonly string[]>;
}

/** A proxy between a client and a stand-in for AWS. It fails as AWS does. */
export async function startMicroburst(upstream: string): Promise<Microburst> {
  const [program, port] = await Promise.all([where('microburst'), freePort()]);
  const proxy = await start(program, ['--host', '127.0.0.1', '--port', String(port), '--upstream', upstream], {}, port);
  const control = async (path: string, method = 'GET', body?: string): Promise<unknown> => {
    const answered = await fetch(`${proxy.url}/_microburst/${path}`, { method, ...(body ? { body } : {}) });
    if (!answered.ok) throw new Error(await answered.text());
    return answered.json();
  };
  return {
    ...proxy,
    async inject(rules) {
      await control('fired', 'DELETE');
      await control('rules', 'POST', JSON.stringify(rules));
    },
    async fired() {
      const list = (await control('fired')) as readonly { readonly operation: string; readonly action: string }[];
      return list.map(({ operation, action }) => `${operation} ${action}`);
    },
  };
}

export const where = async (what: string): Promise<string> => (await run(fetched, [what])).stdout.trim();

async function start(
  program: string,
  args: readonly string[],
  env: Readonly<Record<string, string>>,
  port: number,
): Promise<StandIn> {
  const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'], env: { ...process.env, ...env } });
  let said = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (text) => {
      said = (said + String(text)).slice(-4_000);
    });
  }
  const ended = new Promise<void>((resolve) => child.once('close', () => resolve()));
  const end = async (): Promise<void> => {
    child.kill('SIGKILL');
    await ended;
  };
  const url = `http://127.0.0.1:${port}`;
  if (await answers(url, child)) return { url, end };
  await end();
  throw new Error(`${program} does not answer at ${url}: ${said}`);
}

async function freePort(): Promise<number> {
  const server = createServer();
  await new Promise<void>((ready) => server.listen(0, '127.0.0.1', ready));
  const address = server.address();
  await new Promise((closed) => server.close(closed));
  if (address === null || typeof address === 'string') throw new Error('no port');
  return address.port;
}

/** Any HTTP answer will do: a store refuses an unsigned request. */
async function answers(url: string, child: ChildProcess): Promise<boolean> {
  for (const begun = Date.now(); Date.now() - begun < START_MS; await new Promise((go) => setTimeout(go, 100))) {
    if (await fetch(url).then(Boolean, () => false)) return true;
    if (child.exitCode !== null) return false;
  }
  return false;
}
