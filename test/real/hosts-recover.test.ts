import { copyFile, mkdtemp, readFile, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import type { StatusFile } from '../../src/model/status/status.ts';
import { eventually, membersOf } from '../support/engine/docker-oracle.ts';
import type { RealEngine } from '../support/engine/real-engine.ts';
import type { Hosts } from '../support/hosts/hosts.ts';
import { startSystemdHosts } from '../support/hosts/systemd-hosts.ts';
import {
  type ControllerProcess,
  createWorkspace,
  startController,
  startSkep,
  type Workspace,
} from '../support/real-cluster/controller-process.ts';
import { removeFolder } from '../support/remove-folder.ts';

/** Backup and recovery on servers with systemd. The tests follow each other on one swarm of three managers. */

const NAMES = ['alpha', 'bravo', 'charlie'];
const LIMIT_MS = 120_000;
/** `npm run test:long -- hosts` adds the faults that must not be taken for a loss of servers. */
const LONG = process.env.SKEP_TEST_LONG === '1';

let engine: RealEngine;
let workspace: Workspace;
let hosts: Hosts;
let controller: ControllerProcess | null = null;
let dir = '';
let swarm = '';

const skep = async (...args: string[]): Promise<{ code: number | string; said: string }> => {
  const command = startSkep(workspace, args);
  const code = await command.ended;
  expect(command.log()).not.toMatch(/SWMTKN|SWMKEY|PRIVATE KEY/);
  return { code, said: command.log() };
};
const swarmOf = (name: string) => hosts.docker(name, 'info', '-f', '{{.Swarm.Cluster.ID}}');
/** An engine knows its swarm's id a moment after it became a manager. */
const untilAllAreBack = () =>
  eventually('all are in the old swarm', 30_000, async () =>
    (await Promise.all(NAMES.map((name) => swarmOf(name).catch(() => '')))).every((id) => id === swarm),
  );
const managers = async (): Promise<readonly string[]> =>
  (await membersOf(engine, 'alpha')).filter(({ manager }) => manager !== '').map(({ hostname }) => hostname);

beforeAll(async () => {
  workspace = await createWorkspace();
  dir = await mkdtemp(join(tmpdir(), 'skep-key-'));
  await writeFile(join(dir, 'key'), 'c0ffee00'.repeat(8));
  ({ engine, hosts } = await startSystemdHosts('hosts-rec', NAMES, []));
  await hosts.makeSwarm(3, '--dispatcher-heartbeat', '2s');
  // bash reads this for each command that comes by ssh.
  for (const name of NAMES) await hosts.on(name, 'sh', '-c', 'echo "echo Welcome to $(hostname)" >/root/.bashrc');
  swarm = await swarmOf('alpha');
  const adopted = await skep(
    'adopt',
    hosts.addressOf('alpha'),
    '-F',
    hosts.sshConfig,
    '--name',
    'prod',
    '--yes-i-know',
    'prod',
  );
  expect([adopted.code, adopted.said]).toEqual([0, expect.stringContaining('Adopted prod')]);
  controller = startController(workspace, engine.dockerHost, { SKEP_RESYNC: '5s' });
  await workspace.untilPhase('prod', 'Ready', LIMIT_MS);
});
afterAll(async () => {
  await controller?.stop();
  await hosts?.remove();
  await engine?.down();
  await workspace?.remove();
  if (dir) await removeFolder(dir);
});

it('a follower is backed up while its engine is stopped, and nothing is left behind', async () => {
  const file = join(dir, 'prod.skepbackup');
  const { code, said } = await skep('backup', 'prod', '--key-file', join(dir, 'key'), '-o', file);
  expect([code, said]).toEqual([0, expect.stringContaining(file)]);
  expect((await stat(file)).mode & 0o777).toBe(0o600);
  await workspace.untilPhase('prod', 'Ready', LIMIT_MS);
  for (const name of NAMES) {
    const left = ['find', '/run/systemd', '/etc/systemd', '-name', 'skep-*'];
    expect(await hosts.on(name, ...left)).toBe('');
  }
});

it('a swarm recovers without permanently lost servers, and returning servers do not form a second swarm', async () => {
  await engine.docker('kill', 'bravo', 'charlie');
  await workspace.until('prod', 'held', ({ status }) => status.phase === 'Held', LIMIT_MS);
  // On a busy machine alpha may not answer at once, and skep says to run it again.
  await eventually('what to give up', 60_000, async () => {
    const { code, said } = await skep('recover', 'prod', '--yes-i-know', 'prod');
    expect(code).toBe(1);
    return said.includes('skep recover prod --lost bravo,charlie');
  });
  const { code, said } = await skep('recover', 'prod', '--lost', 'bravo,charlie', '--yes-i-know', 'prod');
  expect([code, said]).toEqual([0, expect.stringContaining('the swarm is recovered')]);
  expect([await swarmOf('alpha'), await managers()]).toEqual([swarm, ['alpha']]);

  // Together they are a majority of the managers that they know.
  await engine.docker('start', 'bravo', 'charlie');
  await workspace.untilPhase('prod', 'Ready', 240_000);
  expect([...(await managers())].sort()).toEqual(NAMES);
  await untilAllAreBack();
  expect(controller?.log()).toContain('it was declared lost, and returned with outdated swarm state');
});

it('a backup is restored to the server that it was taken from', async () => {
  // At once: skep would bring back a single one that left.
  await Promise.all(NAMES.map((name) => hosts.docker(name, 'swarm', 'leave', '--force')));
  await workspace.until('prod', 'held', ({ status }) => status.phase === 'Held', LIMIT_MS);
  const from = ['--from', join(dir, 'prod.skepbackup'), '--key-file', join(dir, 'key')];
  const { code, said } = await skep('recover', 'prod', ...from, '--yes-i-know', 'prod');
  expect([code, said]).toEqual([0, expect.stringContaining('the swarm is recovered')]);
  await workspace.untilPhase('prod', 'Ready', 240_000);
  await untilAllAreBack();
});

const moveKeys = (from: string, to: string) =>
  Promise.all(NAMES.map((name) => hosts.on(name, 'sh', '-c', `mv /host/${from} /host/${to} && systemctl restart ssh`)));
/** When each engine was started, and what keeps it off. */
const engines = () =>
  Promise.all(
    NAMES.map(async (name) => [
      await hosts.on(name, 'systemctl', 'show', '-p', 'ActiveEnterTimestampMonotonic', 'docker'),
      await hosts.on(name, 'find', '/run/systemd', '/etc/systemd', '-name', 'skep-off.conf'),
    ]),
  );
const heldWith = async (words: string) => {
  const { status } = await workspace.until(
    'prod',
    words,
    ({ status: now }) => now.holds.some(({ why }) => why.includes(words)),
    LIMIT_MS,
  );
  return status.holds.find(({ why }) => why.includes(words))?.release;
};

it.runIf(LONG)(
  'a refused login does not count as a lost server, so no engine stops even if an operator abandons the swarm',
  async () => {
    const before = await engines();
    await moveKeys('authorized', 'away');
    expect(await heldWith('skep cannot log in to alpha, bravo, charlie')).not.toContain('--lost');
    const refused = await skep('recover', 'prod');
    expect([refused.code, refused.said]).toEqual([1, expect.stringContaining('skep cannot log in to')]);
    expect(refused.said).not.toContain('--lost');
    const all = ['--start-over', '--lost', NAMES.join(','), '--yes-i-know', 'prod'];
    const giving = skep('recover', 'prod', ...all);
    await heldWith('skep discards its old swarm state once it is reachable');
    const again = await skep('recover', 'prod');
    expect([again.code, again.said]).toEqual([1, expect.stringContaining('skep resumes managing the old swarm')]);
    await moveKeys('away', 'authorized');
    await workspace.untilPhase('prod', 'Ready', LIMIT_MS);
    const { code, said } = await giving;
    expect([code, said]).toEqual([0, expect.stringContaining('A server is therefore still running at that address')]);
    expect(await Promise.all(NAMES.map(swarmOf))).toEqual([swarm, swarm, swarm]);
    expect(await engines()).toEqual(before);
  },
);

it.runIf(LONG)(
  'servers behind a bastion that is down do not count as lost, and another bastion reaches them',
  async () => {
    const document = parse(await readFile(join(workspace.specs, 'prod.yaml'), 'utf8'));
    // The controller was started elsewhere: a relative path is found beside the document.
    await copyFile(hosts.sshConfig, join(workspace.specs, 'ssh.conf'));
    const through = (...names: string[]) => {
      const [jump, ...more] = names.map((name) => `root@${hosts.addressOf(name)}`);
      document.spec.hosts.ssh = { config: 'ssh.conf', jump: more.length > 0 ? [jump, ...more] : jump };
      return workspace.commit('prod.yaml', stringify(document));
    };
    const before = (await workspace.statusOf('prod'))?.status.observedGeneration ?? 0;
    await through('alpha');
    const isNew = ({ status }: StatusFile) => status.phase === 'Ready' && status.observedGeneration > before;
    await workspace.until('prod', 'reached through the bastion', isNew, LIMIT_MS);
    await engine.docker('kill', 'alpha');
    const release = await heldWith(
      `alpha, bravo, charlie can be reached only through the bastion root@${hosts.addressOf('alpha')}`,
    );
    expect(release).toContain('set ssh.jump to another server in the cluster spec');
    expect(release).not.toContain('--lost');
    await through('alpha', 'bravo');
    await workspace.until('prod', 'seen again', ({ status }) => status.managers?.reachable === 2, LIMIT_MS);
    await engine.docker('start', 'alpha');
    await workspace.untilPhase('prod', 'Ready', LIMIT_MS);
  },
);
