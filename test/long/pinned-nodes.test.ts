import { mkdir, rename, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { StatusFile } from '../../src/model/status/status.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import { startSkep } from '../support/real-cluster/controller-process.ts';
import { type RealCluster, startRealCluster } from '../support/real-cluster/real-cluster.ts';

type Stack = NonNullable<StatusFile['status']['stacks']>[number];

/** A service of a stack writes its first row, and has to find it again wherever skep lets it start. */
describe('a service with local data', () => {
  let c: RealCluster;
  let home = '';

  /** On a worker: the only manager has to answer while the node with the data does not. */
  async function write(version: number, constraint = 'node.role==worker'): Promise<void> {
    const to = join(c.workspace.specs, 'stacks/compose.yaml');
    const db = {
      image: SERVICE_IMAGE,
      entrypoint: ['/bin/sh', '-c', 'test -e /data/row || hostname >/data/row; exec sleep 100000'],
      environment: { VERSION: String(version) },
      stop_grace_period: '1s',
      volumes: ['data:/data'],
      deploy: {
        labels: { 'skep.data': 'home' },
        update_config: { monitor: '1s' },
        placement: { constraints: [constraint] },
      },
    };
    await mkdir(dirname(to), { recursive: true });
    await writeFile(`${to}.new`, JSON.stringify({ services: { db }, volumes: { data: {} } }));
    await rename(`${to}.new`, to);
  }
  const until = async (state: Stack['state'], check: (stack: Stack) => boolean = () => true): Promise<Stack> => {
    const find = (file: StatusFile) => file.status.stacks?.find((one) => one.state === state && check(one));
    return find(await c.until(`shop ${state}`, (file) => find(file) !== undefined, 120_000)) as Stack;
  };
  const inspect = (format: string): Promise<string> => c.swarm('service', 'inspect', '-f', format, 'shop_db');
  const tasks = (): Promise<string> => c.swarm('service', 'ps', '-q', 'shop_db');
  const nodeOf = async (): Promise<string> =>
    (await c.swarm('service', 'ps', '-f', 'desired-state=running', '--format', '{{.Node}}', 'shop_db')).trim();
  const rowOn = (node: string): Promise<string> =>
    c.engine.inNode(
      node,
      'run',
      '--rm',
      '-v',
      'shop_data:/data',
      '--entrypoint',
      '/bin/cat',
      SERVICE_IMAGE,
      '/data/row',
    );

  beforeAll(async () => {
    c = await startRealCluster('homes', 9, { managers: 1, workers: { web: 2 } });
  });
  afterAll(() => c?.down());

  it('is pinned to the node where Docker started it, without a restart', async () => {
    await write(1);
    const stacks = [{ name: 'shop', compose: ['stacks/compose.yaml'] }];
    await c.commit({ managers: 1, workers: { web: 2 }, spec: { stacks } });
    await eventually('it has a home', 60_000, async () =>
      (await inspect('{{json .Spec.Labels}}')).includes('skep.home'),
    );
    await until('Healthy');
    home = await nodeOf();
    expect(await inspect('{{json .Spec.TaskTemplate.Placement.Constraints}}')).toBe(
      `["node.role==worker","node.hostname==${home}"]`,
    );
    expect((await tasks()).trim().split('\n'), 'its first task runs on').toHaveLength(1);
  });

  it('keeps its data through each new version', async () => {
    const row = await rowOn(home);
    for (const version of [2, 3]) {
      await write(version);
      await eventually('it is deployed', 60_000, async () =>
        (await inspect('{{json .Spec}}')).includes(`VERSION=${version}`),
      );
      await until('Healthy');
      expect(await nodeOf()).toBe(home);
    }
    expect(await rowOn(home)).toBe(row);
  });

  it('waits while its node is unreachable', async () => {
    const row = await rowOn(home);
    await c.engine.docker('pause', home);
    await until('Degraded', ({ because }) => because.includes(`it waits for ${home}, where its data is`));
    await c.engine.docker('unpause', home);
    await until('Healthy');
    expect(await nodeOf()).toBe(home);
    expect(await rowOn(home)).toBe(row);
  });

  it('does not move to another node until an operator confirms', async () => {
    const other = (await c.nodes('web')).find((node) => node !== home);
    await write(4, `node.hostname==${other}`);
    const { change = '', because } = await until('Held');
    expect(because).toContain(`its files would start shop_db without shop_data of ${home}`);
    expect(await nodeOf()).toBe(home);
    const confirm = startSkep(c.workspace, ['confirm', 'homes', '--change', change], {
      DOCKER_HOST: c.engine.dockerHost,
    });
    expect(await confirm.ended).toBe(0);
    await eventually('it moves', 60_000, async () => (await nodeOf()) === other);
    await until('Healthy');
    expect(await rowOn(home), 'what it left is still there').not.toBe('');
  });
});
