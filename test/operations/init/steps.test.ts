import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { pathsOf } from '../../../src/cli/files/paths.ts';
import { declareServers, editsOfAdoptedSpec, type InitRun } from '../../../src/operations/init/steps.ts';
import { checkSpec } from '../../../src/spec-files/save-spec.ts';
import { createCliHarness } from '../../cli/support/cli-context.ts';
import { put } from '../../cli/support/status-builder.ts';

const HOST_KEY = `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${'A'.repeat(43)}`;
const SPEC = `apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata: {name: prod}
spec:
  provider: hosts
  managers:
    count: 1 # mine
  hosts:
    machines:
      - {name: s1, ssh: s1, pool: managers}
`;

describe('adding servers to a spec', () => {
  it("raises the pools' counts, writes a key that known_hosts has, declares no Docker version and keeps comments", async () => {
    const { dir, context } = await createCliHarness();
    await put(dir, 'clusters/prod.yaml', SPEC);
    async function add(pools: Readonly<Record<string, string>>): Promise<string> {
      const added = Object.entries(pools).map(([name, pool]) => {
        return {
          pool,
          server: {
            name,
            route: { ssh: `root@${name}`, hostKeys: ['ssh-rsa AAAA', HOST_KEY] },
            address: `10.0.0.${name[1]}`,
            hostKey: null,
          },
        };
      });
      const run = {
        facts: { name: 'prod' },
        plan: { engine: { version: '28.5.2', isManaged: false }, added },
        paths: pathsOf({}, context),
      };
      await declareServers(run as unknown as InitRun);
      return readFile(join(dir, 'clusters/prod.yaml'), 'utf8');
    }
    await add({ s2: 'managers', s3: 'managers', s4: 'workers' });
    const text = await add({ s5: 'workers' });
    expect(text).toContain('count: 3 # mine');
    const { engine, workers, hosts } = parse(text).spec;
    expect([engine, workers]).toEqual([undefined, [{ name: 'workers', count: 2 }]]);
    expect(hosts.machines.at(-1)).toEqual({
      name: 's5',
      ssh: 'root@s5',
      address: '10.0.0.5',
      hostKey: HOST_KEY,
      pool: 'workers',
    });
  });
});

it('the spec of an existing swarm gets the host key of a member that the command did not name', async () => {
  const survey = `connection=10.0.0.9 50000 10.0.0.1 22\nuser=root\nhostKey=${HOST_KEY}\n`;
  const servers = async () => ({ run: async () => survey, close: async () => {} });
  const context = { servers, signal: new AbortController().signal };
  const run = { facts: { name: 'prod' }, plan: { engine: {}, servers: [] }, paths: { specs: '/clusters' }, context };
  expect(await editsOfAdoptedSpec(run as unknown as InitRun, checkSpec('prod.yaml', SPEC, 'prod'))).toEqual([
    { path: 'spec.hosts.machines[0].hostKey', value: HOST_KEY },
  ]);
});
