import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import { mkdir, mkdtemp, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { systemClock } from '../../../src/base/clock.ts';
import { noFailpoint } from '../../../src/base/failpoint.ts';
import { systemRandom } from '../../../src/base/random.ts';
import { INSTANCE_IMAGE } from '../../../src/local-aws/services/ec2/images.ts';
import { createHostEngine } from '../../../src/providers/local/host.ts';
import { dindHostConfig } from '../../../src/providers/local/machine-options.ts';
import { buildOnce } from '../engine/build-once.ts';
import { NODE_FLAGS, type RealEngine, SERVICE_IMAGE, startEngine } from '../engine/real-engine.ts';
import { launcher } from '../real-cluster/controller-process.ts';
import { removeFolder } from '../remove-folder.ts';
import { createCallRecorder } from './recorded-calls.ts';
import { type RegionBehavior, startRegion } from './region.ts';

export const ECR_REGISTRY = '123456789012.dkr.ecr.eu-west-3.amazonaws.com';

/** An engine whose default instance image is Debian 13, and a release of the built program for it. */
export interface LaunchBed {
  readonly engine: RealEngine;
  readonly directory: string;
  /** For `--archive`. */
  readonly archive: string;
  /** An address of this machine that instances can reach. They look there for Docker Hub and ECR. */
  readonly host: string;
  close(): Promise<void>;
}

/** @param images the images that every instance has, besides the test service */
export async function prepareLaunch(name: string, images: readonly string[] = []): Promise<LaunchBed> {
  const directory = await mkdtemp(join(tmpdir(), 'skep-launch-'));
  const pack = [fileURLToPath(new URL('../../../build/archive.mjs', import.meta.url)), 'controller', directory];
  const packed = promisify(execFile)(process.execPath, pack, { env: { ...process.env, GZIP: '-1' } });
  const engine = await startEngine(name, ['--images', 'service']);
  async function close(): Promise<void> {
    try {
      await engine.down();
    } finally {
      await removeFolder(directory);
    }
  }
  try {
    await engine.docker('import', await buildOnce('debian-13-image'), 'debian:13');
    const [tree, dropIn] = [join(directory, 'tree'), 'etc/systemd/system/docker.service.d'];
    await mkdir(join(tree, dropIn), { recursive: true });
    const host = `${engine.subnet(0).split('.').slice(0, 2).join('.')}.255.1`;
    const settings = [
      // On AWS, the controller's instance has only the Docker client.
      "ExecCondition=sh -c '! grep -q SKEP_CONTROLLER_OF /var/lib/cloud/instance/user-data.txt'",
      `Environment="DOCKER_OPTS=--registry-mirror=http://${host} --insecure-registry=${host}/32"`,
      `ExecStartPre=-sh -c 'echo ${host} ${ECR_REGISTRY} >>/etc/hosts'`,
      'ExecStartPost=docker load -q -i /images.tar',
    ];
    await writeFile(join(tree, dropIn, 'images.conf'), ['[Service]', ...settings, ''].join('\n'));
    for (const image of images) await engine.docker('tag', SERVICE_IMAGE, image);
    await engine.docker('save', '-o', join(tree, 'images.tar'), SERVICE_IMAGE, ...images);
    await engine.docker('create', '--name', 'image', 'debian:13', '/sbin/init');
    await engine.docker('cp', `${tree}/.`, 'image:/');
    await engine.docker('commit', 'image', INSTANCE_IMAGE);
    await engine.docker('rm', 'image');
    return { engine, directory, host, archive: (await packed).stdout.split('\n')[0] ?? '', close };
  } catch (error) {
    await Promise.allSettled([packed]);
    await close();
    throw error;
  }
}

/** An empty emulated account with real instances, and a directory in which to type commands. */
export async function openLaunchAccount(name: string, behavior: RegionBehavior = {}) {
  const bed = await prepareLaunch(name);
  const calls = createCallRecorder();
  const engine = createHostEngine(bed.engine.dockerHost, systemClock);
  // A database dump needs this capability.
  const hostConfig = await dindHostConfig({ ...NODE_FLAGS, capAdd: [...NODE_FLAGS.capAdd, 'SYS_PTRACE'] });
  const machines = {
    engine: calls.onInstances(engine),
    hostConfig,
    imageOf: () => INSTANCE_IMAGE,
    ...behavior,
  };
  const region = await startRegion(machines, calls.onLaptop);
  const env = {
    ...{ AWS_ENDPOINT_URL: region.url, AWS_REGION: 'eu-west-3', AWS_EC2_METADATA_DISABLED: 'true' },
    ...{ AWS_ACCESS_KEY_ID: 'ASIA123456789012SKEP', AWS_SECRET_ACCESS_KEY: 'test' },
  };
  Object.assign(process.env, env);
  const { openAwsAccount } = await import('../../../src/providers/aws/launcher/open-account.ts');
  const options = { clock: systemClock, random: systemRandom, failpoint: noFailpoint, version: '0.7.0' };
  const account = await openAwsAccount(null, { ...options, signal: new AbortController().signal });
  const cwd = join(bed.directory, 'laptop');
  await mkdir(join(cwd, 'clusters'), { recursive: true });

  const logs = process.env.SKEP_TEST_LOGS;
  const log = (text: string | Buffer): void => void (logs && appendFileSync(join(logs, `${name}.log`), text));
  log(`The emulator is at ${region.url}\n`);

  /** @param line as typed in a shell. `code` is null if a failpoint killed the command */
  async function type(line: string, more: Readonly<Record<string, string>> = {}) {
    const script = line.replace(/^skep /, `exec ${process.execPath} ${launcher} `);
    const child = spawn('sh', ['-c', script], {
      cwd,
      // The recorder tells the commands apart by this token.
      env: { ...process.env, AWS_SESSION_TOKEN: line.split(' ', 2).join('-'), ...more },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let text = '';
    log(`${new Date().toISOString()} $ ${line}\n`);
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (text += chunk)).on('data', log);
    const [code] = (await once(child, 'close')) as [number | null];
    return { code, text };
  }

  return {
    ...bed,
    cwd,
    url: region.url,
    account,
    calls,
    log,
    type,
    /** Returns the output, and rejects unless the command succeeds. */
    async run(line: string, more: Readonly<Record<string, string>> = {}): Promise<string> {
      const { code, text } = await type(line, more);
      if (code !== 0) throw new Error(`${line} exited with ${code}:\n${text}\n${region.said()}`);
      return text;
    },
    async close() {
      account.close();
      await region.end();
      engine.close();
      await bed.close();
    },
  };
}
