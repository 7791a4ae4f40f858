import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ON_SERVER } from '../../src/model/commands.ts';
import { createReach, type Reach } from '../support/aws/reach.ts';
import { buildOnce } from '../support/engine/build-once.ts';
import { membersOf } from '../support/engine/docker-oracle.ts';
import { type RealEngine, startEngine } from '../support/engine/real-engine.ts';
import { type Hosts, startHosts } from '../support/hosts/hosts.ts';
import {
  type ControllerProcess,
  createWorkspace,
  startController,
  startSkep,
  type Workspace,
} from '../support/real-cluster/controller-process.ts';
import { runAdvice } from '../support/run-advice.ts';

const NAMES = ['alpha', 'bravo', 'charlie'];

let engine: RealEngine;
let workspace: Workspace;
let hosts: Hosts;
let instances: string;
let reach: Reach | null = null;
let controller: ControllerProcess | null = null;

const sh = (name: string, script: string) => hosts.on(name, 'sh', '-c', script);

/** Debian 12 with systemd and no Docker; apt has 28.5.2 on offer. */
beforeAll(async () => {
  workspace = await createWorkspace();
  engine = await startEngine('hosts-new', []);
  instances = await buildOnce('instance-image');
  await engine.docker('import', '--change', 'CMD ["/sbin/init"]', join(instances, 'bare.tar'), 'bare');
  const packages = await buildOnce('host-packages');
  hosts = await startHosts(engine, NAMES, { image: 'bare', subnet: 1, packages, isBare: true });
  controller = startController(workspace, engine.dockerHost, { SKEP_RESYNC: '5s' });
}, 600_000);
afterAll(async () => {
  await controller?.stop();
  await reach?.close();
  await hosts?.remove();
  await engine?.down();
  await workspace?.remove();
});

function document(name: string, version: string, machines: readonly string[]): string {
  const workers = machines.filter((line) => line.includes('pool: web')).length;
  return [
    'apiVersion: skep/v1alpha1',
    'kind: ClusterSpec',
    `metadata: {name: ${name}}`,
    'spec:',
    '  provider: hosts',
    `  engine: {version: "${version}"}`,
    '  managers: {count: 1}',
    ...(workers > 0 ? [`  workers: [{name: web, count: ${workers}}]`] : []),
    '  hosts:',
    `    ssh: {config: ${hosts.sshConfig}}`,
    '    machines:',
    ...machines.map((line) => `      - {${line}}`),
  ].join('\n');
}
const line = (name: string, more = '', user = ''): string =>
  `name: ${name}, ssh: "${user}${hosts.addressOf(name)}"${more}`;

it('a swarm is initialized on servers without Docker, and a spare replaces one that runs other workloads', async () => {
  // As an upgrade that was cut off leaves it, while somebody else uses apt.
  await sh('alpha', 'dpkg --unpack /srv/packages/docker-ce_*.deb');
  const holds = `import fcntl, time; f = open("/var/lib/dpkg/lock-frontend", "w"); fcntl.lockf(f, fcntl.LOCK_EX); time.sleep(15)`;
  await hosts.on('alpha', 'systemd-run', '-q', 'python3', '-c', holds);
  await sh('bravo', 'cp /bin/sleep /usr/local/bin/conmon; systemd-run -q --unit=podman /usr/local/bin/conmon 9999');
  const lines = [line('alpha', ', pool: managers'), line('bravo', ', pool: web'), line('charlie')];
  await workspace.commit('prod.yaml', document('prod', '28.5.2', lines));
  const doctor = startSkep(workspace, ['doctor', join(workspace.specs, 'prod.yaml')]);
  await doctor.ended;
  const said = doctor.log().replace(/\s+/g, ' ');
  expect(said).toContain('charlie: Docker is not installed yet: skep installs 28.5.2');
  expect(said).toContain(
    'bravo: Docker is not installed, and cannot be installed: containers are already running on the host (conmon',
  );
  await workspace.untilPhase('prod', 'Ready', 300_000);
  expect((await membersOf(engine, 'alpha')).map(({ hostname }) => hostname)).toEqual(['alpha', 'charlie']);
  expect((await hosts.on('alpha', 'apt-mark', 'showhold')).split('\n')).toContain('docker-ce');
  expect(await hosts.docker('alpha', 'volume', 'ls', '-q')).not.toContain('skep-unproven');
  expect(await sh('bravo', 'command -v dockerd || echo none')).toBe('none');
}, 900_000);

it("a non-root user is told what is missing, and a version that the host's sources lack comes from Docker's repository", async () => {
  await workspace.commit(
    'prod.yaml',
    document('prod', '28.5.2', [line('alpha', ', pool: managers'), line('charlie', ', pool: web')]),
  );
  await sh('bravo', 'systemctl stop podman; apt-get -qq update; apt-get -qq -y install sudo; rm /etc/apt/sources.list');
  await sh('bravo', 'echo "deploy ALL=(ALL) ALL" >/etc/sudoers.d/deploy');
  const gateway = hosts.addressOf('bravo').replace(/\.\d+$/, '.1');
  reach = createReach(gateway);
  const tls = { key: join(instances, 'tls.key'), cert: join(instances, 'tls.crt') };
  await reach.asDocker(join(instances, 'apt'), tls);
  await sh('bravo', `echo "${gateway} download.docker.com" >>/etc/hosts`);
  const because = (words: string) =>
    workspace.until('solo', words, ({ status }) => status.because.includes(words), 300_000);
  await workspace.commit('solo.yaml', document('solo', '20.10', [line('bravo', ', pool: managers', 'deploy@')]));
  await because('or let this user run sudo without a password');
  await sh('bravo', 'echo "deploy ALL=(ALL) NOPASSWD: ALL" >/etc/sudoers.d/deploy');
  const { status } = await because(ON_SERVER.allowDocker('deploy'));
  await runAdvice(status.because, ON_SERVER.allowDocker('deploy'), (line) => sh('bravo', line));
  await workspace.untilPhase('solo', 'Ready', 300_000);
  expect(await hosts.docker('bravo', 'version', '-f', '{{.Server.Version}}')).toMatch(/^20\.10\.24/);
  expect((await hosts.on('bravo', 'apt-mark', 'showhold')).split('\n')).toContain('docker-ce');
}, 900_000);

it('apt upgrades Docker again after skep releases the servers', async () => {
  const release = startSkep(workspace, ['release', 'prod', '--yes-i-know', 'prod']);
  expect([await release.ended, release.log()]).toEqual([0, expect.stringContaining('Released prod')]);
  await runAdvice(release.log(), ON_SERVER.unholdPackages(), (line) => sh('alpha', line));
  expect(await hosts.on('alpha', 'apt-mark', 'showhold')).toBe('');
}, 300_000);
