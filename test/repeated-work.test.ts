import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { serviceNamed } from '../src/controller/plan/backups/transition.ts';
import { taskCountsOf } from '../src/controller/plan/stacks/health/health.ts';
import { nodesRunning } from '../src/model/data/volume-locations.ts';
import type { ClusterName } from '../src/model/ids.ts';
import { readRecord } from '../src/model/read-record.ts';
import { STACK_LABEL } from '../src/model/stack.ts';
import { servicesOf } from '../src/model/swarm/stack-services.ts';
import type { ApiService } from '../src/providers/swarm/api.ts';
import { stackFactsOf } from '../src/providers/swarm/stack-facts.ts';
import { readStatus } from '../src/report/status-files.ts';
import { ancestryOf } from '../src/spec-files/delivery/parts/history.ts';
import { checkSpec } from '../src/spec-files/save-spec.ts';
import { documentValueIn } from '../src/spec-files/yaml-edit/patch-text.ts';
import { createCliHarness } from './cli/support/cli-context.ts';
import { specOf } from './cli/support/compose-project.ts';
import { aStatus, putStatus } from './cli/support/status-builder.ts';
import { aRecord, aService, aSwarm, aTask } from './support/planner/builders.ts';

/** The work that a release would repeat for each other stack. An identical result shows that it was computed once. */

describe('a plan', () => {
  /** How often the lookups for all of these one-service stacks read a field of a service or a task. */
  function readsFor(stacks: number): number {
    let reads = 0;
    const counted = <T extends object>(item: T): T =>
      new Proxy(item, {
        get(target, key) {
          reads += 1;
          return Reflect.get(target, key);
        },
      });
    const names = Array.from({ length: stacks }, (_, i) => `app${i}`);
    const services = names.map((name) => aService(name, { id: name, labels: { [STACK_LABEL]: name } }));
    const tasks = names.map((name) => aTask(name, 'n1', { serviceId: name }));
    const swarm = aSwarm({ services: services.map(counted), tasks: tasks.map(counted) });
    for (const name of names) {
      expect(taskCountsOf(servicesOf(name, swarm), swarm).running).toBe(1);
      expect(serviceNamed(name, swarm)?.id).toBe(name);
      nodesRunning({ id: name }, swarm);
    }
    return reads;
  }

  it('finds the services and tasks of all stacks in linear time', () => {
    expect(readsFor(30)).toBe(30 * readsFor(1));
  });
});

describe('an observation', () => {
  it('hashes the fields of a service again only if its spec has changed, whatever its version says', () => {
    function factsWith(Image: string) {
      const Spec = {
        Name: 'shop_web',
        Labels: { [STACK_LABEL]: 'shop' },
        TaskTemplate: { ContainerSpec: { Image } },
        Mode: { Replicated: { Replicas: 1 } },
      };
      return stackFactsOf({ ID: 's', Version: { Index: 1 }, Spec } satisfies ApiService, [], [], new Set());
    }
    expect(factsWith('web:1')?.spec?.fields).toBe(factsWith('web:1')?.spec?.fields);
    expect(factsWith('web:2')?.specHash).not.toBe(factsWith('web:1')?.specHash);
  });

  it('validates the text of a record once', () => {
    const read = (revision: number) => readRecord('demo' as ClusterName, JSON.stringify(aRecord({ revision })));
    expect(read(1)).toBe(read(1));
    expect(read(2)).toMatchObject({ ok: true, value: { revision: 2 } });
  });

  it('names the right cluster if two have the same damaged record', () => {
    for (const cluster of ['one', 'two'])
      expect(readRecord(cluster as ClusterName, '{')).toMatchObject({
        problem: { what: `the cluster record of ${cluster}` },
      });
  });
});

describe('a command', () => {
  it('parses the text of a spec once', () => {
    const text = `${specOf('one')}---\n${specOf('two')}`;
    expect(checkSpec('a.yaml', text, 'one')).toBe(checkSpec('a.yaml', text, 'one'));
    expect(documentValueIn(text, 'one')).toBe(documentValueIn(text, 'one'));
    expect(documentValueIn(text, 'two')).toMatchObject({ metadata: { name: 'two' } });
  });

  it('parses a status again only if the file has changed', async () => {
    const { dir } = await createCliHarness();
    const read = () => readStatus(join(dir, 'status'), 'demo');
    await putStatus(dir, aStatus('demo', { because: 'old' }));
    expect(await read()).toBe(await read());
    await putStatus(dir, aStatus('demo', { because: 'new' }));
    expect((await read())?.status.because).toBe('new');
  });

  it('asks git once about all the commits of other repositories', async () => {
    const { dir, context } = await createCliHarness();
    const env = { PATH: process.env.PATH, GIT_CONFIG_GLOBAL: '/dev/null' };
    const git = (...args: string[]): string =>
      execFileSync('git', ['-c', 'user.name=Ada', '-c', 'user.email=ada@shop.test', ...args], {
        cwd: dir,
        env,
        encoding: 'utf8',
      }).trim();
    git('init', '--quiet', '--initial-branch=main');
    git('commit', '--quiet', '--allow-empty', '--message=first');
    git('commit', '--quiet', '--allow-empty', '--message=second');
    const own = [git('rev-parse', 'HEAD~'), git('commit-tree', '-m', 'another branch', 'HEAD^{tree}')];
    const foreign = Array.from({ length: 30 }, (_, i) => `${i + 1}`.padStart(40, 'a'));
    const trace = join(dir, 'trace');
    const isAncestor = ancestryOf(dir, { ...context, env: { ...env, GIT_TRACE: trace } }, [...foreign, ...own]);

    expect(await Promise.all([...own, ...foreign].map(isAncestor))).toEqual([true, false, ...foreign.map(() => false)]);
    expect(readFileSync(trace, 'utf8').match(/built-in: git /g)).toHaveLength(1 + own.length);
  });
});
