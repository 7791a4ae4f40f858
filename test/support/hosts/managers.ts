import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { buildOnce } from '../engine/build-once.ts';
import { type RealEngine, SERVICE_IMAGE, startEngine } from '../engine/real-engine.ts';
import { removeFolder } from '../remove-folder.ts';
import { type Hosts, startHosts } from './hosts.ts';

const run = promisify(execFile);
const path = (relative: string): string => fileURLToPath(new URL(`../../../${relative}`, import.meta.url));

/** A registry address at which nothing listens, so that Docker's attempts to resolve the image fail at once. */
export const MANAGERS_SERVICE_IMAGE = '127.0.0.1:1/service:1';

export interface CommandResult {
  /** The exit code, or the name of the signal. */
  readonly code: number | string;
  /** stdout and stderr. */
  readonly text: string;
  readonly stdout: string;
}

interface RunningSkep {
  readonly child: ChildProcess;
  /** stdout and stderr so far. */
  text(): string;
  readonly result: Promise<CommandResult>;
}

/** A swarm of systemd servers on which skep can be installed, and the operator's laptop. */
export interface ManagersSite {
  readonly engine: RealEngine;
  readonly hosts: Hosts;
  /** The working directory of `skep`, with `clusters/`, `status/` and `.skep/`. */
  readonly laptop: string;
  /** Runs the built skep on the laptop. */
  skep(...args: readonly string[]): Promise<CommandResult>;
  /** @param program the `bin/skep.js` of another version */
  start(args: readonly string[], env?: Readonly<Record<string, string>>, program?: string): RunningSkep;
  /** Writes a file below the laptop's working directory. */
  write(file: string, text: string): void;
  read(file: string): string;
  /**
   * Runs `skep adopt` for the cluster `prod`, and returns its output. Rejects if it fails.
   * @param user `deploy` gets sudo and the group docker first
   */
  adopt(user?: 'deploy'): Promise<string>;
  /**
   * Packs `dist/` into an uncompressed release archive, in a few seconds.
   * @param change edits the unpacked release first, e.g. to raise its version or to break it
   */
  archive(change?: (release: string) => void): Promise<string>;
  /** Runs `skep install prod` with the unchanged archive. Rejects if it fails. */
  install(...args: readonly string[]): Promise<CommandResult>;
  /** Cuts the power of a server. */
  powerOff(name: string): Promise<void>;
  powerOn(name: string): Promise<void>;
  down(): Promise<void>;
}

export interface ManagersOptions {
  /** The first `managers` servers are managers. With 0, there is no swarm. Default: 3. */
  readonly managers?: number;
  readonly docker?: '28.5' | '20.10';
  /** The only Docker that apt offers. Default: 28.5. */
  readonly offered?: '28.5' | '29';
  /** Arguments for `docker swarm init`. */
  readonly init?: readonly string[];
}

/** @param name the name of the engine on which the servers run */
export async function startManagersSite(
  name: string,
  servers: readonly string[],
  { managers = 3, docker = '28.5', offered = '28.5', init = [] }: ManagersOptions = {},
): Promise<ManagersSite> {
  const work = mkdtempSync(join(tmpdir(), 'skep-managers-'));
  const laptop = join(work, 'laptop');
  mkdirSync(join(laptop, 'clusters'), { recursive: true });
  const running = new Set<ChildProcess>();

  async function archive(change?: (release: string) => void): Promise<string> {
    const directory = mkdtempSync(join(work, 'release-'));
    await run(process.execPath, [path('test/env/stage-release.mjs'), directory]);
    change?.(join(directory, 'skep'));
    const file = join(directory, `skep-linux-${process.arch}.tar`);
    await run('tar', ['-cf', file, '--remove-files', '-C', directory, 'skep']);
    return file;
  }

  function start(
    args: readonly string[],
    env: Readonly<Record<string, string>> = {},
    program = path('bin/skep.js'),
  ): RunningSkep {
    const child = spawn(process.execPath, [program, ...args], {
      cwd: laptop,
      env: { ...process.env, NO_COLOR: '1', COLUMNS: '4000', USER: 'ada', ...env },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    running.add(child);
    let text = '';
    let stdout = '';
    child.stdout.setEncoding('utf8').on('data', (chunk) => {
      text += chunk;
      stdout += chunk;
    });
    child.stderr.setEncoding('utf8').on('data', (chunk) => {
      text += chunk;
    });
    const result = new Promise<CommandResult>((resolve) => {
      child.once('close', (code, signal) => {
        running.delete(child);
        resolve({ code: code ?? signal ?? 'unknown', text, stdout });
      });
    });
    return { child, text: () => text, result };
  }

  async function succeed(...args: readonly string[]): Promise<CommandResult> {
    const result = await start(args).result;
    if (result.code !== 0) throw new Error(`skep ${args[0]} exited with ${result.code}:\n${result.text}`);
    return result;
  }

  const unchanged = archive();
  unchanged.catch(() => {}); // reported by `install`
  const engine = await startEngine(name, ['--images', `manager${docker},service`]);
  let hosts: Hosts | null = null;
  async function down(): Promise<void> {
    for (const child of running) child.kill('SIGKILL');
    await unchanged.catch(() => {});
    await hosts?.remove();
    await engine.down();
    await removeFolder(work);
  }

  try {
    const started = await startHosts(engine, servers, {
      image: `skep-manager:${docker}`,
      subnet: 1,
      packages: await buildOnce(offered === '29' ? 'host-packages-29.sh' : 'host-packages'),
    });
    hosts = started;
    const tar = join(work, 'service.tar');
    await engine.docker('tag', SERVICE_IMAGE, MANAGERS_SERVICE_IMAGE);
    await engine.docker('save', '-o', tar, MANAGERS_SERVICE_IMAGE);
    const load = async (server: string): Promise<void> => {
      await engine.docker('cp', tar, `${server}:/service.tar`);
      await started.on(server, 'sh', '-c', 'docker load -qi /service.tar && rm /service.tar');
    };
    await Promise.all([managers > 0 && started.makeSwarm(managers, ...init), ...servers.map(load)]);
    return {
      engine,
      hosts: started,
      laptop,
      start,
      skep: (...args) => start(args).result,
      write(file, text) {
        mkdirSync(dirname(join(laptop, file)), { recursive: true });
        writeFileSync(join(laptop, file), text);
      },
      read: (file) => readFileSync(join(laptop, file), 'utf8'),
      async adopt(user) {
        const grant = `usermod -aG docker deploy && echo 'deploy ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/deploy`;
        if (user) await Promise.all(servers.map((server) => started.on(server, 'sh', '-c', grant)));
        const first = `${user ? `${user}@` : ''}${started.addressOf(servers[0] ?? '')}`;
        return (await succeed('adopt', first, '-F', started.sshConfig, '--name', 'prod', '--yes-i-know', 'prod')).text;
      },
      archive: (change) => (change ? archive(change) : unchanged),
      install: async (...args) =>
        succeed('install', 'prod', '--archive', await unchanged, '--yes-i-know', 'prod', ...args),
      powerOff: async (server) => void (await engine.docker('kill', server)),
      powerOn: async (server) => void (await engine.docker('start', server)),
      down,
    };
  } catch (error) {
    await down();
    throw error;
  }
}
