import { describe, expect, it } from 'vitest';
import type { FreeEngine, FreeServer } from '../../../src/model/hosts/free-server.ts';
import { checkFreeServers } from '../../../src/operations/doctor/check-free-servers.ts';

function aServer(hostname: string, last: number, engine: Partial<FreeEngine> = {}): FreeServer {
  const address = `192.0.2.${last}`;
  const facts = { version: '29.8.1', isInSwarm: false, isLiveRestoring: false, aheadMs: 0, unreachablePorts: [] };
  return { ssh: `root@${address}`, error: null, engine: { hostname, address, ...facts, ...engine } };
}

const said = (...servers: readonly FreeServer[]) =>
  checkFreeServers(servers).map(({ level, saw, cure }) => `${level}: ${saw}${cure === null ? '' : ` → ${cure}`}`);

describe('the check of servers that will form a swarm', () => {
  it("passes when they reach each other's ports, and lists what can be checked only in a swarm", () => {
    expect(said(aServer('a', 1), aServer('b', 2))).toEqual([
      'ok: Docker 29.8.1 on a and b',
      'ok: TCP 2377 and 7946 are open between all servers',
      'warning: UDP 7946 and 4789 were not checked: they respond only in a swarm → after creating the swarm, run: skep doctor root@192.0.2.1',
    ]);
  });

  it('does not pass the ports when one server could not test the others', () => {
    const lines = said(aServer('a', 1), aServer('b', 2), aServer('c', 3, { unreachablePorts: null }));
    expect(lines.filter((line) => line.includes('TCP 2377'))).toEqual([
      expect.stringMatching(/^warning: TCP 2377 and 7946 were not checked from c/),
    ]);
  });

  it('reports which server has a closed port, and how to open it', () => {
    const unreachablePorts = [{ address: '192.0.2.3', port: 7946 }];
    const all = [aServer('a', 1, { unreachablePorts }), aServer('b', 2, { unreachablePorts }), aServer('c', 3)];
    expect(said(...all).filter((line) => line.startsWith('trouble'))).toEqual([
      expect.stringMatching(
        /^trouble: no response on TCP 7946 of c when probed from a and b → on c, as a fix until the next reboot: iptables -I INPUT -s 192.0.2.1,192.0.2.2 -p tcp --dport 7946 -j ACCEPT; then permanently open /,
      ),
    ]);
  });

  it.each<[string, FreeServer, string]>([
    [
      'that is unreachable',
      { ssh: 'b', error: 'no route', engine: null },
      'trouble: b: no route → fix access until this command succeeds',
    ],
    ['that is in a swarm', aServer('b', 2, { isInSwarm: true }), 'warning: already in a swarm: b → '],
    ['with live-restore', aServer('b', 2, { isLiveRestoring: true }), 'trouble: b cannot be in a swarm: live-restore'],
    [
      'with an unmaintained Docker',
      aServer('b', 2, { version: '28.5.2' }),
      'warning: Docker 28 on b is no longer maintained',
    ],
    ['with a duplicate hostname', aServer('a', 2), 'warning: several servers have the hostname a'],
    ['whose clock is wrong', aServer('b', 2, { aheadMs: -60_000 }), 'warning: the clock of a is 60 s ahead of b'],
    [
      'with a different Docker version',
      aServer('b', 2, { version: '26.1.5' }),
      'warning: Docker versions differ: 29.8.1 on a, 26.1.5 on b',
    ],
  ])('reports a server %s', (_, other, line) => {
    expect(said(aServer('a', 1), other)).toContainEqual(expect.stringContaining(line));
  });
});
