import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { expectServiceCommands } from '../support/service-commands.ts';
import { log, spawnInLab } from '../support/vm-lab/load.ts';
import { type ManagedLab, manageLab, untilSucceeds } from '../support/vm-lab/managed-lab.ts';
import { type Guest, on, vmLab } from '../support/vm-lab/vm-lab.ts';

/** Backups, moves and the diagnosis of services on kernels with cgroup v2 and AppArmor. Attaches to a running lab. */

const RESTIC_IMAGE = 'skep-test/restic:lab';
const REPOSITORY = '10.77.0.1:8000';
const CREATE = 'docker service create --detach --no-resolve-image';
const resticTar = (): string =>
  execFileSync(fileURLToPath(new URL('../env/data-image', import.meta.url)), ['restic'], { encoding: 'utf8' }).trim();

let lab: ManagedLab;

async function importRestic(guest: Guest, tar: string): Promise<void> {
  if (await on(guest)(`docker image ls -q ${RESTIC_IMAGE}`)) return;
  const command = `docker import --change 'ENTRYPOINT ["/entry"]' - ${RESTIC_IMAGE}`;
  await vmLab(['exec', 'sh', '-c', 'ssh "$1" "$2" <"$3"', 'sh', guest, command, tar]);
}

const inTask = (service: string, command: string): string =>
  `docker exec $(docker ps -qf label=com.docker.swarm.service.name=${service}) ${command}`;

beforeAll(async () => {
  lab = await manageLab();
}, 1_800_000);

afterAll(() => lab?.close(), 300_000);

describe('stateful services on real kernels', { timeout: 3_600_000 }, () => {
  it('are backed up with the cgroup v2 freezer, restored and moved', async () => {
    expect(await on('vm2')("docker info -f '{{.CgroupVersion}} {{.SecurityOptions}}'")).toMatch(/^2 .*apparmor/);
    const tar = resticTar();
    await Promise.all([importRestic('vm2', tar), importRestic('vm3', tar)]);
    const root = join(lab.workspace.state, 'rest-server');
    mkdirSync(root);
    execFileSync('tar', ['-xf', tar, '-C', root]);
    spawnInLab('chroot', root, 'rclone', 'serve', 'restic', '--quiet', '--addr', REPOSITORY, '/data');
    await lab.workspace.commit('backup.env', 'RESTIC_PASSWORD=lab\n');
    await lab.set('backups', { to: `rest:http://${REPOSITORY}/`, env: 'backup.env', image: RESTIC_IMAGE });

    onTestFinished(async () => void (await on('vm1')('docker service rm notes')), 120_000);
    const volume = `notes-${Date.now()}`;
    await on('vm1')(`${CREATE} --name notes --label skep.backup=freeze --constraint node.hostname==vm2 \\
      --mount source=${volume},target=/data skep-test/service:lab sleep 100000`);
    const write = (text: string) => inTask('notes', `sh -c 'echo ${text} >>/data/notes'`);
    const read = (guest: Guest) => on(guest)(inTask('notes', 'cat /data/notes'));
    await untilSucceeds('vm2', write('saved'));
    await lab.until('aware of the service', (status) => JSON.stringify(status.backups ?? []).includes('notes'));

    log(await lab.skep('backup', 'lab', 'notes'));
    await on('vm2')(write('lost'));
    log(await lab.skep('restore', 'lab', 'notes', '--yes-i-know', 'lab'));
    expect(await read('vm2')).toBe('saved');
    await on('vm2')(write('moved'));
    log(await lab.skep('move', 'lab', 'notes', 'vm3', '--yes-i-know', 'lab'));
    expect(await read('vm3')).toBe('saved\nmoved');
  });
});

describe('services on real kernels', { timeout: 1_800_000 }, () => {
  const image = 'skep-test/service:lab';
  const docker = (...args: string[]) => on('vm1')(['docker', ...args].map((word) => `'${word}'`).join(' '));

  it('are listed with their usage, explained and restarted', async () => {
    onTestFinished(async () => void (await docker('service', 'rm', 'steady', 'crash')), 120_000);
    await expectServiceCommands({ cluster: 'lab', image, docker, skep: lab.skep, until: lab.until });
  });

  it('are diagnosed as out of memory', async () => {
    onTestFinished(async () => void (await docker('service', 'rm', 'hungry')), 120_000);
    await on('vm1')(`${CREATE} --name hungry --limit-memory 16M --restart-delay 1h --constraint node.role==worker \\
      ${image} dd if=/dev/zero of=/dev/null bs=128M count=1`);
    await lab.until('aware of the failure', ({ services = [] }) =>
      services.some(({ name, cause }) => name === 'hungry' && cause !== undefined),
    );
    expect(await lab.skep('explain', 'lab', 'hungry')).toContain('out of memory');
  });
});
