import { execFileSync } from 'node:child_process';
import { mkdir, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { StatusFile } from '../../../src/model/status/status.ts';
import { SERVICE_IMAGE } from '../engine/real-engine.ts';
import { startRegistry } from '../engine/registry.ts';
import { startSkep } from './controller-process.ts';
import { startRealCluster } from './real-cluster.ts';

export type Stack = NonNullable<StatusFile['status']['stacks']>[number];

/** Calls a service about five times a second, and prints `SECONDS ANSWER` or `SECONDS failed`. */
const CLIENT = `while :; do
  answer=$(busybox timeout 2 busybox wget -q -O - http://$0:8080/ 2>/dev/null) || answer=failed
  read now rest </proc/uptime; echo $now $answer; sleep 0.2
done`;

/** A real swarm with the stack `shop`, whose files are in git and whose images are in a private registry. */
export async function startReleaseCluster(name: string, subnet: number, fields: object) {
  const engineConfig = { engine: { config: { 'insecure-registries': ['10.0.0.0/8'] } } };
  const specWith = (stacks: readonly object[]) => ({
    managers: 1 as const,
    workers: { web: 1 },
    spec: { stacks, ...engineConfig },
  });
  const cluster = await startRealCluster(name, subnet, specWith([]));
  const { workspace, engine } = cluster;
  const [a, b] = engine.subnet(0).split('.');
  const registry = startRegistry(`${a}.${b}.255.1:5443`);
  const restart = () => cluster.restart({ DOCKER_CONFIG: registry.login });
  const git = (...args: string[]): string =>
    execFileSync('git', ['-C', workspace.specs, '-c', 'user.name=dev', '-c', 'user.email=dev@example.com', ...args], {
      encoding: 'utf8',
    });
  const stack = async () => (await workspace.statusOf(name))?.status.stacks?.[0];
  async function until(what: string, check: (stack: Stack) => unknown): Promise<Stack> {
    const file = await cluster.until(
      what,
      ({ status: { stacks: [first] = [] } }) => Boolean(first && check(first)),
      40_000,
    );
    return file.status.stacks?.[0] as Stack;
  }
  const declare = (more: object = {}) =>
    cluster.commit(
      specWith([{ name: 'shop', compose: ['stacks/shop/compose.yaml'], registryAuth: true, ...fields, ...more }]),
    );
  await cluster.controller.stop();
  restart();
  await mkdir(join(workspace.specs, 'stacks/shop'), { recursive: true });
  git('init', '-q');
  await cluster.swarm('create', '--name', 'base', SERVICE_IMAGE);
  let hasStack = false;

  return {
    cluster,
    registry,
    git,
    until,
    stack,
    declare,
    image: (tag: string): string => `${registry.address}/web:${tag}`,
    /** Pushes an image with the variable `VERSION`, which no node retains. With `platform`, the image only claims it. */
    async push(tag: string, version = tag, platform?: string): Promise<void> {
      const image = `${registry.address}/web:${tag}`;
      const build = platform
        ? `docker export base | docker import --platform ${platform} --change "ENV VERSION=$1" - $0`
        : 'docker commit --change "ENV VERSION=$1" base $0';
      const script = `${build} && docker --config /tmp/login login -u skep -p first ${registry.address} && docker --config /tmp/login push -q $0 && docker rmi $0`;
      await engine.docker('exec', await cluster.node('managers'), 'sh', '-c', script, image, version);
    },
    /** Commits these files of the stack, and waits until the controller has seen them. */
    async release(subject: string, files: Readonly<Record<string, string | object>>): Promise<void> {
      const before = (await stack())?.hash;
      for (const [file, content] of Object.entries(files)) {
        const path = join(workspace.specs, 'stacks/shop', file);
        await writeFile(`${path}.new`, typeof content === 'string' ? content : JSON.stringify(content, null, 1));
        await rename(`${path}.new`, path);
      }
      if (!hasStack) await declare();
      hasStack = true;
      git('add', '-A');
      git('commit', '-qm', subject);
      // While git has its lock, the stack waits without a hash.
      await until(`seen: ${subject}`, ({ hash, state }) => hash !== before && (hash || state !== 'Waiting'));
    },
    async skep(...args: string[]): Promise<{ code: number | string; output: string }> {
      const process = startSkep(workspace, args, { DOCKER_HOST: engine.dockerHost });
      return { code: await process.ended, output: process.log() };
    },
    async killController(): Promise<void> {
      await cluster.controller.kill();
      restart();
    },
    /** Starts a client of a service. Each call of the result summarizes the requests since the previous one. */
    async startClient(service: string) {
      const container = `client-${service}`;
      await cluster.swarm(
        'run',
        '-d',
        '--name',
        container,
        '--network',
        'shop_default',
        SERVICE_IMAGE,
        'sh',
        '-c',
        CLIENT,
        service,
      );
      let read = 0;
      return async () => {
        const lines = (await cluster.swarm('logs', container)).split('\n').filter(Boolean);
        const requests = lines.slice(read).map((line) => line.split(' '));
        const before = (index: number): number => Number(lines[read + index - 1]?.split(' ')[0] ?? requests[0]?.[0]);
        const gaps = requests.flatMap(([at, answer], index) => (answer === 'failed' ? Number(at) - before(index) : []));
        read = lines.length;
        const outageS = Number(gaps.reduce((sum, gap) => sum + gap, 0).toFixed(1));
        return { requests: requests.length, failed: gaps.length, outageS, answer: requests.at(-1)?.[1] };
      };
    },
    async down(): Promise<void> {
      registry.close();
      await cluster.down();
    },
  };
}
