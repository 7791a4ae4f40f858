import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ON_SERVER } from '../../src/model/commands.ts';
import { SETTLED_MS } from '../../src/model/network/server-state.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { type RealEngine, SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import type { Hosts } from '../support/hosts/hosts.ts';
import { startSystemdHosts } from '../support/hosts/systemd-hosts.ts';
import { createWorkspace, startSkep, type Workspace } from '../support/real-cluster/controller-process.ts';
import { runAdvice } from '../support/run-advice.ts';

/** What `skep doctor` finds in Docker's own tables, and what it says against it, on servers of Debian. */

const NAMES = ['alpha', 'bravo', 'charlie'];

let engine: RealEngine;
let hosts: Hosts;
let workspace: Workspace;

const on =
  (name: string) =>
  (line: string): Promise<string> =>
    hosts.on(name, 'bash', '-c', line);
async function examine(...names: readonly string[]): Promise<{ code: number | string; said: string }> {
  const servers = (names.length > 0 ? names : ['alpha']).map((name) => `root@${hosts.addressOf(name)}`);
  const command = startSkep(workspace, ['doctor', ...servers, '-F', hosts.sshConfig]);
  return { code: await command.ended, said: command.log() };
}
/** Docker's table of the only network with tasks, as the server has it. */
const tableOn = async (name: string): Promise<string> => {
  const id = await hosts.docker('alpha', 'network', 'inspect', '-f', '{{.Id}}', 'shop');
  return (await on(name)(`cd /var/run/docker/netns && ls -d -- *-${id.slice(0, 9)}*`)).trim();
};

beforeAll(async () => {
  workspace = await createWorkspace();
  ({ engine, hosts } = await startSystemdHosts('doctor', NAMES));
}, 600_000);
afterAll(async () => {
  await hosts?.remove();
  await engine?.down();
  await workspace?.remove();
});

it('the doctor finds a closed port between servers that are not in a swarm yet, and its advice opens it', async () => {
  await on('charlie')('iptables -I INPUT -p tcp --dport 7946 -j DROP');
  const closed = await examine(...NAMES);
  expect(closed).toEqual({
    code: 1,
    said: expect.stringMatching(/no response on TCP 7946 of charlie when probed from\s+alpha\s+and\s+bravo/),
  });
  const others = ['alpha', 'bravo'].map(hosts.addressOf);
  await runAdvice(closed.said, ON_SERVER.openPort(7946, 'tcp', others), on('charlie'));
  expect(await examine(...NAMES)).toEqual({ code: 0, said: expect.stringContaining('are open between all servers') });
}, 600_000);

describe('the doctor in a swarm', () => {
  beforeAll(async () => {
    await hosts.makeSwarm(3);
    await hosts.docker('alpha', 'network', 'create', '--driver=overlay', 'shop');
    const api = ['--detach', '--no-resolve-image', '--name=api', '--mode=global', '--network=shop'];
    await hosts.docker('alpha', 'service', 'create', ...api, SERVICE_IMAGE, 'sleep', '100000');
    const running = () =>
      hosts.docker('alpha', 'service', 'ps', '-f', 'desired-state=running', '--format={{.CurrentState}}', 'api');
    await eventually(
      'it runs',
      60_000,
      async () => (await running()).split('\n').filter((line) => /^Running/.test(line)).length === 3,
    );
    await new Promise((go) => setTimeout(go, SETTLED_MS));
  }, 600_000);

  it('finds missing FDB and neighbor entries, and restores both without a restart', async () => {
    expect(await examine()).toEqual({ code: 0, said: expect.stringContaining('1 service resolved by DNS') });
    const table = await tableOn('alpha');
    const inTable = (line: string) => on('alpha')(`nsenter --net=/var/run/docker/netns/${table} ${line}`);
    const via = hosts.addressOf('bravo');
    const task = await hosts.docker('alpha', 'service', 'ps', '-q', '--no-trunc', '-f', 'node=bravo', 'api');
    const addresses = '{{range .NetworksAttachments}}{{index .Addresses 0}}{{end}}';
    const address = (await hosts.docker('alpha', 'inspect', '-f', addresses, task)).replace(/\/\d+$/, '');
    const [, mac = ''] = / lladdr (\S+)/.exec(await inTable(`ip neigh show ${address}`)) ?? [];

    await inTable(`bridge fdb del ${mac} dev vxlan0 dst ${via}`);
    const way = await examine();
    expect([way.code, way.said]).toEqual([
      1,
      expect.stringContaining('alpha is missing the VXLAN forwarding (FDB) or neighbor entry for api on bravo'),
    ]);
    await runAdvice(way.said, ON_SERVER.restoreFdbEntry(table, address, via), on('alpha'));

    await inTable(`ip neigh del ${address} dev vxlan0`);
    const neighbour = await examine();
    expect(neighbour.code).toBe(1);
    await runAdvice(neighbour.said, ON_SERVER.restoreNeighbour(table, address), on('alpha'));
    expect((await examine()).code).toBe(0);
  }, 600_000);
});
