import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { untilSucceeds } from '../test/support/vm-lab/managed-lab.ts';
import { bootIdOf, engineOf, SETTLE_SECONDS, underLoad } from '../test/support/vm-lab/rollouts.ts';
import { type Guest, on, openLab } from '../test/support/vm-lab/vm-lab.ts';

/** The baseline of test/long/vm-rollouts.test.ts: the same work by hand, without a controller. It leaves Docker 28 on a guest. */

let closeLab: () => Promise<void>;

/** The usual runbook: drain, wait for the tasks, do the work, wait for the node, activate. */
async function maintainByHand(guest: Guest, work: () => Promise<unknown>): Promise<void> {
  const allTasksRun = "! docker service ls --format '{{.Replicas}}' | grep -vE '^([1-9])/\\1$'";
  await on('vm1')(`docker node update --availability drain ${guest}`);
  await untilSucceeds(guest, '[ -z "$(docker ps -q)" ]');
  await untilSucceeds('vm1', allTasksRun);
  await work();
  await untilSucceeds(guest, `docker info -f '{{.Swarm.LocalNodeState}}' | grep -x active`);
  await untilSucceeds('vm1', `docker node inspect -f '{{.Status.State}}' ${guest} | grep -x ready`);
  await on('vm1')(`docker node update --availability active ${guest}`);
  await untilSucceeds('vm1', allTasksRun);
  await sleep(SETTLE_SECONDS * 1_000);
}

beforeAll(async () => {
  closeLab = await openLab();
}, 1_800_000);

afterAll(() => closeLab?.());

describe('the runbook', { timeout: 3_600_000 }, () => {
  it('reboots every node', async () => {
    await underLoad('reboot by hand', async () => {
      for (const guest of ['vm2', 'vm3', 'vm1'] as const)
        await maintainByHand(guest, async () => {
          const before = await bootIdOf(guest);
          await on(guest)('systemd-run --quiet --on-active=2 systemctl reboot');
          await untilSucceeds(guest, `! grep ${before} /proc/sys/kernel/random/boot_id`);
        });
    });
  });

  it('upgrades one worker from Docker 26 to 28', async () => {
    const guest = (await engineOf('vm3')).startsWith('26.') ? 'vm3' : 'vm2';
    expect(await engineOf(guest)).toMatch(/^26\./);
    const upgrade = 'DEBIAN_FRONTEND=noninteractive apt-get -qq -y install docker.io docker-cli </dev/null';
    await underLoad('upgrade by hand', () =>
      maintainByHand(guest, () => on(guest)(`${upgrade} && systemctl restart docker`)),
    );
    expect(await engineOf(guest)).toMatch(/^28\./);
  });
});
