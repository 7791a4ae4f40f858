import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { fail, ok } from '../../../src/base/result.ts';
import { parseFile } from '../../../src/model/cluster-spec/parse.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import { type DemoEnvironment, writeDemo } from '../../../src/operations/demo/demo.ts';
import type { Provider } from '../../../src/providers/provider.ts';
import type { Records } from '../../../src/providers/records.ts';
import { createCliHarness } from '../../cli/support/cli-context.ts';
import { anExam } from '../../cli/support/host-exam.ts';
import { aStatus, put } from '../../cli/support/status-builder.ts';
import { aRecord } from '../../support/planner/builders.ts';

const local: DemoEnvironment = {
  provider: 'local',
  engine: 'unix:///run/user/1/docker.sock (docker context rootless)',
  image: 'docker:28-dind',
  imageOrigin: 'docker:28-dind, to be pulled from Docker Hub, about 360 MB',
  cost: 'about 60 MB of memory a node',
  local: { privileged: false, capAdd: ['SYS_ADMIN', 'NET_ADMIN'] },
};

const none = async () => ({ clusters: [], listError: null });

/** Providers of which only the local one says something of records. */
const keeping = (list: Awaited<ReturnType<Records['list']>>) => async (kind: string) =>
  ({ records: { list: async () => (kind === 'local' ? list : ok([])) }, close: async () => {} }) as unknown as Provider;

const pathsIn = (dir: string) => ({
  specs: join(dir, 'clusters'),
  status: join(dir, 'status'),
  state: join(dir, '.skep'),
});

async function demoIn(world: DemoEnvironment) {
  const { dir } = await createCliHarness();
  const lines = await writeDemo({
    paths: pathsIn(dir),
    displayPath: 'clusters',
    probe: async () => world,
    findExisting: none,
  });
  const text = await readFile(join(dir, 'clusters/demo.yaml'), 'utf8');
  return { lines, text, documents: parseFile('demo.yaml', text).documents };
}

describe('the demo', () => {
  it('explains on Docker where the node image comes from and what that costs', async () => {
    const { lines, text, documents } = await demoIn(local);
    expect(lines).toEqual([
      'Provider: local. Nodes are containers on the local Docker engine, which is reachable and can run them.',
      'Engine: unix:///run/user/1/docker.sock (docker context rootless).',
      'Node image: docker:28-dind, to be pulled from Docker Hub, about 360 MB.',
      'Cost: about 60 MB of memory a node.',
      'Wrote clusters/demo.yaml: 1 manager, 2 workers and the stack shop.',
      '',
      'When the nodes are ready, try these in a second terminal:',
      expect.stringMatching(/^ {2}Scale a pool +skep scale /),
      expect.stringMatching(/^ {2}Lose a node +docker rm /),
      expect.stringMatching(/^ {2}Roll out an upgrade +skep update /),
      expect.stringMatching(/^ {2}List the services +skep ps /),
      expect.stringMatching(/^ {2}Ship a version +skep set-image /),
      expect.stringMatching(/^ {2}Ship a broken one +skep set-image demo shop_web alpine:3$/),
      expect.stringMatching(/^ {2}Diagnose it +skep explain /),
      expect.stringMatching(/^ {2}Go back +skep rollback demo$/),
      expect.stringMatching(/^ {2}Fix the file +skep set-image demo shop_web nginx:stable-alpine$/),
      '',
    ]);
    expect(documents).toMatchObject([
      {
        name: 'demo',
        errors: [],
        spec: { spec: { provider: 'local', local: { image: 'docker:28-dind', capAdd: ['SYS_ADMIN', 'NET_ADMIN'] } } },
      },
    ]);
    expect(text).toMatchInlineSnapshot(`
      "# yaml-language-server: $schema=../.skep/clusterspec.json
      # skep wrote this example because the directory was empty. Edit it, and skep applies the change.
      apiVersion: skep/v1alpha1
      kind: ClusterSpec
      metadata:
        name: demo
      spec:
        provider: local # containers on the local Docker engine
        managers:
          count: 1 # 1, 3, 5 or 7
        workers:
          - name: web
            count: 2 # change this number, save, and watch
        rollout:
          settle: 5s # the default is 30s
        stacks:
          - name: shop
            format: Compose
            compose: [stacks/shop/compose.yaml]
        local:
          image: docker:28-dind
          privileged: false
          capAdd:
            - SYS_ADMIN
            - NET_ADMIN
      # If you delete this file, skep deletes the cluster 30 seconds later.
      "
    `);
  });

  it('explains without Docker that the nodes are simulated, and why', async () => {
    const { lines, documents } = await demoIn({ provider: 'simulated', reason: 'no Docker engine answers' });
    expect(lines.slice(0, 2)).toEqual([
      'Provider: simulated. No real resources are created.',
      'Why: no Docker engine answers',
    ]);
    expect(documents).toMatchObject([{ name: 'demo', errors: [], spec: { spec: { provider: 'simulated' } } }]);
  });

  it('writes nothing and runs no checks when a spec already exists', async () => {
    const { dir } = await createCliHarness();
    await put(dir, 'clusters/a.yaml', 'metadata: {name: a}');
    const probe = () => Promise.reject(new Error('not to be asked'));
    expect(await writeDemo({ paths: pathsIn(dir), displayPath: 'clusters', probe, findExisting: none })).toEqual([
      'Declared in clusters: a (with errors).',
    ]);
  });

  it('is not written when the directory has lost the specs of running clusters', async () => {
    const harness = await createCliHarness({
      hostPreflight: async () => anExam(),
      runController: async () => 0,
    });
    await put(harness.dir, 'status/a.json', JSON.stringify(aStatus('a')));
    expect(await harness.run('run', '--demo')).toBe(0);
    expect(harness.stdout.text()).toContain(
      'declares a cluster, but these clusters exist: a. To retain them, restore their spec files. No demo was written.',
    );
    await expect(readFile(join(harness.dir, 'clusters/demo.yaml'))).rejects.toThrow('ENOENT');
  });

  describe('when both specs and statuses are missing', () => {
    const silence = (detail: string) => keeping(fail({ kind: 'unreachable', what: 'the engine', detail }));
    const kept = keeping(ok([{ cluster: 'a' as ClusterName, record: ok(aRecord()) }]));

    it.each([
      ['a record shows a running cluster', kept, '', 'these clusters exist: a.'],
      [
        'an engine does not respond',
        silence('connect ECONNREFUSED /run/docker.sock'),
        '',
        'Start Docker and run this again.',
      ],
      [
        'the engine that had clusters is gone',
        silence('connect ENOENT /run/docker.sock'),
        'docker-engine',
        'Start Docker',
      ],
      ['there is no engine', silence('connect ENOENT /run/docker.sock'), '', 'Wrote clusters/demo.yaml'],
      [
        'this user has no access to an engine',
        silence('connect EACCES /run/docker.sock'),
        '',
        'Wrote clusters/demo.yaml',
      ],
    ])('%s', async (_, provider, note, said) => {
      const harness = await createCliHarness({
        hostPreflight: async () => anExam(),
        runController: async () => 0,
        provider,
      });
      if (note) await put(harness.dir, `.skep/${note}`, 'unix:///run/docker.sock');
      expect(await harness.run('run', '--demo')).toBe(0);
      expect(harness.stdout.text()).toContain(said);
      expect(existsSync(join(harness.dir, 'clusters'))).toBe(said.startsWith('Wrote'));
    });
  });

  it("shows the environment and then the controller's progress with run --demo", async () => {
    const harness = await createCliHarness({
      hostPreflight: async () => anExam(),
      runController: async (options) => (options.logToFile ? 0 : 1),
      provider: keeping(ok([])),
    });
    expect(await harness.run('run', '--demo')).toBe(0);
    expect(harness.stdout.text()).toContain('Provider: local.');
  });
});
