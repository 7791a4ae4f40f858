import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Difference } from '../../src/model/plan.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { FULL_SERVICE, SERVICE_CHANGES } from '../support/engine/service-changes.ts';
import { startSkep } from '../support/real-cluster/controller-process.ts';
import { type RealCluster, startRealCluster } from '../support/real-cluster/real-cluster.ts';

interface Service {
  readonly Version: { readonly Index: number };
  readonly Spec: {
    readonly Name: string;
    readonly Labels: Readonly<Record<string, string>>;
    readonly TaskTemplate: { readonly ContainerSpec: { readonly Mounts?: { readonly Target: string }[] } };
  };
}

/** One service for each change, all in one stack on one node, and none with a running task. */
describe('drift of a service on a real engine', () => {
  let c: RealCluster;
  let node: string;
  const rows = SERVICE_CHANGES.map((change, i) => ({
    ...change,
    title: change.commands.join('; ').replaceAll(/--detach | \$S/g, ''),
    key: `s${i}`,
    name: `table_s${i}`,
  }));
  const overrides = (stacks: readonly object[]) => ({ managers: 1 as const, workers: {}, spec: { stacks } });
  const shell = (lines: readonly string[]) => c.engine.docker('exec', node, 'sh', '-ec', lines.join('\n'));
  async function services(): Promise<ReadonlyMap<string, Service>> {
    const all = JSON.parse(await shell(['docker service inspect $(docker service ls -q)'])) as readonly Service[];
    // `docker service update` sorts the mounts, whose order has no meaning.
    for (const { Spec } of all)
      Spec.TaskTemplate.ContainerSpec.Mounts?.sort((a, b) => a.Target.localeCompare(b.Target));
    return new Map(all.map((service) => [service.Spec.Name, service]));
  }
  const untilStack = (state: string, since = '') =>
    c.until(
      `the stack is ${state}`,
      ({ status }) => status.stacks?.some((one) => one.state === state && one.since > since) === true,
      240_000,
    );
  /** Subject → change. */
  async function plan(): Promise<ReadonlyMap<string, string>> {
    const run = startSkep(c.workspace, ['plan', '--output', 'json'], { DOCKER_HOST: c.engine.dockerHost });
    expect(await run.ended, run.log()).toBe(0);
    const { plans } = JSON.parse(run.log()) as { plans: { differences: Difference[] }[] };
    return new Map(plans.flatMap(({ differences }) => differences.map(({ subject, change }) => [subject, change])));
  }
  /** Without what skep adds when it restores an image. */
  function specOf(service: Service | undefined): object {
    const { 'skep.image': _, ...Labels } = service?.Spec.Labels ?? {};
    return { ...service?.Spec, Labels };
  }

  let declared: ReadonlyMap<string, Service>;
  let changed: ReadonlyMap<string, Service>;
  let corrected: ReadonlyMap<string, Service>;
  let planned: ReadonlyMap<string, string>;

  beforeAll(async () => {
    c = await startRealCluster('sd', 5, overrides([]));
    node = await c.node('managers');
    await shell([
      'docker network create -d overlay other',
      ...['table_settings', 'other'].map((name) => `echo 1 | docker config create ${name} -`),
      ...['table_key', 'other'].map((name) => `echo 1 | docker secret create ${name} -`),
    ]);
    const compose = {
      services: Object.fromEntries(rows.map(({ key, service }) => [key, { ...FULL_SERVICE, ...service }])),
      networks: { back: {} },
      volumes: { data: {} },
      configs: { settings: { name: 'table_settings', external: true } },
      secrets: { key: { name: 'table_key', external: true } },
    };
    await mkdir(join(c.workspace.specs, 'stacks'));
    await writeFile(join(c.workspace.specs, 'stacks/table.yaml'), JSON.stringify(compose));
    await c.commit(overrides([{ name: 'table', compose: ['stacks/table.yaml'] }]));
    // The autoscaled service starts with a replica that no node can take.
    const live = rows.find(({ commands }) => commands[0]?.includes('--replicas 0'));
    await c.until('the services exist', ({ status }) => /has 0 of 1/.test(status.stacks?.[0]?.because ?? ''), 240_000);
    await shell([`docker service scale --detach ${live?.name}=0`]);
    await untilStack('Healthy');
    await c.controller.stop();
    declared = await services();

    await shell(
      rows.flatMap(({ key, name, commands }) => [
        `S=${name} KEY=${key}`,
        ...commands.map((command) => `docker service ${command} >/dev/null`),
      ]),
    );
    changed = await services();
    planned = await plan();
    const since = new Date().toISOString();
    // On a busy machine, a reconciliation of 100 services outlasts the short lease of the tests.
    c.restart({ SKEP_TEST_LEASE_TIMES: '8' });
    await untilStack('Healthy', since);
    corrected = await services();
  }, 900_000);
  afterAll(() => c?.down());

  it('has a row for every option of docker service update', async () => {
    const options = [...(await shell(['docker service update --help'])).matchAll(/^ +(?:-\w, )?(--[a-z-]+)/gm)];
    const used = new Set(rows.flatMap(({ commands }) => commands.flatMap((command) => command.split(' '))));
    expect(options.length).toBeGreaterThan(80);
    expect(options.map(([, option = '']) => option).filter((option) => !used.has(option))).toEqual([]);
  });

  it.each(rows.filter(({ reported }) => reported !== null))(
    'is reported and reverted: $title',
    ({ name, reported }) => {
      expect(planned.get(`service ${name}`)?.replace('differs from its files: ', '')).toBe(reported);
      expect(specOf(corrected.get(name))).toEqual(specOf(declared.get(name)));
    },
  );

  it.each(rows.filter(({ reported }) => reported === null))('is not reported for: $title', ({ name }) => {
    expect(planned.get(`service ${name}`)).toBeUndefined();
    expect(corrected.get(name)?.Version).toEqual(changed.get(name)?.Version);
  });

  it('is gone from the plan after the correction', async () => {
    expect([...(await plan())]).toEqual([]);
  });

  it('is reverted while the controller runs, also when a rollback brings it back', async () => {
    const name = rows[0]?.name ?? '';
    const isRestored = async () =>
      (await shell([`docker service inspect -f '{{.Spec.TaskTemplate.ContainerSpec.Image}}' ${name}`])) ===
      FULL_SERVICE.image;
    const since = new Date().toISOString();
    await shell([`docker service rollback --detach ${name}`]);
    await eventually('the image is restored', 60_000, isRestored);
    await untilStack('Healthy', since);
    expect(c.controller.log()).toContain(`changed manually: ${name} (${rows[0]?.reported})`);
  });
});
