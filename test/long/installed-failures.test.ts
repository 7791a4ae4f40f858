import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { ON_SERVER, SKEP } from '../../src/model/commands.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import {
  cutPower,
  logOn,
  NOTIFY_FILE,
  nextLeader,
  printFigure,
  printLogs,
  raftLeaderOn,
  receivedOn,
  setCutOff,
  settled,
  startReceiver,
} from '../support/hosts/failures.ts';
import { reportOn, shopEnvOn, typeOnLaptop, UNIT, writeShop } from '../support/hosts/installed.ts';
import { type ManagersSite, startManagersSite } from '../support/hosts/managers.ts';
import { runAdvice } from '../support/run-advice.ts';

const MANAGERS = ['m1', 'm2', 'm3'];
const ROUNDS = Array.from({ length: Number(process.env.SKEP_TEST_FAILOVER_ROUNDS ?? 1) }, (_, index) => index + 1);
const except = (server: string): readonly string[] => MANAGERS.filter((name) => name !== server);

describe('failures of skep on three managers', () => {
  let site: ManagersSite;
  const systemctl = (server: string, verb: string, unit = UNIT) => site.hosts.on(server, 'systemctl', verb, unit);
  const statusOn = (server: string) => site.hosts.on(server, 'cat', '/var/lib/skep-controller/status/prod.json');
  const deployed = (server: string, version: string) =>
    eventually(`version ${version} is deployed`, 90_000, async () => (await shopEnvOn(site, server)).includes(version));

  /** Restarts leaders until the copy on a server that `accepts` leads. */
  async function leadOn(accepts: (server: string) => boolean): Promise<string> {
    const leader = await settled(site, MANAGERS);
    if (accepts(leader)) return leader;
    const stopped = [...except(leader).filter((server) => !accepts(server)), leader];
    const since = Date.now();
    for (const server of stopped) await systemctl(server, 'stop');
    await nextLeader(site, MANAGERS.filter(accepts), since);
    await Promise.all(stopped.map((server) => systemctl(server, 'start')));
    return settled(site, MANAGERS);
  }

  beforeAll(async () => {
    site = await startManagersSite('failures', MANAGERS);
    await site.adopt();
    writeShop(site, 'one');
    site.write('notify.txt', NOTIFY_FILE);
    await site.install('--notify-file', 'notify.txt');
    await Promise.all(MANAGERS.map((server) => startReceiver(site, server)));
    await deployed('m1', 'one');
  });
  afterEach(({ task }) => (task.result?.state === 'fail' ? printLogs(site, MANAGERS) : undefined));
  afterAll(() => site?.down());

  it.each(ROUNDS)("hands over when the leader's unit stops (%i)", async () => {
    const leader = await settled(site, MANAGERS);
    const since = Number(await site.hosts.on(leader, 'sh', '-c', `date +%s%3N; systemctl stop ${UNIT}`));
    const next = await nextLeader(site, except(leader), since);
    printFigure("the leader's unit stops", next.at - since);
    expect((await logOn(site, leader, since)).map(({ code }) => code)).toContain('SKP405');
    await systemctl(leader, 'start');
  });

  it('does not roll a stack back when a standby that missed a push takes over, and keeps the history', async () => {
    const leader = await settled(site, MANAGERS);
    const [behind = '', current = ''] = except(leader);
    await systemctl(behind, 'stop');
    writeShop(site, 'two');
    await typeOnLaptop(site)(SKEP.push('prod'));
    await deployed(leader, 'two');
    await typeOnLaptop(site)(SKEP.retry('prod', 'nodes'));
    for (const server of [current, leader]) await systemctl(server, 'stop');
    await systemctl(behind, 'start');
    // It is the only copy, so it observes and reports why it does not lead.
    await eventually('it observes', 90_000, async () => (await statusOn(behind)).includes('lacks the current files'));
    await runAdvice(await statusOn(behind), ON_SERVER.showControllerLog(), (line) =>
      site.hosts.on(behind, 'sh', '-c', line.replace('sudo ', '')),
    );
    expect(await shopEnvOn(site, behind)).toContain('two');
    await Promise.all([current, leader].map((server) => systemctl(server, 'start')));
    await leadOn((server) => server === behind);
    expect((await site.skep('events', 'prod')).text).toMatch(/retry.* by ada +SKP306/);
    expect(await shopEnvOn(site, behind)).toContain('two');
  });

  it('reports a lost quorum, recovers on the survivor, and fences the lost managers when they return', async () => {
    await settled(site, MANAGERS);
    const lost = ['m1', 'm2'];
    const [cutAt = 0] = await Promise.all(lost.map((server) => cutPower(site, server)));
    await eventually('the survivor observes', 90_000, async () => {
      const report = await reportOn(site, 'm3');
      return report?.role === 'observer' && (await statusOn('m3')).includes('--lost m1,m2');
    });
    printFigure('a lost quorum is in the status', Date.now() - cutAt);
    const [rejected] = await Promise.all([
      site.skep('retry', 'prod'),
      eventually('the loss is notified', 240_000, async () => /--lost m1,m2/.test(await receivedOn(site, 'm3'))),
    ]);
    printFigure('a lost quorum is notified', Date.now() - cutAt);
    expect(rejected.code, rejected.text).toBe(1);

    const recoverAt = Date.now();
    await runAdvice(await statusOn('m3'), SKEP.recover('prod', { lost }), typeOnLaptop(site, '--yes-i-know', 'prod'));
    printFigure('skep recover', Date.now() - recoverAt);
    await eventually('the lease is in raft again', 90_000, async () =>
      /m3-\d+/.test(await site.hosts.docker('m3', 'config', 'inspect', 'skep-lease')),
    );
    const keys = () => site.hosts.on('m3', 'cat', '/root/.ssh/authorized_keys');
    expect((await keys()).match(/^#skep-revoked .*/gm)).toHaveLength(2);

    // The worst time to return: together they have a quorum, and nothing makes them leave it.
    await systemctl('m3', 'stop');
    const returnAt = Date.now();
    await Promise.all(lost.map((server) => site.powerOn(server)));
    await eventually('both know that they are lost', 120_000, async () => {
      const reports = await Promise.all(lost.map((server) => reportOn(site, server)));
      const areExcluded = reports.every((report) => report?.role === 'excluded' && report.uptimeMs > 40_000);
      return areExcluded && (await raftLeaderOn(site, 'm1')) !== '';
    });
    for (const server of lost)
      expect((await logOn(site, server, returnAt)).map(({ code }) => code)).not.toContain('SKP401');

    const rejoinAt = Date.now();
    await systemctl('m3', 'start');
    await settled(site, MANAGERS, 240_000);
    printFigure('lost managers rejoin', Date.now() - rejoinAt);
    expect(await keys()).not.toContain('revoked');
    expect(await shopEnvOn(site, 'm1')).toContain('two');
  });

  it.each(ROUNDS)("fails over when the leader's server dies (%i)", async () => {
    const raftLeader = await raftLeaderOn(site, await settled(site, MANAGERS));
    const leader = await leadOn((server) => server !== raftLeader);
    const since = await cutPower(site, leader);
    printFigure("the leader's server dies", (await nextLeader(site, except(leader), since)).at - since);
    await site.powerOn(leader);
  });

  it.each(ROUNDS)('stops before its successor starts when it is cut off, and led raft too (%i)', async () => {
    const raftLeader = await raftLeaderOn(site, await settled(site, MANAGERS));
    const leader = await leadOn((server) => server === raftLeader);
    const since = await setCutOff(site, leader, true);
    const next = await nextLeader(site, except(leader), since);
    const stoppedAt = (await logOn(site, leader, since)).find(({ code }) => code === 'SKP403')?.at ?? Number.NaN;
    await setCutOff(site, leader, false);
    printFigure('a leader that is cut off stops', stoppedAt - since);
    printFigure('its successor starts', next.at - since);
    expect(stoppedAt).toBeLessThan(next.at);
  });

  it("continues when raft's leader dies", async () => {
    const raftLeader = await raftLeaderOn(site, await settled(site, MANAGERS));
    const leader = await leadOn((server) => server !== raftLeader);
    await cutPower(site, raftLeader);
    await eventually(
      'raft elects a leader',
      90_000,
      async () => !['', raftLeader].includes(await raftLeaderOn(site, leader)),
    );
    await settled(site, except(raftLeader));
    await typeOnLaptop(site)(SKEP.retry('prod', 'nodes'));
    await site.powerOn(raftLeader);
  });

  it.each(ROUNDS)("fails over when the leader's server dies, and led raft too (%i)", async () => {
    const raftLeader = await raftLeaderOn(site, await settled(site, MANAGERS));
    const leader = await leadOn((server) => server === raftLeader);
    const since = await cutPower(site, leader);
    printFigure('the server of both leaders dies', (await nextLeader(site, except(leader), since)).at - since);
    await site.powerOn(leader);
  });

  it('sends heartbeats from the leader', async () => {
    const leader = await settled(site, MANAGERS);
    const count = async () => (await receivedOn(site, leader)).split('/ping').length;
    const before = await count();
    await eventually('another heartbeat arrives', 90_000, async () => (await count()) > before);
  });
});
