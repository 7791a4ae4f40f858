import { describe, expect, it } from 'vitest';
import { reuseServers } from '../../../src/install/managers/reused-servers.ts';
import { scriptText } from '../../../src/install/managers/server-scripts.ts';
import { type SyncOptions, syncCopies } from '../../../src/install/managers/sync-copies.ts';
import type { Servers } from '../../../src/providers/servers.ts';

describe("the leader's connections", () => {
  const entries = (...names: string[]) => names.map((name) => ({ name, ssh: name, hostKey: null }));

  it('serve synchronizations that follow each other, until they are idle or an entry changes', async () => {
    const calls: string[] = [];
    let now = 0;
    const connections = reuseServers(
      ({ length }) => {
        calls.push(`open ${length}`);
        return { close: async () => void calls.push(`close ${length}`) } as Servers;
      },
      { monotonic: () => now },
    );
    async function syncAfter(ms: number, ...names: string[]): Promise<readonly string[]> {
      now += ms;
      await connections.closeIfIdle();
      await connections.use(entries(...names), async () => {
        now += 60_000;
      });
      return calls.splice(0);
    }
    expect(await syncAfter(0, 'm1')).toEqual(['open 1']);
    expect(await syncAfter(25_000, 'm1')).toEqual([]);
    expect(await syncAfter(5_000, 'm1', 'm2')).toEqual(['close 1', 'open 2']);
    expect(await syncAfter(30_000, 'm1', 'm2')).toEqual(['close 2', 'open 2']);
  });

  it('need no probe to find the address from which its key is authorized', async () => {
    const names = ['m1', 'm2'];
    const probed: string[] = [];
    const authorized: string[] = [];
    async function run(name: string, { script }: { readonly script: string }): Promise<string> {
      if (script.endsWith(scriptText('survey')))
        return `user=root\nconnection=192.168.0.1 1 10.0.0.${name.slice(1)} 22\nrole=manager\npresent=yes\ncurrent=0.10.0-a\npublicKey=ssh-ed25519 AAAA${name}`;
      if (script.endsWith(scriptText('authorize'))) authorized.push(script);
      if (!script.endsWith(scriptText('reach'))) return '';
      probed.push(name);
      return 'reached=m1 192.168.0.2\nreached=m2 192.168.0.2';
    }
    const routes = names.map((name, i) => ({ name, ssh: name, address: `10.0.0.${i + 1}`, port: 22, user: 'root' }));
    const access = { cluster: 'prod', servers: { run } as unknown as Servers, signal: new AbortController().signal };
    const options = {
      config: { cluster: 'prod', machine: 'm1' },
      routes,
      lost: [],
      inUse: names,
      declaredManagers: names,
    };
    expect(await syncCopies(access, options as unknown as SyncOptions)).toMatchObject({
      failures: [],
      isComplete: true,
    });
    expect(probed).toEqual(['m2']);
    expect(authorized.at(-1)).toMatch(/from="10.0.0.1,192.168.0.1".*AAAAm1.*\n.*from="10.0.0.2,192.168.0.2".*AAAAm2/);
  });
});
