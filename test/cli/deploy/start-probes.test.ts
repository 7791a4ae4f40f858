import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { ok } from '../../../src/base/result.ts';
import { runProgram } from '../../../src/base/run-program.ts';
import { diskEntries } from '../../../src/compose/project/entries.ts';
import { renderProject } from '../../../src/compose/render-project.ts';
import { renderRelease } from '../../../src/compose/render-release.ts';
import { stacksSchema } from '../../../src/model/cluster-spec/stacks-schema.ts';
import { LABEL } from '../../../src/model/swarm/labels.ts';
import { localReleaseStore } from '../../../src/spec-files/delivery/local-release-store.ts';
import { aService, aSwarm } from '../../support/planner/builders.ts';
import { aBuiltProject } from '../support/built-project.ts';
import { aController, aNode, aStatus, put, putStatus } from '../support/status-builder.ts';

const test = ['CMD', 'curl', 'http://localhost/'];
const API = { image: 'api:1', healthcheck: { test } };
const SUPPLIED = ['30s', '250ms'];
const NONE = [undefined, undefined];

async function aProbedProject(services: object) {
  const project = await aBuiltProject(services);
  const { dir, context } = project.harness;
  const paths = { specs: project.path(''), status: join(dir, 'status'), state: join(dir, '.skep') };

  /** As the controller does. */
  async function render() {
    const entry = stacksSchema.element.parse(project.entry());
    const access = { directory: paths.specs, run: runProgram, decrypt: () => Promise.reject(new Error('no key')) };
    const release = (await localReleaseStore('prod', paths).read()).releaseOf(entry.name);
    const result = await (entry.released
      ? renderRelease(entry, JSON.stringify(release), access, context.signal)
      : renderProject(entry, { ...access, read: diskEntries(paths.specs) }, context.signal));
    if (!result.ok) throw new Error(result.problem);
    return result.value;
  }
  return {
    ...project,
    render,
    /** Deploys, and returns each service's start period and start interval. */
    async release(...flags: string[]) {
      await project.run('--yes', ...flags);
      const rendered = Object.entries((await render()).file.services);
      return Object.fromEntries(
        rendered.map(([key, { healthcheck: check }]) => [key, [check?.start_period, check?.start_interval]]),
      );
    },
    setEngines(versions: readonly string[], more: Parameters<typeof aStatus>[1] = {}) {
      const swarm = { id: 'swarm1', engineVersions: Object.fromEntries(versions.map((version) => [version, 1])) };
      return putStatus(
        dir,
        aStatus('prod', { provider: 'local', nodes: [aNode('m1', { role: 'manager' })], swarm, ...more }),
      );
    },
    // The command would wait for a controller that is alive.
    setController: (version: string) =>
      put(dir, 'status/_controller.json', aController({ version, beatAt: '2020-01-01T00:00:00.000Z' })),
  };
}

describe('the start interval of a health check', () => {
  it('is supplied for new services, except a database, and never replaces a written value', async () => {
    const { build, release, render, read } = await aProbedProject({
      web: { build: '.' },
      api: API,
      own: { ...API, healthcheck: { test, start_period: '1m', start_interval: '2s' } },
      db: { ...API, image: 'postgres:17' },
      cache: { image: 'redis', healthcheck: { test, start_period: '9s', start_interval: '1s' } },
    });
    await build({ Healthcheck: { Test: test } });
    expect(await release()).toEqual({
      web: SUPPLIED,
      api: SUPPLIED,
      own: ['60s', '2s'],
      db: NONE,
      cache: ['9s', '1s'],
    });
    expect(read('prod.yaml')).not.toMatch(/start|probe/i);
    // Without the supplied period, it would be 95 s.
    expect((await render()).desired.services[0]?.startup?.patienceMs).toBe(125_000);
  });

  it("leaves an image's values to Docker, even if the file replaces its test", async () => {
    const { build, release } = await aProbedProject({ web: { build: '.', healthcheck: { test } } });
    await build({ Healthcheck: { Test: test, StartPeriod: 120e9 } });
    expect(await release()).toEqual({ web: [undefined, '1s'] });
    await build({ Healthcheck: { Test: test, StartInterval: 3e9 } });
    expect(await release()).toEqual({ web: ['30s', undefined] });
  });

  it("is only passed on in edition 1, where the plan's edit takes effect", async () => {
    const { run, edit, release } = await aProbedProject({ api: API });
    expect(await run('--yes', '--edition', '1')).toContain('after 30s: set start_period: 30s and start_interval: 1s');
    await edit({ api: { ...API, healthcheck: { test, start_period: '30s', start_interval: '1s' } } });
    expect(await release()).toEqual({ api: ['30s', '1s'] });
  });

  it('is not supplied if clients would reach a task whose check only finds its process', async () => {
    const worker = { ...API, healthcheck: { test: 'pgrep java || exit 1' } };
    const services = { worker, routed: worker, backend: worker, open: { ...worker, ports: ['81:80'] } };
    const { release, output } = await aProbedProject({ ...services, api: { ...API, depends_on: ['backend'] } });
    expect(await release('--route', 'shop.test=routed:80')).toEqual({
      api: SUPPLIED,
      worker: ['30s', '1s'],
      routed: NONE,
      backend: NONE,
      open: NONE,
    });
    expect(output()).toMatch(/routed: .* after 30s: let its healthcheck send it a request/);
  });

  it('is not supplied for such a check behind Traefik, or on the host network', async () => {
    const worker = { ...API, healthcheck: { test: 'pgrep java' } };
    const labels = { 'traefik.http.routers.shop.rule': 'Host(`shop.test`)' };
    const { release } = await aProbedProject({
      container: { ...worker, labels },
      service: { ...worker, deploy: { labels } },
      host: { ...worker, network_mode: 'host' },
    });
    expect(await release()).toEqual({ container: NONE, service: NONE, host: NONE });
  });

  it.each([
    ['only its image has the check', { deploy: { replicas: 2 } }],
    ['it lacks a start period', { healthcheck: { test, start_interval: '1s' } }],
  ])('is advised in edition 1 if %s', async (_, fields) => {
    const { build, run, edit, release } = await aProbedProject({ web: { build: '.', ...fields } });
    await build({ Healthcheck: { Test: test } });
    expect(await run('--yes', '--edition', '1')).toContain('after 30s: set start_period: 30s and start_interval: 1s');
    await edit({ web: { build: '.', ...fields, healthcheck: { start_period: '30s', start_interval: '1s' } } });
    expect(await release()).toEqual({ web: ['30s', '1s'] });
  });

  it('comes after an upgrade of Docker only with a restart, and stays when an older node joins', async () => {
    const { run, edit, release, setEngines } = await aProbedProject({ api: API, other: API });
    await setEngines(['24.0.9']);
    expect(await run('--yes')).toContain('set interval: 5s in its healthcheck, because start_interval needs Docker 25');
    await setEngines(['29.10.2']);
    const deploy = { labels: { team: 'ops' }, placement: { constraints: ['node.role==manager'] } };
    await edit({ api: { ...API, image: 'api:2' }, other: { ...API, deploy } });
    expect(await release()).toEqual({ api: SUPPLIED, other: NONE });
    await setEngines(['29.10.2', '20.10.24']);
    expect(await release()).toEqual({ api: SUPPLIED, other: NONE });
  });

  it('is withheld from an older controller, whose upgrade changes nothing', async () => {
    const own = { ...API, healthcheck: { test, start_period: '9s', start_interval: '1s' } };
    const { release, setController } = await aProbedProject({ api: API, own });
    for (const version of ['0.11.0', '0.12.0']) {
      await setController(version);
      expect(await release()).toEqual({ api: NONE, own: ['9s', undefined] });
    }
  });

  it('does not restart the version that a rollback has restored, when the files return to it', async () => {
    const { edit, release, render, setEngines } = await aProbedProject({ api: API });
    await setEngines(['24.0.9']);
    await release();
    const services = (await render()).desired.services.map(({ name, hash }) =>
      aService(name, { labels: { [LABEL.deployed]: hash } }),
    );
    await setEngines(['29.10.2'], { observation: { swarm: ok(aSwarm({ services })) } });
    await edit({ api: { ...API, image: 'api:2' } });
    expect(await release()).toEqual({ api: SUPPLIED });
    await edit({ api: API });
    expect(await release()).toEqual({ api: NONE });
  });

  it('moves from a copy into a release, and stays there', async () => {
    const { release, render, read, put: write } = await aProbedProject({ api: API });
    await release();
    const { hash } = (await render()).desired;
    const document = parse(read('prod.yaml'));
    document.spec.stacks[0].released = true;
    await write('clusters', { 'prod.yaml': stringify(document) });
    for (const _ of ['converts', 'repeats']) {
      expect(await release()).toEqual({ api: SUPPLIED });
      expect((await render()).desired.hash).toBe(hash);
    }
  });

  it('fails the rendering of a copy in which it is damaged', async () => {
    const { release, render, entry, put: write } = await aProbedProject({ api: API });
    await release();
    await write('clusters', { [join(entry().compose[0], '../.skep-probes.json')]: '<<<<<<<' });
    await expect(render()).rejects.toThrow('.skep-probes.json:1:1: the file is damaged');
    await release('--force');
  });
});
