import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { fail, ok } from '../../../src/base/result.ts';
import { commandStep, describeSteps } from '../../../src/model/diagnosis.ts';
import type { Observed } from '../../../src/model/observed.ts';
import { refused } from '../../../src/model/problem.ts';
import { planListSchema } from '../../../src/model/status/plan-list.ts';
import type { ClusterStatus } from '../../../src/model/status/status.ts';
import { toStoredInfrastructure } from '../../../src/model/status/stored-infrastructure.ts';
import type { Provider } from '../../../src/providers/provider.ts';
import { aHostsSpec } from '../../support/hosts/hosts-world.ts';
import {
  aMachine,
  aMember,
  anInfrastructure,
  anObserved,
  aRecord,
  aSpec,
  aSwarm,
} from '../../support/planner/builders.ts';
import { createCliHarness } from '../support/cli-context.ts';
import { aStatus, put, putController, putStatus } from '../support/status-builder.ts';

/** As a status file has it. */
const kept = (look: Observed['infrastructure']) => (look.ok ? ok(toStoredInfrastructure(look.value)) : look);

const DEMO = `apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata: {name: demo}
spec:
  provider: simulated
  managers: {count: 1}
  workers: [{name: web, count: 2}]
`;

/** A world that shows what it is given and refuses everything else. */
function showing({ record, infrastructure, swarm }: Observed, closed: { count: number } = { count: 0 }): Provider {
  const look = {
    kind: 'simulated',
    simulated: true,
    infrastructure: { observe: async () => infrastructure },
    swarm: { observe: async () => swarm },
    records: { read: async () => record },
    close: async () => {
      closed.count += 1;
    },
  };
  return look as unknown as Provider;
}

const going: ClusterStatus['conditions'][number] = {
  type: 'Ready',
  status: 'False',
  reason: 'DocumentMissing',
  message: 'this cluster will be deleted at 10:03:20 UTC unless its spec file is restored',
  lastTransitionTime: '2026-11-21T10:03:00.000Z',
};
const held: ClusterStatus['holds'][number] = {
  reason: 'DeletionHeld',
  what: 'delete demo',
  why: 'a.yaml exists but contains no cluster spec',
  since: '2026-11-21T10:03:00.000Z',
  release: 'restore the cluster spec; or delete the cluster: skep confirm demo',
};

/** Without what the seed and the hash decide. */
const steady = (text: string) =>
  text
    .replace(/demo-(\w+)-[a-z0-9]{4}/g, 'demo-$1-xxxx')
    .replace(/(digest |Digest `)[0-9a-f]{12}/g, '$1xxxxxxxxxxxx')
    .replace(/\d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC(\S\d\d:\d\d)?/g, 'DAY TIME');

describe('skep plan', () => {
  it("accepts a cluster's name where no such path exists", async () => {
    async function plan(argument: string) {
      const harness = await createCliHarness({ provider: async () => showing(anObserved()) });
      await put(harness.dir, 'clusters/both.yaml', `${DEMO}---\n${DEMO.replace('demo', 'prod')}`);
      await put(harness.dir, 'demo/next.yaml', DEMO.replace('demo', 'next'));
      const code = await harness.run('plan', argument, '-o', 'json');
      return code || planListSchema.parse(JSON.parse(harness.stdout.text())).plans.map(({ name }) => name);
    }
    expect([await plan('prod'), await plan('demo'), await plan('none')]).toEqual([['prod'], ['next'], 2]);
  });

  it('lists the resources that could not be read as not compared, and succeeds', async () => {
    const infrastructure = ok({ ...anInfrastructure([]), notCompared: [{ what: 'lifecycle hooks', error: null }] });
    const harness = await createCliHarness({ provider: async () => showing(anObserved({ infrastructure })) });
    await put(harness.dir, 'clusters/demo.yaml', DEMO);
    expect(await harness.run('plan')).toBe(0);
    expect(harness.stdout.text()).toContain('not compared: lifecycle hooks (access denied)');
  });

  it('reports only the removed specs of its own directory, if controllers share the status branch', async () => {
    const { dir, run, stdout } = await createCliHarness();
    await put(dir, '.git/HEAD', '');
    await put(dir, 'clusters/eu/demo.yaml', DEMO);
    for (const name of ['paris', 'ohio']) {
      const observed = { ...anObserved(), cluster: name, record: ok(aRecord()) };
      await putStatus(
        dir,
        aStatus(name, { observation: { ...observed, infrastructure: kept(observed.infrastructure) } }),
      );
    }
    const publisher = (specs: string) => ({ id: specs, specs });
    await put(dir, 'status/_publishers.json', {
      'paris.json': publisher('clusters/eu'),
      'ohio.json': publisher('clusters/us'),
    });
    async function planned(specs: string) {
      const before = stdout.text().length;
      await run('plan', '--specs', specs, '--observed', 'status', '-o', 'json');
      return planListSchema.parse(JSON.parse(stdout.text().slice(before))).plans.map(({ name }) => name);
    }
    expect([await planned('clusters/eu'), await planned('clusters')]).toEqual([
      ['paris', 'demo'],
      ['ohio', 'paris', 'demo'],
    ]);

    // Each region has a cluster of one name, and the other region's controller has published last.
    for (const name of ['paris', 'ohio']) await put(dir, `clusters/eu/${name}.yaml`, DEMO.replace('demo', name));
    await run('plan', '--specs', 'clusters/eu', '--observed', 'status', '-o', 'markdown');
    expect(stdout.text().match(/may be wrong: [^,]*/g)).toEqual([
      'may be wrong: the status of ohio comes from the controller of clusters/us',
    ]);
  });

  it('shows the hold of a spec for another region, and fails as for any cluster that it cannot observe', async () => {
    const infrastructure = refused('skep is configured for region eu-west-1', 'spec.aws.region');
    const harness = await createCliHarness({ provider: async () => showing(anObserved({ infrastructure })) });
    await put(harness.dir, 'clusters/demo.yaml', DEMO);
    expect(await harness.run('plan')).toBe(1);
    expect(harness.stdout.text()).toMatch(/Held:.*another region/s);
  });

  it('names what an upgrade from Docker 28 to 29 changes', async () => {
    const swarm = ok(aSwarm({ members: [aMember('m1', { engineVersion: '28.5.2' })] }));
    const harness = await createCliHarness({ provider: async () => showing({ ...anObserved(), swarm }) });
    await put(harness.dir, 'clusters/demo.yaml', `${DEMO}  engine: {version: 29.9.0}\n`);
    await harness.run('plan', '-o', 'json');
    expect(JSON.parse(harness.stdout.text()).plans[0].warnings.join()).toMatch(/1,024 open files.*IPv6/);
  });

  it('shows the diff, forecast, digest and summary for a new cluster', async () => {
    const closed = { count: 0 };
    const harness = await createCliHarness({ provider: async () => showing(anObserved(), closed) });
    await put(harness.dir, 'clusters/demo.yaml', DEMO);
    expect(await harness.run('plan', '--detailed-exitcode')).toBe(3);
    expect(steady(harness.stdout.text())).toMatchInlineSnapshot(`
      "demo  (simulated)  demo.yaml:1
        + cluster demo  simulated
        + pool managers  0 → 1 nodes
        + pool web  0 → 2 nodes
        ! spec.managers.count: 1 manager tolerates no loss: the swarm cannot be
          changed while the manager is down

        Forecast, 7 batches:
        1. updates the cluster record  (the cluster spec was accepted)
        2. provisions the cluster infrastructure  (the shared infrastructure does not
           exist yet)
        3. creates 1 machine in managers: demo-managers-xxxx  (managers: 1 declared, 0
           present)
           creates 2 machines in web: demo-web-xxxx, demo-web-xxxx  (web: 2 declared,
           0 present)
           → takes about 2s
        4. initializes the swarm on demo-managers-xxxx  (no machine has swarm state
           yet)
        5. sets demo-managers-xxxx to Active, with its labels  (the node joined and
           has no labels yet)
        6. joins demo-web-xxxx to the swarm as a worker  (its engine is up and not in
           a swarm)
           joins demo-web-xxxx to the swarm as a worker  (its engine is up and not in
           a swarm)
        7. sets demo-web-xxxx to Active, with its labels  (the node joined and has no
           labels yet)
           sets demo-web-xxxx to Active, with its labels  (the node joined and has no
           labels yet)
        about 4s in total, estimated from defaults: no earlier steps are known

        digest xxxxxxxxxxxx, observed DAY TIME

      Plan: 3 to create, 0 to change, 0 to remove.
      "
    `);
    expect(closed.count).toBe(1);
  });

  it('exits 0 without --detailed-exitcode', async () => {
    const harness = await createCliHarness({ provider: async () => showing(anObserved()) });
    await put(harness.dir, 'clusters/demo.yaml', DEMO);
    expect(await harness.run('plan')).toBe(0);
  });

  it('escapes external text in Markdown output', async () => {
    const harness = await createCliHarness({ provider: async () => showing(anObserved()) });
    await put(harness.dir, 'clusters/de`mo`|<b>.yaml', DEMO);
    expect(await harness.run('plan', '-o', 'markdown')).toBe(0);
    const text = harness.stdout.text();
    expect(steady(text).slice(0, 400)).toMatchInlineSnapshot(`
      "### skep plan: 3 to create, 0 to change, 0 to remove

      #### \`demo\` (simulated) — \`\` de\`mo\`|<b>.yaml:1 \`\`

      \`\`\`diff
      + cluster demo  simulated
      + pool managers  0 → 1 nodes
      + pool web  0 → 2 nodes
      \`\`\`

      **Warning:** \`spec.managers.count: 1 manager tolerates no loss: the swarm cannot be changed while the manager is down\`

      <details><summary>Forecast: 7 batches, 10 steps</summary>

      1. \`updates the cluster "
    `);
    expect(text).toContain('`` de`mo`|<b>.yaml:1 ``');
  });

  it('treats a name declared in two specs as invalid input, plans nothing for it, and reports both locations', async () => {
    const harness = await createCliHarness({ provider: async () => showing(anObserved()) });
    await put(harness.dir, 'clusters/a.yaml', DEMO);
    await put(harness.dir, 'clusters/b.yaml', DEMO);
    expect(await harness.run('plan', '-o', 'json', '--detailed-exitcode')).toBe(2);
    const { pending, plans } = planListSchema.parse(JSON.parse(harness.stdout.text()));
    expect(pending).toBe(false);
    expect(plans).toMatchObject([{ name: 'demo', place: 'a.yaml:1, b.yaml:1', holds: [{ reason: 'NameConflict' }] }]);
    expect(plans[0]?.holds[0]?.why).toContain('a.yaml:1, b.yaml:1');
    expect(harness.stderr.text()).toContain(
      'b.yaml:1:1: demo is also declared at a.yaml:1, so neither spec is applied',
    );
    await harness.run('plan');
    expect(harness.stdout.text()).toContain('Plan: nothing until the holds are cleared.');
    // Asked for alone it is no less in conflict; a file from elsewhere is the next version of one of them.
    expect(await harness.run('plan', 'clusters/a.yaml')).toBe(2);
    await put(harness.dir, 'next.yaml', DEMO);
    expect(await harness.run('plan', 'next.yaml')).toBe(0);
  });

  it('writes JSON with every step', async () => {
    const harness = await createCliHarness({ provider: async () => showing(anObserved()) });
    await put(harness.dir, 'clusters/demo.yaml', DEMO);
    expect(await harness.run('plan', '-o', 'json')).toBe(0);
    expect(planListSchema.parse(JSON.parse(harness.stdout.text()))).toMatchObject({
      kind: 'PlanList',
      pending: true,
      summary: { make: 3, change: 0, takeAway: 0 },
      plans: [{ name: 'demo', simulated: true, couldNotLook: [], batches: expect.any(Array) }],
    });
  });

  /** After a change: `npm run docs`. */
  it('has an up-to-date schema in the repository', async () => {
    const harness = await createCliHarness();
    expect(await harness.run('schema', 'plan')).toBe(0);
    await expect(harness.stdout.text()).toMatchFileSnapshot('../../../manifests/schema/planlist.v1alpha1.json');
  });

  it('needs no provider with --observed', async () => {
    const harness = await createCliHarness();
    const { record, infrastructure, swarm } = anObserved();
    const file = aStatus('demo', { observation: { record, infrastructure: kept(infrastructure), swarm } });
    await put(harness.dir, 'seen.json', file);
    await put(harness.dir, 'demo.yaml', DEMO);
    expect(await harness.run('plan', 'demo.yaml', '--observed', 'seen.json')).toBe(0);
    expect(harness.stdout.text()).toContain('Plan: 3 to create, 0 to change, 0 to remove.');
    await put(harness.dir, 'other.yaml', DEMO.replace('name: demo', 'name: other'));
    expect(await harness.run('plan', 'other.yaml', '--observed', 'seen.json')).toBe(2);
    expect(harness.stderr.text()).toContain('seen.json is the status of demo');
  });

  it('plans creations, changes and deletions for a directory from a directory of status files', async () => {
    const harness = await createCliHarness();
    const machines = [aMachine('gone-managers-aaaa')];
    const observed = anObserved({
      record: ok(aRecord({ spec: aSpec({ name: 'gone' }) })),
      infrastructure: ok(anInfrastructure(machines)),
    });
    const { record, infrastructure, swarm } = observed;
    await put(
      harness.dir,
      'seen/gone.json',
      aStatus('gone', { observation: { record, infrastructure: kept(infrastructure), swarm } }),
    );
    await put(harness.dir, 'seen/old.json', aStatus('old', { phase: 'Deleted' }));
    await put(harness.dir, 'clusters/demo.yaml', DEMO);
    expect(await harness.run('plan', '--observed', 'seen', '--detailed-exitcode')).toBe(3);
    expect(harness.stdout.text()).toContain('+ cluster demo');
    expect(harness.stdout.text()).toContain('removes machine gone-managers-aaaa');
    expect(harness.stdout.text()).toContain('Plan: 3 to create, 0 to change, 1 to remove.');
    expect(harness.stdout.text()).not.toContain('old');
  });

  it('shows the stacks of a new cluster, and the errors in their files', async () => {
    const harness = await createCliHarness();
    await put(harness.dir, 'seen/old.json', aStatus('old', { phase: 'Deleted' }));
    await writeFile(
      join(harness.dir, 'docker'),
      `#!/bin/sh\necho '{"services": {"web": {"image": "web", "privileged": true}}}'\n`,
      {
        mode: 0o755,
      },
    );
    vi.stubEnv('PATH', harness.dir);
    const stacks =
      '  stacks: [{name: shop, compose: [shop.yaml]}, {name: none, compose: [none.yaml]}, {name: bare, compose: [shop.yaml], env: none.env}]';
    await put(harness.dir, 'clusters/demo.yaml', `${DEMO.trimEnd()}\n${stacks}\n`);
    await put(harness.dir, 'clusters/shop.yaml', 'services: {web: {image: web}}');
    await harness.run('plan', '--observed', 'seen');
    vi.unstubAllEnvs();
    expect(harness.stdout.text()).toMatch(/stack none.*does not exist/);
    expect(harness.stdout.text().replace(/\s+/g, ' ')).toContain(
      '! stack bare its env file is not available here, so this plan',
    );
    expect(harness.stdout.text()).toContain('+ service shop_web');
    expect(harness.stdout.text()).toContain('! stack shop: Swarm ignores these options: privileged of web');
  });

  it('refuses a directory with an unreadable status, whose cluster would otherwise be planned as new', async () => {
    const harness = await createCliHarness();
    await put(harness.dir, 'seen/demo.json', '{');
    await put(harness.dir, 'clusters/demo.yaml', DEMO);
    expect(await harness.run('plan', '--observed', 'seen')).toBe(2);
    expect(harness.stderr.text()).toContain('demo.json: not valid JSON');
  });

  it('asks for a newer status when the saved one has failed observations', async () => {
    const problem = { kind: 'unreachable', what: 'the Docker engine', detail: 'no such socket' } as const;
    const { record } = anObserved();
    const harness = await createCliHarness();
    await put(
      harness.dir,
      'seen.json',
      aStatus('demo', { observation: { record, infrastructure: fail(problem), swarm: fail(problem) } }),
    );
    await put(harness.dir, 'clusters/demo.yaml', DEMO);
    expect(await harness.run('plan', '--observed', 'seen.json')).toBe(1);
    expect(harness.stderr.text()).toContain('Use a newer status file');
  });

  it('shows what is deleted when a spec is missing', async () => {
    const spec = aSpec({ name: 'demo' });
    const machines = [aMachine('demo-managers-aaaa')];
    const observed = anObserved({ record: ok(aRecord({ spec })), infrastructure: ok(anInfrastructure(machines)) });
    const harness = await createCliHarness({ provider: async () => showing(observed) });
    await put(harness.dir, 'clusters/other.txt', '');
    await putStatus(harness.dir, aStatus('demo', { provider: 'simulated', simulated: true }));
    await putController(harness.dir);
    expect(await harness.run('plan')).toBe(0);
    expect(harness.stdout.text()).toContain('demo  (simulated)  spec removed');
    expect(harness.stdout.text()).toContain('removes machine demo-managers-aaaa');
    expect(harness.stdout.text()).toContain('Plan: 0 to create, 0 to change, 1 to remove.');
  });

  it.each<[string, Partial<ClusterStatus>, RegExp, string]>([
    [
      'when the controller will delete the cluster, before anything else',
      { phase: 'Deleting', conditions: [going] },
      /spec removed\n {2}! this cluster will be deleted at 10:03:20 UTC unless its spec file is\s+restored\n/,
      '1 to remove',
    ],
    [
      'that its deletion is held',
      { phase: 'Held', holds: [held] },
      /why: a\.yaml exists but contains no cluster spec\n {6}to resolve: restore the cluster spec; or delete the cluster: skep\s+confirm\s+demo\n {6}see docs\/holds\.md#deletionheld\n/,
      '0 to remove',
    ],
  ])('reports for a missing spec %s', async (_, status, told, sum) => {
    const machines = [aMachine('demo-managers-aaaa')];
    const record = ok(aRecord({ spec: aSpec({ name: 'demo' }) }));
    const harness = await createCliHarness({
      provider: async () => showing(anObserved({ record, infrastructure: ok(anInfrastructure(machines)) })),
    });
    await put(harness.dir, 'clusters/other.txt', '');
    await putStatus(harness.dir, aStatus('demo', { provider: 'simulated', simulated: true, ...status }));
    expect(await harness.run('plan')).toBe(0);
    expect(harness.stdout.text()).toMatch(told);
    expect(harness.stdout.text()).toContain(sum);
  });

  it("reports what is deleted with a swarm on the user's servers, although its steps name only servers", async () => {
    const spec = aHostsSpec({ more: '  deletionPolicy: Delete' });
    const infrastructure = ok(anInfrastructure([aMachine('m1')]));
    const observed = anObserved({ record: ok(aRecord({ spec })), infrastructure });
    const harness = await createCliHarness({ provider: async () => showing(observed) });
    await put(harness.dir, 'clusters/other.txt', '');
    await putStatus(harness.dir, aStatus('demo', { provider: 'hosts' }));
    await harness.run('plan');
    expect(harness.stdout.text().replace(/\n\s+/g, ' ')).toContain(
      'this deletes the swarm with its services, secrets and configs; to leave it running, unmanaged: skep unmanage demo',
    );
  });

  it('lists a cluster with a missing spec first', async () => {
    const record = ok(aRecord({ spec: aSpec({ name: 'demo' }) }));
    const harness = await createCliHarness({ provider: async () => showing(anObserved({ record })) });
    await put(harness.dir, 'clusters/also.yaml', DEMO.replace('name: demo', 'name: also'));
    await putStatus(harness.dir, aStatus('demo', { provider: 'simulated', simulated: true }));
    await harness.run('plan');
    expect(harness.stdout.text()).toMatch(/^demo {2}\(simulated\) {2}spec removed\n/);
    expect(harness.stdout.text()).toContain('\nalso  (simulated)  also.yaml:1');
  });

  it('exits 1 and reports what could not be observed', async () => {
    const problem = { kind: 'unreachable', what: 'the Docker engine', detail: 'no such socket' } as const;
    const observed = anObserved({ infrastructure: fail(problem), swarm: fail(problem) });
    const harness = await createCliHarness({ provider: async () => showing(observed) });
    await put(harness.dir, 'clusters/demo.yaml', DEMO);
    expect(await harness.run('plan')).toBe(1);
    expect(harness.stdout.text()).toContain('✗ could not observe: the Docker engine is unreachable: no such socket');
    expect(harness.stdout.text()).toContain('Plan: unknown, because skep could not observe everything.');
    expect(harness.stderr.text()).toContain('--observed');
  });

  it('prints validation errors, exits 2, and still plans the valid specs', async () => {
    const harness = await createCliHarness({ provider: async () => showing(anObserved()) });
    await put(harness.dir, 'clusters/demo.yaml', DEMO);
    await put(
      harness.dir,
      'clusters/bad.yaml',
      DEMO.replace('count: 1', 'cuont: 1').replace('name: demo', 'name: bad'),
    );
    expect(await harness.run('plan')).toBe(2);
    expect(harness.stderr.text()).toContain('bad.yaml:6:14: unknown key "cuont"');
    expect(harness.stdout.text()).toContain('Plan: 3 to create, 0 to change, 0 to remove. Some files have errors');
  });

  it('does not report that everything is as declared when a file is unreadable', async () => {
    const harness = await createCliHarness({ provider: async () => showing(anObserved()) });
    await put(harness.dir, 'clusters/bad.yaml', DEMO.replace('count: 1', 'cuont: 1'));
    expect(await harness.run('plan')).toBe(2);
    expect(harness.stdout.text()).toBe('Plan: unknown. Some files have errors, see above.\n');
    await harness.run('plan', '-o', 'markdown');
    expect(harness.stdout.text()).toContain('### skep plan: unknown. Some files have errors\n');
  });

  it('prints normalized specs with --show-spec', async () => {
    const harness = await createCliHarness();
    await put(harness.dir, 'clusters/demo.yaml', DEMO);
    expect(await harness.run('plan', '--show-spec')).toBe(0);
    expect(harness.stdout.text()).toContain('drainTimeout: 15m');
    const { parseFile } = await import('../../../src/model/cluster-spec/parse.ts');
    expect(parseFile('x', harness.stdout.text()).documents[0]?.errors).toEqual([]);
  });

  const bundled = {
    image: { id: 'ami-0123456789abcdef0' },
    agent: { source: 'https://example.com/agent.tgz', sha256: '0'.repeat(64) },
  };
  const pools = { managers: { group: 'M', countParameter: 'Ms' }, web: { group: 'W', countParameter: 'Ws' } };
  it.each([
    ['its own VPC', bundled],
    ['an existing VPC', { ...bundled, network: { vpcId: 'vpc-01234567', subnetIds: ['subnet-01234567'] } }],
    ['a custom template', { template: { url: 'https://example.com/swarm.json', pools } }],
  ])('prints an equivalent spec with --show-spec for an AWS cluster with %s', async (_, aws) => {
    const harness = await createCliHarness();
    const workers = [{ name: 'web', count: 1 }];
    const spec = { provider: 'aws', managers: { count: 1 }, workers, aws: { region: 'eu-west-3', ...aws } };
    const text = JSON.stringify({ apiVersion: 'skep/v1alpha1', kind: 'ClusterSpec', metadata: { name: 'demo' }, spec });
    await put(harness.dir, 'clusters/demo.yaml', text);
    expect(await harness.run('plan', '--show-spec')).toBe(0);
    const { parseFile } = await import('../../../src/model/cluster-spec/parse.ts');
    const [printed] = parseFile('x', harness.stdout.text()).documents;
    expect(printed?.errors).toEqual([]);
    expect(printed?.spec).toEqual(parseFile('x', text).documents[0]?.spec);
  });

  it('requests a preview from the provider only with --change-sets, in every output format', async () => {
    const asked: string[] = [];
    const world = showing(anObserved());
    const preview = async ({ cluster }: { cluster: string }) => {
      asked.push(cluster);
      return ok(['skep-demo-Base: Modify Outside (AWS::EC2::SecurityGroup)']);
    };
    const provider = async () => ({ ...world, infrastructure: { ...world.infrastructure, preview } }) as Provider;
    const harness = await createCliHarness({ provider });
    await put(harness.dir, 'clusters/demo.yaml', DEMO);
    await harness.run('plan');
    expect([asked, harness.stdout.text()]).toEqual([[], expect.not.stringContaining('Outside')]);
    await harness.run('plan', '--change-sets');
    expect(asked).toEqual(['demo']);
    expect(harness.stdout.text()).toContain('Δ skep-demo-Base: Modify Outside');
    for (const form of ['json', 'markdown']) {
      const other = await createCliHarness({ provider });
      await put(other.dir, 'clusters/demo.yaml', DEMO);
      await other.run('plan', '--change-sets', '-o', form);
      expect(other.stdout.text()).toContain('skep-demo-Base: Modify Outside');
      if (form === 'json') planListSchema.parse(JSON.parse(other.stdout.text()));
    }
  });

  it('exits 1 when the provider cannot preview its changes', async () => {
    const world = showing(anObserved());
    const preview = async () => fail({ kind: 'refused', field: null, detail: 'not allowed' });
    const provider = async () => ({ ...world, infrastructure: { ...world.infrastructure, preview } }) as Provider;
    const harness = await createCliHarness({ provider });
    await put(harness.dir, 'clusters/demo.yaml', DEMO);
    expect(await harness.run('plan', '--change-sets')).toBe(1);
    expect(harness.stdout.text()).toContain('could not observe: not allowed');
    expect(await harness.run('plan', '--change-sets', '--observed', 'status')).toBe(2);
  });
});

it.each(['plan', 'explain', 'status'])(
  'skep %s prints the remedy for drift on one line, so that it can be pasted',
  async (name) => {
    const command = `aws elbv2 delete-listener --listener-arn arn:aws:${'a'.repeat(100)}`;
    const nextSteps = [commandStep('to delete it: ', command), { text: 'or declare it' }];
    const drift = {
      stack: 'skep-demo-Balancer',
      what: 'load balancer',
      difference: 'it has another listener',
      nextSteps,
    };
    const infrastructure = ok({ ...anInfrastructure([]), drift: [drift] });
    const harness = await createCliHarness({
      provider: async () => showing(anObserved({ record: ok(aRecord()), infrastructure })),
    });
    await put(harness.dir, 'clusters/demo.yaml', DEMO);
    await putStatus(
      harness.dir,
      aStatus('demo', { drift: [{ ...drift, answer: describeSteps(nextSteps), count: 0, since: held.since }] }),
    );
    await harness.run(name, 'demo');
    expect(harness.stdout.text()).toMatch(new RegExp(`\n +${command}\n[ │]+or declare it\n`));
    if (name === 'status')
      expect(harness.stdout.text()).toContain('stays listed until the next routine reconciliation');
  },
);
