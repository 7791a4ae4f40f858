import { execFileSync } from 'node:child_process';
import { appendFile, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseDocument } from 'yaml';
import { eventually } from '../support/engine/docker-oracle.ts';
import { SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import { type Received, startReceiver } from '../support/outage-drill/observer.ts';
import { launcher, startProgram } from '../support/real-cluster/controller-process.ts';
import { type MovingCluster, movingCluster } from '../support/real-cluster/moving-cluster.ts';
import { unpackRelease } from '../support/released-source.ts';
import { removeFolder } from '../support/remove-folder.ts';

const VERSION_0_7 = 'f91fdda9';
const DELAY_MS = 15_000;
const ON_MANAGER = ['--constraint', 'node.role==manager'];
const NOWHERE = ['--constraint', 'node.labels.missing==yes'];

/** The alert policy on real engines. test/real/outages.test.ts has the outages, and vm-alerts.test.ts the faults of servers. */
describe('a webhook receiver', () => {
  let c: MovingCluster;
  let released = '';
  const oldProgram = (): string => join(released, 'bin/skep.js');
  let receiver: Awaited<ReturnType<typeof startReceiver>>;
  const pathOf = (file: string): string => join(c.workspace.specs, '..', file);
  const create = (name: string, flags: readonly string[], script = 'serve') =>
    c.swarm(
      'service',
      'create',
      '-d',
      '--no-resolve-image',
      '--name',
      name,
      ...flags,
      SERVICE_IMAGE,
      'sh',
      '-c',
      script,
    );
  const naming = (subject: string): readonly Received[] =>
    receiver.messages.filter(({ problems, recovered }) =>
      [...problems, ...recovered].some((problem) => problem.split(' ').includes(subject)),
    );
  const notified = (problem: RegExp, limitMs = 60_000): Promise<Received> =>
    eventually(
      `${problem} is notified`,
      limitMs,
      async () => receiver.messages.find(({ problems }) => problems.some((other) => problem.test(other))) ?? null,
    );
  async function skep(...args: string[]): Promise<string> {
    const env = { DOCKER_HOST: c.engine.dockerHost, SKEP_SPECS: c.workspace.specs, SKEP_STATE: c.workspace.state };
    const command = startProgram(launcher, c.workspace, args, env, ['status']);
    expect(await command.ended, command.log()).toBe(0);
    return command.log();
  }
  async function setSpec(fields: Readonly<Record<string, unknown>>): Promise<void> {
    const spec = parseDocument(await readFile(join(c.workspace.specs, 'alerts.yaml'), 'utf8'));
    for (const [field, value] of Object.entries(fields)) spec.setIn(['spec', field], value);
    await c.workspace.commit('alerts.yaml', `${spec}`);
  }
  const untilRunning = (service: string) =>
    c.until(`running ${service}`, ({ status }) => status.services?.find(({ name }) => name === service)?.running === 1);

  beforeAll(async () => {
    receiver = await startReceiver();
    released = unpackRelease(VERSION_0_7);
    execFileSync('npm', ['run', 'build', '--', '--noCheck'], { cwd: released });
    // 0.7 would only observe a cluster that this version has managed.
    c = await movingCluster('alerts', 13, {}, [], oldProgram());
    await setSpec({ health: { unhealthyAfter: '1h' } });
    await create('rare', ON_MANAGER, 'sleep 140; exit 6');
    await create('pauses', [...ON_MANAGER, '--restart-delay', '14s'], 'sleep 115; exit 0');
  });

  afterAll(async () => {
    console.log(receiver?.messages.map(({ at, text }) => `${new Date(at).toISOString()} ${text}`).join('\n\n'));
    receiver?.stop();
    await c?.down();
    if (released !== '') await removeFolder(released);
  });

  it('gets one summary of the old problems after an upgrade from 0.7', async () => {
    await create('stuck', NOWHERE);
    await create('restarts', ON_MANAGER, 'sleep 15; exit 0');

    await c.controller.stop();
    await writeFile(pathOf('notify'), `json ${receiver.url}\n`, { mode: 0o600 });
    const env = { DOCKER_HOST: c.engine.dockerHost, SKEP_NOTIFY_FILE: pathOf('notify') };
    const term = (await c.workspace.statusOf('alerts'))?.status.controller?.term;
    const old = startProgram(oldProgram(), c.workspace, ['run'], env);
    await c.until('managed by 0.7', ({ status }) => status.controller?.term !== term && status.phase === 'Ready');
    await eventually('the first message', 30_000, async () => receiver.messages.length > 0);
    await old.stop();

    c.restart(env);
    const { problems } = await notified(/ServiceDown stuck/);
    expect(problems).toContainEqual(expect.stringMatching(/ restarts$/));
    expect(receiver.messages.map(({ type }) => type)).toEqual(['skep.hello', 'skep.trouble']);
  });

  it('hears nothing of a muted service, which the status still shows', async () => {
    await setSpec({ alerts: { delay: `${DELAY_MS / 1_000}s`, mute: [{ reason: 'ServiceDown', subject: 'muted' }] } });
    await c.until('muting', ({ status }) => status.alerts !== undefined);
    await create('muted', NOWHERE);
    await create('loud', NOWHERE);
    const { text } = await notified(/ServiceDown loud/);
    expect(naming('muted')).toEqual([]);
    expect(await skep('status', 'alerts')).toMatch(/muted +.*Down|Down +.*muted/);
    expect(text).toContain('Details: skep explain alerts loud');
    expect(await skep('explain', 'alerts', 'loud')).toContain('node.labels.missing');
  });

  it('hears of a recovery within the delay and the interval between two messages', async () => {
    await c.swarm(
      'service',
      'update',
      '-d',
      '--no-resolve-image',
      '--constraint-rm',
      'node.labels.missing==yes',
      'loud',
    );
    await untilRunning('loud');
    const runsAt = Date.now();
    const { at } = await eventually(
      'loud is resolved',
      60_000,
      async () => receiver.messages.find(({ recovered }) => recovered.includes('loud')) ?? null,
    );
    console.log(`resolved after ${Math.round((at - runsAt) / 1_000)} s`);
    expect(at - runsAt).toBeLessThan(DELAY_MS + 75_000);
  });

  it('hears nothing of a backup and a move that stop a service for twice the delay', async () => {
    const [w1 = '', w2 = ''] = await c.nodes('web');
    const flags = [
      ...['--constraint', `node.hostname==${w1}`, '--mount', 'source=rows,target=/data', '--label', 'skep.backup=stop'],
      ...['--health-cmd', 'test -e /ready', '--health-interval', '1s', '--health-start-period', '5m'],
      ...['--stop-grace-period', '1s'],
    ];
    const slowRestart = `[ ! -e /data/rows ] || sleep ${(2 * DELAY_MS) / 1_000}; echo 1 >/data/rows; : >/ready; serve`;
    await create('db', flags, slowRestart);
    await untilRunning('db');
    await skep('backup', 'alerts', 'db');
    await untilRunning('db');
    const move = c.move('db', w2);
    expect(await move.ended, move.log()).toBe(0);
    const { status } = await c.until('moved', (file) => file.status.move?.awaySeconds !== undefined);
    expect(status.move?.awaySeconds).toBeGreaterThanOrEqual((2 * DELAY_MS) / 1_000);
    await sleep(DELAY_MS);
    expect(naming('db')).toEqual([]);
  });

  it('hears of another receiver that fails, and of a lost node with its data', async () => {
    await appendFile(pathOf('notify'), 'json not-a-url\n');
    await c.engine.docker('network', 'disconnect', '-f', 'skep-alerts', await c.nodeOf('db'));
    await notified(/^ReceiverFailing/);
    expect((await notified(/^DataNodeLost/)).text).toContain('skep restore');
  });

  it('hears once of a service that crashes every few minutes, and once of one that keeps exiting with 0', async () => {
    expect((await notified(/RecurringCrashes rare/, 180_000)).text).toContain('exits with code 6');
    expect(await skep('explain', 'alerts', 'rare')).toMatch(/Failing|Down/);
    expect([naming('rare').length, naming('restarts').length]).toEqual([1, 1]);
    expect(naming('pauses').at(-1)?.problems).toContainEqual(expect.stringMatching(/ pauses$/));
  });
});
