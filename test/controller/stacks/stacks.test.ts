import { existsSync, readFileSync } from 'node:fs';
import { mkdtemp, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { RunProgram } from '../../../src/base/run-program.ts';
import { forwardPacedHints } from '../../../src/controller/stacks/paced-hints.ts';
import { createStacks as create, type StacksOptions } from '../../../src/controller/stacks/stacks.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import type { LiveSettings } from '../../../src/model/stack.ts';
import { type StandInEngine, standInEngine } from '../../support/engine/stand-in-engine.ts';
import { aRef } from '../../support/planner/builders.ts';
import { agreeing } from './support/agreeing.ts';

const NEVER = new AbortController().signal;
const createStacks = (options: StacksOptions) => create({ ...options, run: agreeing(options.run) });
const ref = aRef({ spec: { stacks: [{ name: 'shop', compose: ['shop.yaml'] }] } });
let engine: StandInEngine;
/** What the engine has besides. */
let there: Record<string, unknown> = {};
const step = (hash: string) =>
  ({ kind: 'deploy', stack: 'shop', hash, services: ['shop_web'], kept: {}, first: [], why: 'it is new' }) as const;

let specs = '';
beforeEach(async () => {
  there = {};
  engine = await standInEngine(there);
  specs = await mkdtemp(join(tmpdir(), 'skep-'));
  await writeFile(join(specs, 'shop.yaml'), '');
  await writeFile(join(specs, 'token'), 'ENC[AES256_GCM,data:x] sops');
});
afterEach(() => {
  engine.close();
  return rm(specs, { recursive: true });
});

/** Stands in for docker and sops. `onDeploy` gets the path of the secret's file. */
function programs(
  onDeploy: (secret: string, signal: AbortSignal) => Promise<number>,
  names: readonly string[] = ['web'],
): RunProgram {
  const secrets = { token: { file: join(specs, 'token') } };
  const services = Object.fromEntries(names.map((name) => [name, { image: 'web' }]));
  const file = { services, secrets, networks: { back: {} } };
  return async (program, args, { input = '{}' }, signal) => {
    const answer = (code: number, text = '') => ({
      code,
      stdout: Buffer.from(text),
      stderrSummary: code === 0 ? '' : 'no such network',
    });
    if (program === 'sops') return answer(0, 'opened');
    if (args.includes('config')) return answer(0, JSON.stringify(file));
    if (!args.includes('deploy')) return answer(0, 'Docker version 28.2.2');
    return answer(await onDeploy(JSON.parse(input).secrets.token.file, signal));
  };
}

async function wanted(deployer: ReturnType<typeof createStacks>): Promise<string> {
  const [look] = await deployer.observe(ref, {}, NEVER);
  return look?.desired?.ok ? look.desired.value.hash : '';
}

it('docker receives a decrypted secret in a file that only skep can read, and that is deleted afterward', async () => {
  const seen: unknown[] = [];
  let path = '';
  const run = programs(async (secret) => {
    path = secret;
    seen.push(readFileSync(secret, 'utf8'), (await stat(secret)).mode & 0o777);
    return 0;
  });
  const deployer = createStacks({ specs, env: {}, run });
  const ended = new Promise((resolve) => deployer.hints(resolve, NEVER));
  deployer.start(ref, engine.provider, step(await wanted(deployer)), NEVER);
  await ended;
  expect(seen).toEqual(['opened', 0o600]);
  expect(existsSync(path)).toBe(false);
  expect(await deployer.observe(ref, {}, NEVER)).toMatchObject([
    { inProgress: null, last: { kind: 'deploy', problem: null } },
  ]);
});

it('a step makes all of its own requests on one connection, and has another ready for the docker client', async () => {
  const dial = vi.fn(engine.provider.dial);
  const deployer = createStacks({ specs, env: {}, run: programs(async () => 0) });
  const hash = await wanted(deployer);
  const clean = { kind: 'clean-deployment', stack: 'shop', hash, services: [], why: 'it is healthy' } as const;
  const dials: number[] = [];
  for (const next of [step(hash), clean]) {
    const ended = new Promise((resolve) => deployer.hints(resolve, NEVER));
    deployer.start(ref, { ...engine.provider, dial }, next, NEVER);
    await ended;
    expect(await deployer.observe(ref, {}, NEVER)).toMatchObject([{ last: { kind: next.kind, problem: null } }]);
    dials.push(dial.mock.calls.length);
    dial.mockClear();
  }
  expect(dials).toEqual([2, 1]);
});

it("a provider's hints wait while services are submitted, and the end of the submission does not", async () => {
  const delays: (number | undefined)[] = [];
  let hint = (_: ClusterName): void => {};
  const infrastructure = {
    hints(onHint: typeof hint) {
      hint = onHint;
    },
  };
  const run = programs(async () => {
    hint(ref.cluster);
    hint(ref.cluster.slice(0, -1) as ClusterName);
    return 0;
  });
  const deployer = createStacks({ specs, env: {}, run });
  forwardPacedHints([{ infrastructure }], deployer, (_, delayMs) => delays.push(delayMs), NEVER);
  const ended = new Promise((resolve) => deployer.hints(resolve, NEVER));
  deployer.start(ref, engine.provider, step(await wanted(deployer)), NEVER);
  await ended;
  hint(ref.cluster);
  expect(delays).toEqual([1_000, undefined, 0, undefined]);
});

it('the next observation reports why docker rejected a stack', async () => {
  const deployer = createStacks({ specs, env: {}, run: programs(async () => 1) });
  const ended = new Promise((resolve) => deployer.hints(resolve, NEVER));
  deployer.start(ref, engine.provider, step(await wanted(deployer)), NEVER);
  await ended;
  expect(await deployer.observe(ref, {}, NEVER)).toMatchObject([{ last: { problem: 'no such network' } }]);
});

it('a deployment error names the services that docker skipped because of it', async () => {
  const deployer = createStacks({ specs, env: {}, run: programs(async () => 1, ['api', 'web', 'zed']) });
  const [look] = await deployer.observe(ref, {}, NEVER);
  const services = look?.desired?.ok ? look.desired.value.services : [];
  there['GET /services'] = [{ Spec: { Name: 'shop_api', Labels: { 'skep.deployed': services[0]?.hash } } }];
  const ended = new Promise((resolve) => deployer.hints(resolve, NEVER));
  const names = services.map(({ name }) => name);
  deployer.start(ref, engine.provider, { ...step(await wanted(deployer)), services: names }, NEVER);
  await ended;
  expect(await deployer.observe(ref, {}, NEVER)).toMatchObject([
    { last: { problem: 'no such network; not deployed: shop_web, shop_zed' } },
  ]);
});

it('a hung deployment is aborted when a new one starts, and no operation outlives the controller', async () => {
  let begun = 0;
  let isOver = 0;
  const run = programs(
    (_, signal) =>
      new Promise((resolve) => {
        begun += 1;
        signal.addEventListener('abort', () => {
          isOver += 1;
          resolve(1);
        });
      }),
  );
  const deployer = createStacks({ specs, env: {}, run });
  const hash = await wanted(deployer);
  const until = async (count: number) => {
    while (begun < count) await new Promise((resolve) => setTimeout(resolve, 5));
  };
  deployer.start(ref, engine.provider, step(hash), NEVER);
  await until(1);
  deployer.start(ref, engine.provider, step(hash), NEVER);
  await until(2);
  expect(isOver).toBe(1);
  await deployer.close();
  expect(isOver).toBe(2);
});

it('the docker client receives its credentials, but no environment variables that a service could read', async () => {
  const auths = { 'r.test': { auth: 'YTpi' } };
  await writeFile(join(specs, 'config.json'), JSON.stringify({ auths }));
  const seen: unknown[] = [];
  const stand = programs(async () => 0);
  const run: RunProgram = async (program, args, options, signal) => {
    if (program === 'docker') seen.push(options.env);
    const folder = args[args.indexOf('--config') + 1] ?? '';
    if (args.includes('deploy')) seen.push(JSON.parse(readFileSync(join(folder, 'config.json'), 'utf8')));
    return stand(program, args, options, signal);
  };
  const env = { DOCKER_CONFIG: specs, AWS_SECRET_ACCESS_KEY: 'key', PATH: '/bin' };
  const deployer = createStacks({ specs, env, run });
  const stacks = [{ name: 'shop', compose: ['shop.yaml'], registryAuth: true }];
  const ended = new Promise((resolve) => deployer.hints(resolve, NEVER));
  deployer.start(aRef({ spec: { stacks } }), engine.provider, step(await wanted(deployer)), NEVER);
  await ended;
  expect(seen.pop()).toEqual({ auths });
  expect(new Set(seen.map((one) => JSON.stringify(one)))).toEqual(new Set(['{}']));
});

it('tasks that Docker gave up on are restarted, because an identical deployment would start none', async () => {
  const asked: string[] = [];
  const answer = programs(async () => 0);
  const run: RunProgram = (program, args, ...rest) => {
    asked.push(args.join(' '));
    return answer(program, args, ...rest);
  };
  const deployer = createStacks({ specs, env: {}, run });
  const ended = new Promise((resolve) => deployer.hints(resolve, NEVER));
  deployer.start(ref, engine.provider, { ...step(await wanted(deployer)), forceRestart: ['shop_web'] }, NEVER);
  await ended;
  expect(asked.at(-1)).toMatch(/ service update --detach=true --force shop_web$/);
});

it('followed images get the digests that their tags point to, and the record stores them for planning', async () => {
  const stacks = [{ name: 'shop', compose: ['shop.yaml'], images: 'Follow' }];
  const follower = aRef({ spec: { provider: 'local', stacks } });
  const digests = { web: 'sha256:1' };
  const followed = {
    follow: async () => ({ digests, notices: ['late'] }),
    forget() {},
    changed: () => ['demo shop'],
    close: async () => {},
  };
  let image = '';
  const stand = programs(async () => 0);
  const run: RunProgram = (program, args, options, signal) => {
    if (args.includes('deploy')) image = JSON.parse(options.input ?? '').services.web.image;
    return stand(program, args, options, signal);
  };
  const deployer = createStacks({ specs, env: {}, run, followed });
  const [look] = await deployer.observe(follower, {}, NEVER);
  const desired = look?.desired?.ok ? look.desired.value : null;
  expect(desired).toMatchObject({
    followed: { images: digests, filesHash: await wanted(deployer) },
    services: [{ image: 'web' }],
  });
  expect(look?.notices).toContain('late');
  expect(await deployer.changed()).toEqual(['demo']);
  const ended = new Promise((resolve) => deployer.hints(resolve, NEVER));
  deployer.start(follower, engine.provider, step(desired?.hash ?? ''), NEVER);
  await ended;
  expect(image).toBe('web:latest@sha256:1');
  const [planned] = await createStacks({ specs, env: {}, run }).observe(follower, { shop: { images: digests } }, NEVER);
  expect(planned?.desired).toEqual(look?.desired);
});

/** Deploys the stack and returns the client's arguments, its file, and how it went. */
async function deployed(kept: LiveSettings = {}) {
  const asked: { args: readonly string[]; file: { services: Record<string, object> } }[] = [];
  const stand = programs(async () => 0);
  const run: RunProgram = async (program, args, options, signal) => {
    if (args.includes('deploy')) asked.push({ args, file: JSON.parse(options.input ?? '') });
    const ran = await stand(program, args, options, signal);
    return args.includes('deploy') ? { ...ran, stderr: 'a warning of the engine' } : ran;
  };
  const deployer = createStacks({ specs, env: {}, run });
  const ended = new Promise((resolve) => deployer.hints(resolve, NEVER));
  deployer.start(ref, engine.provider, { ...step(await wanted(deployer)), kept }, NEVER);
  await ended;
  const [look] = await deployer.observe(ref, {}, NEVER);
  return { last: look?.last, ...asked[0] };
}

it('docker resolves the current image of a service again, so that its platforms are preserved', async () => {
  const image = `web:latest@sha256:${'0'.repeat(64)}`;
  const TaskTemplate = { ContainerSpec: { Image: image }, Placement: { Platforms: [{ OS: 'linux' }] } };
  there['GET /services'] = [{ Spec: { Name: 'shop_web', Labels: { 'com.docker.stack.image': 'web' }, TaskTemplate } }];
  const { args, file, last } = await deployed({ shop_web: { constraints: [], labels: {} } });
  expect(args).toContain('--resolve-image=always');
  expect(file?.services.web).toMatchObject({ image, deploy: { labels: { 'skep.image': 'web' } } });
  expect(last).toMatchObject({ problem: null, notices: ['a warning of the engine'] });
});

it('nothing is deployed while docker cannot update a network to match the compose file', async () => {
  there['GET /networks'] = [{ Name: 'shop_back', Driver: 'overlay', Internal: true }];
  expect(await deployed()).toEqual({
    last: expect.objectContaining({ problem: expect.stringContaining('network shop_back is internal') }),
  });
});

it('no registry is queried for the images of a simulated cluster', async () => {
  const follow = vi.fn();
  const followed = { follow, forget() {}, changed: () => [], close: async () => {} };
  const deployer = createStacks({ specs, env: {}, run: programs(async () => 0), followed });
  const stacks = [{ name: 'shop', compose: ['shop.yaml'], images: 'Follow' }];
  const [look] = await deployer.observe(aRef({ spec: { provider: 'simulated', stacks } }), {}, NEVER);
  expect(look?.desired).toMatchObject({ ok: true });
  expect(follow).not.toHaveBeenCalled();
});
