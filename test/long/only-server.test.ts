import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:tls';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { SKEP } from '../../src/model/commands.ts';
import { importServer } from '../support/databases/servers.ts';
import { type Builder, startBuilder } from '../support/engine/builder.ts';
import { type GrowingSite, POLL, startGrowingSite } from '../support/hosts/growing-site.ts';
import { reportOn } from '../support/hosts/installed.ts';
import { composeFileOf, endStep, HOST, supplyServer, WEB_IMAGE } from '../support/hosts/shop.ts';
import { startWritingClient } from '../support/hosts/writing-client.ts';
import { startAcmeLab } from '../support/real-cluster/acme-lab.ts';
import { CADDY } from '../support/real-cluster/routed-cluster.ts';
import { runAdvice } from '../support/run-advice.ts';

/**
 * Types the commands of docs/guides/bigger-server.md, and then those for a lost only server in disaster-recovery.md, under a
 * writing client. The test adds only what replaces the internet: local images, a restic server and Pebble. Each test continues
 * the one before.
 */

const MAX_GAP_MS = 15_000;
/** The first renewal is due after seven minutes, usually just after the exchange. A second one has to wait for ten. */
const LIFETIME_S = 630;

describe.each([
  { project: 'a project with build', isBuilt: true },
  { project: 'a project without build', isBuilt: false },
])('$project', ({ isBuilt }) => {
  let site: GrowingSite;
  let lab: Awaited<ReturnType<typeof startAcmeLab>>;
  let builder: Builder | undefined;
  let client: ReturnType<typeof startWritingClient>;
  /** The server to which the DNS record points. */
  let current = 's1';
  let version = 'v1';
  let inheritedSerial = '';
  /** The rows that the client had written when the last backup started. */
  let backedUp: readonly string[] = [];
  const lost = new Set<string>();

  function writeProject(): void {
    site.write('compose.yaml', composeFileOf(isBuilt ? {} : { version }));
    if (isBuilt) site.write('Dockerfile', `FROM ${WEB_IMAGE}\nENV VERSION=${version}\n`);
  }
  const shell = (script: string) => site.type(`sh -c '${script}'`);
  const commit = () => shell('git add . && git commit -qm change');
  function pointDnsTo(server: string): Promise<void> {
    current = server;
    return lab.addRecord(HOST, [site.hosts.addressOf(server)]);
  }
  async function expectNoOutage(step: string): Promise<void> {
    const { missing, longestGapMs } = await endStep(client, step, lost);
    expect(missing).toEqual([]);
    expect.soft(longestGapMs, step).toBeLessThan(MAX_GAP_MS);
  }
  async function servedSerial(): Promise<string> {
    const socket = connect({ host: site.hosts.addressOf(current), port: 443, servername: HOST, ca: lab.roots });
    await once(socket, 'secureConnect');
    const { serialNumber } = socket.getPeerCertificate();
    socket.destroy();
    return serialNumber;
  }
  async function refusalOf(line: string): Promise<string> {
    const { code, text } = await site.attempt(line);
    expect({ code, text }).toEqual({ code: 1, text: expect.stringContaining('Nothing was changed') });
    return text;
  }

  beforeAll(async () => {
    site = await startGrowingSite(isBuilt ? 'only-built' : 'only-pulled', ['s1', 's2', 's3'], []);
    lab = await startAcmeLab([site.hosts.addressOf('s1')], site.neighbor(1));
    const supplied = site.hosts.names.map((server) => supplyServer(site, lab, server));
    await Promise.all([lab.startPebble(LIFETIME_S), pointDnsTo('s1'), ...supplied]);
    if (isBuilt) {
      builder = await startBuilder(site.engine, 'classic', 'skep-manager:28.5');
      const { docker } = builder;
      await importServer({ importImage: async (tar) => void (await docker('import', tar, WEB_IMAGE)) }, 'postgres-17');
      await site.useBuilder(builder);
    }
    writeProject();
    site.write('.env', 'DB_PASSWORD=made-up-password\n');
    site.write('.gitignore', '.env\n');
    site.write('.dockerignore', '/.git\n/.env\n');
    site.write('release.sh', readFileSync(new URL('../../manifests/ci/release.sh', import.meta.url), 'utf8'));
    await site.type('git init -q');
    await commit();
  });
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') console.error((await site.attempt('skep explain prod')).text);
  });
  afterAll(async () => {
    await client?.stop();
    lab?.stop();
    await site?.down();
    builder?.remove();
  });

  it('serves the site from its first server, and takes the first backup', async () => {
    await site.type(`skep init ${site.login('s1')}`);
    site.editSpec((spec) => spec.setIn(['spec', 'https'], { image: CADDY, acme: lab.acme }));
    await site.type(`skep deploy --route ${HOST}=web:8080 --acme-email you@${HOST}`);
    expect(parse(site.read('clusters/prod.yaml')).spec.stacks[0].released ?? false).toBe(isBuilt);
    client = startWritingClient({ host: HOST, roots: lab.roots, addresses: () => [site.hosts.addressOf(current)] });
    await endStep(client, 'Start', lost);
    backedUp = [...client.acknowledged];
    await site.type(`skep backup prod --to ${await site.startRepository()}`);
    await commit();
    await expectNoOutage('First backup');
  });

  it('exchanges the server with the steps that --replace prints', async () => {
    const replace = SKEP.replaceServer(site.login('s2'), 's1');
    await runAdvice(await refusalOf(replace), SKEP.init(site.login('s2'), 'prod'), (line) =>
      site.init(line, ['s1', 's2']),
    );
    await expectNoOutage('Second server');
    const steps = await refusalOf(replace);
    for (const service of ['shop_db', 'shop_web']) {
      await runAdvice(steps, SKEP.move('prod', service, 's2'), site.type);
      await expectNoOutage(`Move of ${service}`);
    }
    expect(await refusalOf(replace)).not.toContain('skep move');
    await pointDnsTo('s2');
    site.editSpec((spec) => {
      spec.deleteIn(['spec', 'hosts', 'machines', 0]);
      spec.setIn(['spec', 'hosts', 'machines', 0, 'pool'], 'managers');
      spec.setIn(['spec', 'workers', 0, 'count'], 0);
    });
    const pushed = await runAdvice(steps, SKEP.push('prod'), site.type);
    await runAdvice(steps, SKEP.waitUntilReady('prod'), site.type);
    expect([await site.nodes('s2'), (await reportOn(site, 's2'))?.role]).toEqual(['s2 Ready Leader', 'leader']);
    await site.limitPorts(pushed, ['s2']);
    await site.engine.docker('kill', 's1');
    await commit();
    await expectNoOutage('Handover');
    inheritedSerial = await servedSerial();
  });

  it('backs up on the new server', async () => {
    backedUp = [...client.acknowledged];
    const { text } = await site.attempt('skep backup prod');
    for (const service of ['shop_db', 'shop_web']) await runAdvice(text, SKEP.backUp('prod', service), site.type);
    await expectNoOutage('Backup');
  });

  it("takes a pipeline's release", async () => {
    version = 'v2';
    writeProject();
    await commit();
    // A copied stack needs production's secrets in the job, which then commits the copy.
    const [before, after] = isBuilt ? ['true', 'true'] : ['cp ~/../laptop/.env .', 'git commit -qam copy'];
    await shell(`git clone -q . ~/job && cd ~/job && ${before} && sh release.sh </dev/null && ${after}`);
    await shell('git pull -q ~/job');
    expect((await endStep(client, 'Release', lost)).missing).toEqual([]);
    expect(await client.request('/cgi-bin/app?version')).toBe('v2\n');
  });

  it('renews the certificate that it has inherited', async () => {
    const serial = () => servedSerial().catch(() => inheritedSerial);
    await expect.poll(serial, { ...POLL, timeout: LIFETIME_S * 1_000 }).not.toBe(inheritedSerial);
    await expectNoOutage('Renewal');
  });

  it('refuses to replace a server that has lost only SSH', async () => {
    const replace = SKEP.replaceServer(site.login('s3'), current);
    for (const [target, reason] of [
      ['REJECT --reject-with tcp-reset', 'no evidence'],
      ['DROP', `still serves ${HOST}`],
    ]) {
      await site.on(current, `iptables -I INPUT -p tcp --dport 22 -j ${target}`);
      expect(await refusalOf(replace)).toContain(reason);
    }
  });

  it('brings the site back after the loss of the server, with three commands and no edit', async () => {
    const old = current;
    await site.engine.docker('kill', old);
    const { spec } = parse(site.read('clusters/prod.yaml'));
    // One project is recovered in the directory that knew the lost swarm, and the other in a new clone.
    const inProject = (line: string): string => (isBuilt ? line : `-C ~/rescue ${line}`);
    const replace = inProject(SKEP.replaceServer(site.login('s3'), old));
    if (!isBuilt) {
      await site.type('git clone -q . ~/rescue');
      const missing = await refusalOf(replace);
      for (const file of ['clusters/prod-backup.env', 'clusters/stacks/shop/.env']) {
        expect(missing).toContain(`${file} is missing`);
        await site.type(`cp ${file} ~/rescue/${file}`);
      }
      for (const step of ['give the entry', 'create a swarm', 'label the nodes']) {
        const { code, text } = await site.attempt(replace, { killAt: /^Step 2 of/m });
        expect({ code, text }).toEqual({ code: 'killed', text: expect.stringContaining(`1. ${step}`) });
      }
      expect((await site.attempt(replace, { killAt: /^Sending the files/m })).code).toBe('killed');
    }
    const summary = await site.type(replace);
    const attempt = (line: string) => site.attempt(inProject(line));
    const deployed = isBuilt
      ? await runAdvice(summary, SKEP.deployWith(['prod', '--name', 'shop', '--secret', '.env']), attempt)
      : await runAdvice(summary, SKEP.waitUntilDeployed('prod', 'shop'), attempt);
    expect(deployed).toEqual({ code: 1, text: expect.stringContaining(SKEP.restore('prod')) });
    expect(await site.on('s3', 'docker ps -aqf name=^shop_')).toBe('');
    await runAdvice(summary, SKEP.restore('prod'), (line) => site.type(inProject(line)));
    await pointDnsTo('s3');

    const { missing } = await endStep(client, 'Loss', lost);
    expect(missing.filter((row) => backedUp.includes(row))).toEqual([]);
    expect(await client.request('/cgi-bin/app?version')).toBe(`${version}\n`);
    const rebuilt = parse(await site.type(inProject('cat clusters/prod.yaml'))).spec;
    expect({ ...rebuilt, hosts: null }).toEqual({ ...spec, hosts: null });
    const status = inProject('skep status prod -o json 2>/dev/null');
    const conditions = async () => JSON.parse(await site.type(status)).status.conditions;
    await expect.poll(conditions, POLL).toContainEqual(expect.objectContaining({ type: 'Healthy', status: 'True' }));
    expect(await site.type(replace)).not.toContain('The site is down');
  });
});
