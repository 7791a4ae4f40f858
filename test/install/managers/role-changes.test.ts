import { describe, expect, it } from 'vitest';
import { scriptText } from '../../../src/install/managers/server-scripts.ts';
import { type SyncOptions, syncCopies } from '../../../src/install/managers/sync-copies.ts';
import type { Servers } from '../../../src/providers/servers.ts';

const NAMES = ['m1', 's2'];
const COPY = 'present=yes\ncurrent=0.10.0-a\npublicKey=ssh-ed25519 AAAA';

describe('a synchronization of the copies', () => {
  it.each([
    ['manager', 'worker', false],
    ['manager', 'none', false],
    ['manager', 'unknown', false],
    ['worker', 'manager', false],
    ['manager', 'manager', true],
    ['worker', 'worker', true],
    ['lost manager', 'none', true],
  ])('with a declared %s whose engine reports %s is complete: %s', async (declared, observed, isComplete) => {
    async function run(name: string, { script }: { readonly script: string }): Promise<string> {
      if (!script.endsWith(scriptText('survey'))) return 'reached=m1 10.0.0.2\nreached=s2 10.0.0.2';
      const role = name === 'm1' ? 'manager' : observed;
      return `user=root\nconnection=10.0.0.1 1 10.0.0.${name.slice(1)} 22\nrole=${role}\n${role === 'manager' ? COPY : ''}`;
    }
    const access = { cluster: 'prod', servers: { run } as unknown as Servers, signal: new AbortController().signal };
    const options = {
      config: { cluster: 'prod', machine: 'm1' },
      routes: NAMES.map((name, i) => ({ name, ssh: name, address: `10.0.0.${i + 1}`, port: 22, user: 'root' })),
      lost: declared === 'lost manager' ? ['s2'] : [],
      inUse: NAMES,
      declaredManagers: declared === 'worker' ? ['m1'] : NAMES,
    };
    expect(await syncCopies(access, options as unknown as SyncOptions)).toMatchObject({ failures: [], isComplete });
  });

  it.each([
    ['role=worker\nswarmManager=node-m1', { retired: [], isComplete: true }],
    ['role=worker\nswarmManager=other', { retired: ['s2'], isComplete: true }],
    ['role=unknown', { retired: [], isComplete: false }],
  ])('with a removed server that reports %j ends with %j', async (facts, expected) => {
    async function run(name: string): Promise<string> {
      const own = name === 'm1' ? `role=manager\nswarmManager=node-m1\n${COPY}` : facts;
      return `user=root\nconnection=10.0.0.1 1 10.0.0.${name.slice(1)} 22\ndockerClient=Docker version 29.8.1\n${own}`;
    }
    const access = { cluster: 'prod', servers: { run } as unknown as Servers, signal: new AbortController().signal };
    const [m1, s2] = NAMES.map((name, i) => ({ name, ssh: name, address: `10.0.0.${i + 1}`, port: 22, user: 'root' }));
    const options = {
      config: { cluster: 'prod', machine: 'm1' },
      routes: [m1, { ...s2, removedAt: 1 }],
      lost: [],
      inUse: ['m1'],
      declaredManagers: ['m1'],
    };
    expect(await syncCopies(access, options as unknown as SyncOptions)).toMatchObject({ failures: [], ...expected });
  });

  it("does not take a new server for the removed one whose address it has, but revokes that one's key", async () => {
    const scripts: string[] = [];
    async function run(name: string, { script }: { readonly script: string }): Promise<string> {
      scripts.push(`${name} ${script}`);
      return `user=root\nconnection=10.0.0.1 1 10.0.0.2 22\nrole=manager\n${COPY}`;
    }
    const access = { cluster: 'prod', servers: { run } as unknown as Servers, signal: new AbortController().signal };
    const routes = NAMES.map((name, i) => ({ name, ssh: name, address: `10.0.0.${i + 1}`, port: 22, user: 'root' }));
    const options = {
      config: { cluster: 'prod', machine: 'm1' },
      routes: [...routes, { ...routes[1], name: 'old', removedAt: 1 }],
      lost: [],
      inUse: NAMES,
      declaredManagers: NAMES,
    };
    await syncCopies(access, options as unknown as SyncOptions);
    expect(scripts.filter((script) => script.startsWith('old '))).toEqual([]);
    expect(scripts.filter((script) => /^REMOVE='?old'?$/m.test(script))).toHaveLength(2);
  });
});
