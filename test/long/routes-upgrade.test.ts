import { once } from 'node:events';
import { get } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { VERSION_PROBATION_MS } from '../../src/model/installed/writer-version.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { startAcmeLabFor } from '../support/hosts/acme-server.ts';
import { MANAGERS_SERVICE_IMAGE, type ManagersSite, startManagersSite } from '../support/hosts/managers.ts';
import { slowService } from '../support/real-cluster/routed-cluster.ts';
import { buildRelease } from '../support/released-source.ts';
import { removeFolder } from '../support/remove-folder.ts';

/** The proxy of an installed skep 0.12, which cannot reload, through an upgrade and its rollback. The cases build on each other. */

describe('a server with routes that runs skep 0.12', { timeout: 600_000 }, () => {
  let site: ManagersSite;
  let lab: Awaited<ReturnType<typeof startAcmeLabFor>>;
  let release: ReturnType<typeof buildRelease>;

  async function succeed(args: readonly string[], program?: string): Promise<string> {
    const { code, text: output } = await site.start(args, {}, program).result;
    expect(code, output).toBe(0);
    return output;
  }
  const oldProgram = () => join(release.directory, 'bin/skep.js');
  const confirmation = ['--yes-i-know', 'prod'];
  const install = (archive: string, program?: string) =>
    succeed(['install', 'prod', '--archive', archive, '--min-ready', '5s', ...confirmation], program);
  const docker = (...args: string[]) => site.hosts.docker('m1', ...args);
  const proxyTask = () => docker('service', 'ps', '--quiet', '--filter', 'desired-state=running', 'skep-edge');
  const hasLoader = async () => (await docker('service', 'ls')).includes('skep-edge-config');

  async function request(host: string): Promise<string> {
    const options = {
      host: site.hosts.addressOf('m1'),
      servername: host,
      headers: { host },
      ca: lab.roots,
      agent: false,
    };
    return text((await once(get(options), 'response'))[0]);
  }
  /** Returns the command's output, and whether the proxy has restarted. */
  async function addRoute(host: string, program?: string) {
    await lab.addRecord(host);
    const before = await proxyTask().catch(() => '');
    const output = await succeed(
      ['deploy', 'prod', 'shop', '--route', `${host}=web:8080`, '--yes', '--timeout', '4m'],
      program,
    );
    expect(await request(host)).toBe('v1\n');
    return { output, hasRestarted: (await proxyTask()) !== before };
  }
  async function expectNoRestartIn(change: () => Promise<unknown>): Promise<void> {
    const before = await proxyTask();
    await change();
    // Each version's command must read the status of each version's controller. Only the newer command has it compressed.
    for (const program of [undefined, oldProgram()])
      await succeed(['wait', 'prod', '--for', 'Deployed', '--timeout', '3m'], program);
    await sleep(15_000);
    expect([await proxyTask(), await hasLoader(), await request('a.test')]).toEqual([before, false, 'v1\n']);
  }

  beforeAll(async () => {
    release = buildRelease('db9d187a');
    site = await startManagersSite('routes-up', ['m1'], { managers: 1 });
    lab = await startAcmeLabFor(site, 'm1');
    await succeed(
      ['adopt', site.hosts.addressOf('m1'), '-F', site.hosts.sshConfig, '--name', 'prod', ...confirmation],
      oldProgram(),
    );
    site.write('clusters/prod.yaml', `${site.read('clusters/prod.yaml')}  https: ${JSON.stringify(lab.https)}\n`);
    await install(release.archive, oldProgram());
    site.write(
      'shop/compose.yaml',
      JSON.stringify({ services: { web: { ...slowService('v1'), image: MANAGERS_SERVICE_IMAGE } } }),
    );
    await addRoute('a.test', oldProgram());
  }, 1_200_000);
  afterAll(async () => {
    lab?.stop();
    await site?.down();
    await removeFolder(release.directory);
  });

  it('keeps its proxy in the upgrade', () => expectNoRestartIn(async () => install(await site.archive())));

  it('restarts it for a route as 0.12 would, and refuses a redirect, while the upgrade can be rolled back', async () => {
    expect([await addRoute('b.test'), await hasLoader()]).toEqual([
      { output: expect.stringContaining('The proxy skep-edge restarts'), hasRestarted: true },
      false,
    ]);
    expect(await site.skep('deploy', 'prod', 'shop', '--route', 'www.test=a.test', '--yes')).toMatchObject({
      code: 2,
      text: expect.stringContaining('needs skep 0.13'),
    });
  });

  it('keeps it when 0.12 leads again, and in the second upgrade', async () => {
    await expectNoRestartIn(() => install(release.archive));
    await expectNoRestartIn(async () => install(await site.archive()));
  });

  it('converts it with the first change after the probation, and reloads it for the next', {
    timeout: 1_500_000,
  }, async () => {
    await expectNoRestartIn(() =>
      eventually('the probation ends', 2 * VERSION_PROBATION_MS, async () => {
        await sleep(10_000);
        const file = JSON.parse(await site.hosts.on('m1', 'cat', '/var/lib/skep-controller/status/prod.json'));
        return file.status.controller?.writer !== '0.12';
      }),
    );
    expect([await addRoute('c.test'), await hasLoader(), await addRoute('d.test')]).toEqual([
      { output: expect.stringContaining('The proxy skep-edge restarts'), hasRestarted: true },
      true,
      { output: expect.stringContaining('The proxy skep-edge reloads'), hasRestarted: false },
    ]);
  });
});
