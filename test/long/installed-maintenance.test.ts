import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { parseDocument } from 'yaml';
import { SKEP } from '../../src/model/commands.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { logOn, printFigure, printLogs, settled } from '../support/hosts/failures.ts';
import { footprintOf, reportOn, typeOnLaptop } from '../support/hosts/installed.ts';
import { MANAGERS_SERVICE_IMAGE, type ManagersSite, startManagersSite } from '../support/hosts/managers.ts';

const SERVERS = ['m1', 'm2', 'm3'];
/** A global service that needs 20 s to stop. The image's own entrypoint would exit at once. */
const PROXY = [
  ...['service', 'create', '--detach', '--name', 'proxy', '--mode', 'global', '--stop-grace-period', '2m'],
  ...['--no-resolve-image', '--mount', 'type=bind,src=/host,dst=/host', '--entrypoint', 'sh'],
  ...[MANAGERS_SERVICE_IMAGE, '-c'],
  "trap 'sleep 20; echo proxy >>/host/stopped; exit' TERM; sleep 100000 & wait",
];
/** systemd stops this unit just before Docker, in an upgrade and in a shutdown. */
const WITNESS = `printf '[Unit]\\nAfter=docker.service\\nPartOf=docker.service\\n[Service]\\nRemainAfterExit=yes\\nExecStop=sh -c "echo docker >>/host/stopped"\\n[Install]\\nWantedBy=docker.service\\n' >/etc/systemd/system/witness.service
  systemctl -q enable --now witness`;

/** The tests build on each other: one manager becomes three, which are upgraded and rebooted, and then one again. */
describe('skep maintains the servers that it runs on', { timeout: 900_000 }, () => {
  let site: ManagersSite;
  const type = (line: string, ...more: string[]) => typeOnLaptop(site, ...more)(line);
  const nodes = (manager: string, format: string) => site.hosts.docker(manager, 'node', 'ls', '--format', format);
  const untilReady = () => type('skep wait prod --timeout 5m');
  const stopOrder = (server: string) => site.hosts.on(server, 'sh', '-c', 'cat /host/stopped; rm /host/stopped');

  async function push(change: (spec: ReturnType<typeof parseDocument>) => void): Promise<void> {
    const spec = parseDocument(site.read('clusters/prod.yaml'));
    change(spec);
    site.write('clusters/prod.yaml', `${spec}`);
    await type(SKEP.push('prod'));
  }
  const declareManagers = (managers: readonly string[]) =>
    push((spec) => {
      const pool = spec.getIn(['spec', 'workers', 0, 'name']);
      for (const [i, name] of SERVERS.entries())
        spec.setIn(['spec', 'hosts', 'machines', i, 'pool'], managers.includes(name) ? 'managers' : pool);
      spec.setIn(['spec', 'managers', 'count'], managers.length);
      spec.setIn(['spec', 'workers', 0, 'count'], SERVERS.length - managers.length);
      spec.setIn(['spec', 'rollout'], { settle: '1s' });
    });

  beforeAll(async () => {
    site = await startManagersSite('inst-care', SERVERS, { managers: 1, docker: '20.10' });
    await site.adopt();
    await site.install();
  });
  afterEach(({ task }) => (task.result?.state === 'fail' ? printLogs(site, SERVERS) : undefined));
  afterAll(() => site?.down());

  it('grows from one manager to three, each with a copy', async () => {
    const since = Date.now();
    await declareManagers(SERVERS);
    await settled(site, SERVERS, 300_000);
    printFigure('one manager becomes three', Date.now() - since);
    await untilReady();
  });

  it('upgrades Docker under itself, after a global service has stopped', async () => {
    for (const name of SERVERS) await site.hosts.on(name, 'sh', '-ec', WITNESS);
    await site.hosts.docker('m1', ...PROXY);
    await eventually('the proxy runs', 60_000, async () =>
      (await site.hosts.docker('m1', 'service', 'ls')).includes('3/3'),
    );
    const since = Date.now();
    await push((spec) => spec.setIn(['spec', 'engine'], { version: '28.5.2' }));
    await eventually('all are upgraded', 600_000, async () =>
      /^(28\.5\.2\S* Active\s*){3}$/.test(await nodes('m1', '{{.EngineVersion}} {{.Availability}}')),
    );
    await untilReady();
    printFigure('Docker is upgraded on three managers', Date.now() - since);
    for (const name of SERVERS) expect(await stopOrder(name)).toMatch(/^proxy\ndocker/);
    await settled(site, SERVERS);
  });

  it("reboots the leader's server after a global service has stopped, and a standby finishes the reboot", async () => {
    const leader = await settled(site, SERVERS);
    const [other = '', third = ''] = SERVERS.filter((name) => name !== leader);
    await type(SKEP.reboot('prod', leader), '--yes-i-know', 'prod');
    // A reboot stops the container. The test starts it again, as the server's firmware would.
    const state = () => site.engine.docker('inspect', '-f', '{{.State.Status}} {{.State.FinishedAt}}', leader);
    await eventually('the server is off', 240_000, async () => (await state()).startsWith('exited'));
    const offAt = Date.parse((await state()).split(' ')[1] ?? '');
    await settled(site, [other, third]);
    const events = (await Promise.all([other, third].map((name) => logOn(site, name, offAt - 30_000)))).flat();
    const acquiredAt = events.find(({ code }) => code === 'SKP401')?.at ?? Number.NaN;
    printFigure('a standby leads, counted from the power-off', acquiredAt - offAt);
    expect(await nodes(other, '{{.Hostname}} {{.Availability}}')).toContain(`${leader} Drain`);
    await site.powerOn(leader);
    await eventually('the server accepts tasks again', 240_000, async () =>
      (await nodes(other, '{{.Hostname}} {{.Availability}}')).includes(`${leader} Active`),
    );
    await untilReady();
    expect(await state()).toMatch(/^running/);
    expect(await stopOrder(leader)).toBe('proxy\ndocker');
  });

  it('shrinks to one manager, although the leader is demoted', async () => {
    const leader = await settled(site, SERVERS);
    const kept = SERVERS.find((name) => name !== leader) ?? '';
    const since = Date.now();
    await declareManagers([kept]);
    for (const name of SERVERS.filter((server) => server !== kept))
      await eventually(
        `${name} has no copy`,
        300_000,
        async () => !(await footprintOf(site, name)).includes('skep-controller'),
      );
    printFigure('three managers become one', Date.now() - since);
    await untilReady();
    expect(await reportOn(site, kept)).toMatchObject({ role: 'leader', problem: null });
  });
});
