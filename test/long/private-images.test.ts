import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import { type Registry, startRegistry } from '../support/engine/registry.ts';
import { startSkep } from '../support/real-cluster/controller-process.ts';
import { type RealCluster, startRealCluster } from '../support/real-cluster/real-cluster.ts';

const PLATFORMS = '{{json .Spec.TaskTemplate.Placement.Platforms}}';

/** A real registry whose logins run out, as those of clouds do within hours. */
describe('a stack with a private image', () => {
  let c: RealCluster;
  let registry: Registry;
  const overrides = (web: number, stacks: readonly object[] = []) => ({
    managers: 1 as const,
    workers: { web },
    spec: { stacks, engine: { config: { 'insecure-registries': ['10.0.0.0/8'] } } },
  });
  const shop = { name: 'shop', compose: ['stacks/shop.yaml'], registryAuth: true };
  /** Two services with a task on each worker. */
  async function write(version: string): Promise<void> {
    const deploy = { mode: 'global', placement: { constraints: ['node.role==worker'] } };
    const service = { image: `${registry.address}/web:1`, command: ['sleep', '100000'], deploy };
    const services = { web: service, api: { ...service, environment: { version } } };
    await writeFile(join(c.workspace.specs, 'stacks/shop.yaml'), JSON.stringify({ services }));
  }
  const until = (state: string, tasks: number, check = (_: string) => true) =>
    c.until(`${state} with ${tasks}`, ({ status: { stacks: [stack] = [] } }) =>
      Boolean(stack && stack.state === state && stack.declared === tasks && check(stack.because)),
    );
  const running = async (service: string): Promise<readonly string[]> =>
    (await c.swarm('service', 'ps', '-q', '--filter', 'desired-state=running', service)).split('\n');
  function renew(password: string): void {
    registry.setPassword(password);
    registry.logIn(password);
  }

  beforeAll(async () => {
    c = await startRealCluster('pi', 9, overrides(1));
    const [a, b] = c.engine.subnet(0).split('.');
    registry = startRegistry(`${a}.${b}.255.1:5443`);
    await c.swarm('login', '-u', 'skep', '-p', 'first', registry.address);
    await c.swarm('tag', SERVICE_IMAGE, `${registry.address}/web:1`);
    await c.swarm('push', '-q', `${registry.address}/web:1`);
    await c.swarm('logout', registry.address);
    await c.controller.stop();
    c.restart({ DOCKER_CONFIG: registry.login });
    await mkdir(join(c.workspace.specs, 'stacks'));
  });
  afterAll(async () => {
    registry?.close();
    await c?.down();
  });

  it('keeps the tasks of an unchanged service when the registry login changes', async () => {
    await write('1');
    await c.commit(overrides(1, [shop]));
    await until('Healthy', 2);
    const [web, api] = [await running('shop_web'), await running('shop_api')];
    renew('second');
    await write('2');
    await expect.poll(() => running('shop_api'), { timeout: 60_000 }).not.toEqual(api);
    await until('Healthy', 2);
    expect(await running('shop_web')).toEqual(web);
    // Docker forgets for which platforms an image is when it is not asked anew.
    expect(await c.swarm('service', 'inspect', '-f', PLATFORMS, 'shop_api')).toContain('"OS":"linux"');
  });

  it('returns to the deployed digest after its image is changed manually', async () => {
    const image = () => c.swarm('service', 'inspect', '-f', '{{.Spec.TaskTemplate.ContainerSpec.Image}}', 'shop_web');
    const deployed = await image();
    expect(deployed).toContain('@sha256:');
    await c.swarm('create', '--name', 'hotfix', SERVICE_IMAGE);
    await c.swarm('commit', '--change', 'LABEL hotfix=1', 'hotfix', `${registry.address}/web:hotfix`);
    await c.swarm('login', '-u', 'skep', '-p', 'second', registry.address);
    await c.swarm('push', '-q', `${registry.address}/web:hotfix`);
    const update = ['service', 'update', '--detach', '--with-registry-auth'];
    await c.swarm(...update, '--image', `${registry.address}/web:hotfix`, 'shop_web');
    await c.swarm('logout', registry.address);
    await expect.poll(image, { timeout: 90_000 }).toBe(deployed);
    await until('Healthy', 2);
  });

  it('gets a new image when its tag moves and images is Follow', async () => {
    const digest = () => c.swarm('service', 'inspect', '-f', '{{.Spec.TaskTemplate.ContainerSpec.Image}}', 'shop_web');
    await c.commit(overrides(1, [{ ...shop, images: 'Follow' }]));
    await until('Healthy', 2);
    const [web, before] = [await running('shop_web'), await digest()];
    await c.swarm('create', '--name', 'next', SERVICE_IMAGE);
    await c.swarm('commit', '--change', 'LABEL version=2', 'next', `${registry.address}/web:1`);
    await c.swarm('login', '-u', 'skep', '-p', 'second', registry.address);
    await c.swarm('push', '-q', `${registry.address}/web:1`);
    await c.swarm('logout', registry.address);
    // A controller that begins asks at once, and later every five minutes.
    await c.controller.stop();
    c.restart({ DOCKER_CONFIG: registry.login });
    await expect.poll(digest, { timeout: 60_000 }).not.toBe(before);
    await until('Healthy', 2);
    expect(await running('shop_web')).not.toEqual(web);
  });

  it('pulls its image on a new node with a fresh login, without restarting a task', async () => {
    const web = await running('shop_web');
    renew('third');
    await c.commit(overrides(2, [shop]));
    await until('Healthy', 4);
    expect(await running('shop_web')).toEqual(expect.arrayContaining([...web]));
  });

  it('reports where to log in when the registry denies access, and continues after a login and a retry', async () => {
    const web = await running('shop_web');
    registry.setPassword('fourth');
    await c.commit(overrides(3, [shop]));
    await until('Degraded', 6, (because) => because.includes('run docker login on the controller host'));
    registry.logIn('fourth');
    await startSkep(c.workspace, ['retry', 'pi'], { DOCKER_HOST: c.engine.dockerHost }).ended;
    await until('Healthy', 6);
    expect(await running('shop_web')).toEqual(expect.arrayContaining([...web]));
  });
});
