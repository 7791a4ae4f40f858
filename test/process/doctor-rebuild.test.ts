import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { ok } from '../../src/base/result.ts';
import type { DoctorFinding } from '../../src/model/finding.ts';
import type { ServiceView } from '../../src/model/swarm/swarm-view.ts';
import type { Provider } from '../../src/providers/provider.ts';
import { aBackup } from '../cli/support/backup-cli.ts';
import { createCliHarness } from '../cli/support/cli-context.ts';
import { aStatus, put, putStatus } from '../cli/support/status-builder.ts';
import { aSwarmInspection } from '../support/network/swarm-inspections.ts';
import { aService } from '../support/planner/builders.ts';

const inStack = (name: string, over: Partial<ServiceView> = {}) =>
  aService(name, {
    image: 'postgres:17',
    digests: ['sha256:1'],
    labels: { 'com.docker.stack.namespace': 'shop' },
    ...over,
  });

const SPEC = {
  apiVersion: 'skep/v1alpha1',
  kind: 'ClusterSpec',
  metadata: { name: 'prod' },
  spec: {
    provider: 'hosts',
    managers: { count: 1 },
    hosts: { machines: [{ name: 'm1', ssh: 'm1', pool: 'managers' }] },
    backups: { to: 'rest:http://store/', env: 'backup.env' },
    stacks: [{ name: 'shop', compose: ['stacks/shop.yaml'] }],
  },
};

/** The findings of `skep doctor prod` about a rebuild. `ignored`: the content of .gitignore, or null for no repository. */
async function doctor(services: readonly ServiceView[], compose: string, ignored: string | null, spec: object = SPEC) {
  const seen = aSwarmInspection({ swarm: { ...aSwarmInspection().swarm, services, tasks: [] } });
  const provider = { inspectSwarm: async () => ok(seen), close: async () => {} } as unknown as Provider;
  const { dir, run, stdout } = await createCliHarness({
    provider: async () => provider,
    env: { PATH: process.env.PATH },
  });
  await put(dir, 'clusters/prod.yaml', spec);
  await put(dir, 'clusters/stacks/shop.yaml', `services:\n  db:\n    image: postgres:17\n${compose}`);
  for (const file of ['backup.env', 'stacks/db.env', 'stacks/key']) await put(dir, `clusters/${file}`, 'A=1\n');
  const unsaved = aBackup('shop_wiki', { state: 'Failed', lastGoodAt: null, snapshot: undefined });
  const backups = [aBackup('shop_db'), ...(services.some(({ name }) => name === 'shop_wiki') ? [unsaved] : [])];
  await putStatus(dir, aStatus('prod', { backups }));
  if (ignored !== null) {
    await put(dir, '.gitignore', ignored);
    execFileSync('sh', ['-c', 'git init -q && git add clusters'], { cwd: dir });
  }
  await run('doctor', 'prod', '-o', 'json');
  const findings: readonly DoctorFinding[] = JSON.parse(stdout.text()).findings;
  return findings.filter(({ check }) => check === 'rebuild').map(({ level, saw }) => `${level}: ${saw}`);
}

describe('skep doctor with a cluster', () => {
  const db = inStack('shop_db', { localData: ['shop_data'] });

  it('needs no files of a released stack, and reports an entry that is not committed', async () => {
    const stacks = [{ name: 'shop', format: 'Compose', released: true, compose: ['stacks/shop/compose.yaml'] }];
    expect(await doctor([db], '', '', { ...SPEC, spec: { ...SPEC.spec, stacks } })).toEqual([
      'warning: a rebuild would lack the secrets, including external secrets and configs, of released stacks: shop',
      'warning: a rebuild would lack the uncommitted entries of stacks: shop',
    ]);
  });

  it('lists what a rebuild would lack', async () => {
    const services = [
      db,
      inStack('shop_cron', { image: 'cron:1', digests: [], localData: ['shop_data'] }),
      inStack('shop_wiki', { localData: ['shop_pages'] }),
      inStack('shop_cache', { image: 'redis:8', localData: ['shop_cache'] }),
      inStack('shop_web', { image: `127.0.0.1:0/shop/amd64:${'0'.repeat(16)}`, digests: [] }),
      inStack('by-hand', { labels: {} }),
    ];
    const compose = `    env_file: db.env
    secrets: [key, token]
    configs: [site]
secrets:
  key: { file: ./key }
  token: { external: true }
configs:
  site: { external: true, name: site_v2 }
`;
    expect(await doctor(services, compose, '*.env\nkey\n')).toEqual([
      'warning: a rebuild would lack data that has no good backup: shop_cache, shop_wiki',
      'warning: a rebuild would lack external secrets and configs: config site_v2, secret token',
      'warning: a rebuild would lack files that git ignores or does not track: backup.env, stacks/db.env, stacks/key',
      'warning: a rebuild would lack images that no registry confirmed at deployment: cron:1',
      'warning: a rebuild would lack the built images of services: shop_web',
      'warning: a rebuild would lack services that no stack in spec.stacks declares: by-hand',
    ]);
  });

  it('confirms that nothing is missing', async () =>
    expect(await doctor([db], '', '')).toEqual(['ok: git and the backups cover all services']));

  it('names a Compose key that skep does not know', async () => {
    const stacks = [{ name: 'shop', format: 'Compose', compose: ['stacks/shop.yaml'] }];
    expect(await doctor([db], '    teleport: true\n', '', { ...SPEC, spec: { ...SPEC.spec, stacks } })).toEqual([
      expect.stringMatching(/^warning: .*stack shop: .*shop\.yaml:4:\d+.*teleport/),
    ]);
  });

  it('reports what it could not check', async () =>
    expect(await doctor([db], '  broken', null)).toEqual([
      expect.stringMatching(/^warning: cannot tell .* not in a git repository/),
      expect.stringMatching(/^warning: cannot tell .*: stack shop: /),
    ]));
});
