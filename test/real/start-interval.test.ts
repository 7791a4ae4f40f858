import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../support/engine/docker-oracle.ts';
import { SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import { startOneNodeSite } from '../support/real-cluster/one-node-site.ts';

const IMAGE = 'localhost:1/app:1';
/** `notes` has a volume, so it stops first. The check of `early` passes eight seconds before it listens. */
const SERVICES = ['notes', 'early'] as const;

/** Shell code that uses this much CPU time, however fast the machine is. */
const burn = (seconds: number): string => `(ulimit -t ${seconds}; while :; do :; done)`;

describe("health checks with Docker's default interval, on one real node", () => {
  let site: Awaited<ReturnType<typeof startOneNodeSite>>;

  async function deploy(version: string, ...flags: readonly string[]): Promise<void> {
    const service = (delay: number, test: string) => ({
      image: IMAGE,
      entrypoint: ['sh', '-c', `sleep ${delay}; exec caddy respond --listen :8080 --body ${version}`],
      healthcheck: { test },
      deploy: { endpoint_mode: 'dnsrr' },
    });
    const notes = { ...service(0, 'wget -qO /dev/null http://127.0.0.1:8080/'), volumes: ['data:/data'] };
    const project = join(site.cluster.workspace.specs, '../shop');
    await mkdir(project, { recursive: true });
    await writeFile(
      join(project, 'compose.yaml'),
      JSON.stringify({ services: { notes, early: service(8, 'test -d /') }, volumes: { data: {} } }),
    );
    expect(await site.skep(['deploy', 'probes', project, '--yes', ...flags])).toMatchObject({ code: 0 });
  }

  async function expectNoFailure(answer: string, change: () => Promise<void>): Promise<void> {
    const clients = SERVICES.map((key) => site.startClient(`${key}.test`));
    await change();
    expect(await Promise.all(clients.map((stop) => stop()))).toMatchObject(Array(2).fill({ failures: [], answer }));
    for (const key of SERVICES) {
      const id = await site.cluster.swarm('ps', '-lqf', `name=shop_${key}`);
      const check = JSON.parse(await site.cluster.swarm('inspect', '-f', '{{json .Config.Healthcheck}}', id));
      expect(check).toMatchObject({ StartInterval: 250e6, StartPeriod: 30e9 });
    }
  }

  beforeAll(async () => {
    site = await startOneNodeSite(
      'probes',
      9,
      SERVICES.map((key) => `${key}.test`),
    );
    const build = 'docker create --name app $0 && docker cp - app:/ </proxy.tar && docker commit app $1';
    await site.cluster.engine.docker('exec', site.node, 'sh', '-c', build, SERVICE_IMAGE, IMAGE);
    await deploy('1', ...SERVICES.flatMap((key) => ['--route', `${key}.test=${key}:8080`]));
    for (const key of SERVICES) await eventually(`${key} is served`, 120_000, () => site.post(`${key}.test`));
  });
  afterAll(() => site?.down());

  it('lose no request in a release', () => expectNoFailure('2', () => deploy('2')));

  it('lose no request in a rollback', () =>
    expectNoFailure('1', async () =>
      expect(await site.skep(['rollback', 'probes', '--yes-i-know', 'probes'])).toMatchObject({ code: 0 }),
    ));

  // Docker pauses between the end of one probe and the next, so the start gets more than half of the core.
  it('do not starve a start on one core, even if they are costly', async () => {
    const app = {
      image: IMAGE,
      entrypoint: ['sh', '-c', `${burn(4)}; exec caddy respond --listen :8080`],
      healthcheck: { test: `${burn(2)}; wget -qO /dev/null http://127.0.0.1:8080/` },
      deploy: { endpoint_mode: 'dnsrr', resources: { limits: { cpus: '1' } } },
    };
    const project = join(site.cluster.workspace.specs, '../costly');
    await mkdir(project, { recursive: true });
    await writeFile(join(project, 'compose.yaml'), JSON.stringify({ services: { app } }));
    expect(await site.skep(['deploy', 'probes', project, '--yes'])).toMatchObject({ code: 0 });

    const ids = (await site.cluster.swarm('ps', '-aqf', 'name=costly_app')).split('\n');
    expect(ids).toHaveLength(1);
    const [{ Config, HostConfig, State }] = JSON.parse(await site.cluster.swarm('inspect', ...ids));
    expect([Config.Healthcheck.StartInterval, HostConfig.NanoCpus]).toEqual([1e9, 1e9]);
    const probes = (State.Health.Log as readonly { ExitCode: number; End: string }[]).map(({ ExitCode, End }) => ({
      hasPassed: ExitCode === 0,
      endedMs: Date.parse(End) - Date.parse(State.StartedAt),
    }));
    console.log(JSON.stringify(probes));
    // A failed probe has competed with the start.
    expect(probes[0]?.hasPassed).toBe(false);
    // It takes about 10 s on an idle machine. Without a start interval, the first probe would only begin at 30 s.
    expect(probes.find(({ hasPassed }) => hasPassed)?.endedMs).toBeLessThan(30_000);
  });
});
