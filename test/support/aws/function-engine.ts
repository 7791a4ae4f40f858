import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Duplex, PassThrough } from 'node:stream';
import type { Engine, EngineCall } from '../../../src/docker/engine.ts';
import { EngineError } from '../../../src/docker/engine-error.ts';

interface FunctionEngine extends Engine {
  /** The containers that are there. */
  readonly names: () => readonly string[];
  /** Whether one of them is being removed. */
  readonly removes: () => boolean;
}

interface Container {
  readonly directory: string;
  readonly input: PassThrough;
  readonly output: PassThrough;
  program: ChildProcess | null;
  isGoing: boolean;
}

/** How long an engine takes to remove a container. */
const GOING_MS = 200;

async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await new Promise((listening) => server.once('listening', listening));
  const { port } = server.address() as { readonly port: number };
  await new Promise((closed) => server.close(closed));
  return port;
}

/** An engine for functions alone: each container is a directory, and its program runs there with ports that are free and as the present user. */
export function functionEngine(): FunctionEngine {
  const containers = new Map<string, Container>();

  async function start({ directory, input, output }: Container): Promise<ChildProcess> {
    const [plain, secure] = [await freePort(), await freePort()];
    for (const name of ['function.py', 'run.py', 'run.js', 'function.json']) {
      const path = join(directory, 'opt/skep', name);
      const text = readFileSync(path, 'utf8')
        .replaceAll('/opt/skep', join(directory, 'opt/skep'))
        .replaceAll('/var/task', join(directory, 'var/task'))
        .replaceAll('"http://127.0.0.1"', `"http://127.0.0.1:${plain}"`)
        .replaceAll('https://127.0.0.1/', `https://127.0.0.1:${secure}/`)
        .replace('serve(80)', `serve(${plain})`)
        .replace('serve(443,', `serve(${secure},`)
        .replace('user=65534, group=65534, extra_groups=[],', '');
      writeFileSync(path, text);
    }
    const program = spawn('python3', [join(directory, 'opt/skep/function.py')], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    input.pipe(program.stdin);
    program.stdout.pipe(output);
    return program;
  }

  return {
    names: () => [...containers.keys()],
    removes: () => [...containers.values()].some(({ isGoing }) => isGoing),
    async call<T>({ method, path, query = {}, body }: EngineCall): Promise<T> {
      const [, kind, name = '', act] = path.split('/');
      if (kind === 'images') return { Config: {} } as T;
      if (name === 'json') return [] as T;
      if (name === 'create') {
        if (containers.has(String(query.name))) throw new EngineError(409, 'the name is taken');
        const directory = mkdtempSync(join(tmpdir(), 'skep-function-'));
        const [input, output] = [new PassThrough(), new PassThrough()];
        containers.set(String(query.name), { directory, input, output, program: null, isGoing: false });
        return {} as T;
      }
      const container = containers.get(name);
      if (!container) throw new EngineError(404, `no container ${name}`);
      if (container.isGoing) throw new EngineError(409, `removal of container ${name} is already in progress`);
      if (act === 'archive') execFileSync('tar', ['-x', '-C', container.directory], { input: body as Buffer });
      if (act === 'start') container.program = await start(container);
      if (method === 'DELETE') {
        container.isGoing = true;
        container.program?.kill('SIGKILL');
        await new Promise((gone) => setTimeout(gone, GOING_MS));
        containers.delete(name);
        rmSync(container.directory, { recursive: true });
      }
      return {} as T;
    },
    async hijack({ path }) {
      const container = containers.get(path.split('/')[2] ?? '');
      if (!container) throw new EngineError(404, 'no container');
      const { input, output } = container;
      const stream = new Duplex({ read() {}, write: (chunk, _, done) => void input.write(chunk, done) });
      output.on('data', (chunk: Buffer) => {
        const header = Buffer.from([1, 0, 0, 0, 0, 0, 0, 0]);
        header.writeUInt32BE(chunk.length, 4);
        stream.push(Buffer.concat([header, chunk]));
      });
      output.on('end', () => stream.push(null));
      return stream;
    },
    stream: async () => Promise.reject(new EngineError(404, 'no file')),
    close() {},
  };
}
