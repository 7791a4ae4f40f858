import { loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, type TestContext } from 'vitest';
import { ON_SERVER } from '../../src/model/commands.ts';
import type { ClusterStatus } from '../../src/model/status/status.ts';
import { runAdvice } from '../support/run-advice.ts';
import { type LoadResult, log, startLoad } from '../support/vm-lab/load.ts';
import { type ManagedLab, manageLab, untilSucceeds } from '../support/vm-lab/managed-lab.ts';
import { GUESTS, type Guest, on, openLab, responds } from '../support/vm-lab/vm-lab.ts';

/**
 * Reboots and upgrades real kernels under load, by skep and by hand. Attaches to a running lab, so `-t` runs a single
 * case. The upgrades leave Docker 28 on the guests.
 */

const SETTLE_SECONDS = 10;
const STEP_TIMEOUT_MS = 600_000;

let closeLab: () => Promise<void>;

const bootIdOf = (guest: Guest) => on(guest)('cat /proc/sys/kernel/random/boot_id');
const engineOf = (guest: Guest) => on(guest)(`dpkg-query -Wf '$\{Version}' docker.io`);
const isReady = ({ phase }: ClusterStatus): boolean => phase === 'Ready';

async function underLoad(name: string, work: () => Promise<void>): Promise<LoadResult> {
  const stop = await startLoad();
  const startedAt = Date.now();
  await work();
  const seconds = Math.round((Date.now() - startedAt) / 1_000);
  const result = await stop();
  log(`${name}: ${seconds} s, load average ${loadavg()[1]?.toFixed(1)}, ${JSON.stringify(result)}`);
  expect(result.balancer.sent).toBeGreaterThan(seconds);
  return result;
}

/** Skips the test if every failed request came while the guests had no idle CPU, which says nothing about skep. */
function expectNoFailure({ failed, starved }: LoadResult['balancer'], { skip }: TestContext): void {
  skip(failed > 0 && starved === failed, `inconclusive: ${failed} requests failed while the guests had no idle CPU`);
  expect(failed).toBe(0);
}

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

/** No controller runs during the work by hand. */
async function startSkep(): Promise<ManagedLab> {
  const lab = await manageLab();
  onTestFinished(lab.close, STEP_TIMEOUT_MS);
  await lab.set('rollout', { settle: `${SETTLE_SECONDS}s` });
  await lab.until('ready', isReady);
  return lab;
}

beforeAll(async () => {
  closeLab = await openLab();
}, 1_800_000);

afterAll(() => closeLab?.());

describe('a rolling reboot', { timeout: 3_600_000 }, () => {
  it('stops at a kernel without IPVS, continues after the printed fix, and fails no request through HAProxy', async (context) => {
    const lab = await startSkep();
    const file = '/etc/modprobe.d/no-ipvs.conf';
    const undo = `rm -f ${file}; [ -e /proc/net/ip_vs ] || { modprobe ip_vs; systemctl restart docker; }`;
    onTestFinished(async () => void (await on('vm2')(undo)), STEP_TIMEOUT_MS);
    await on('vm2')(`echo 'install ip_vs /bin/false' >${file}`);
    const before = await Promise.all(GUESTS.map(bootIdOf));
    const rebooted = async () => (await Promise.all(GUESTS.map(bootIdOf))).map((id, i) => id !== before[i]);

    const { balancer } = await underLoad('reboot by skep', async () => {
      await lab.skep('reboot', 'lab', ...GUESTS, '--yes-i-know', 'lab');
      const { holds } = await lab.until('held', (status) => status.holds.some(({ what }) => what.includes('accept')));
      expect(holds).toMatchObject([
        {
          reason: 'CanaryFailed',
          what: 'let vm2 accept tasks',
          why: expect.stringMatching(/port 8080 \(web\).*ip_vs/),
        },
      ]);
      expect(await rebooted()).toEqual([false, true, false]);
      expect(await on('vm1')("docker node inspect -f '{{.Spec.Availability}}' vm2")).toBe('drain');
      expect(await responds('vm2')).toBe(false);
      const advice = holds[0]?.release ?? '';
      await runAdvice(advice, ON_SERVER.unblockIpvs(file), on('vm2'));
      await runAdvice(advice, ON_SERVER.loadModule('ip_vs'), on('vm2'));
      await runAdvice(advice, ON_SERVER.restartEngine(), on('vm2'));
      await lab.until('ready', isReady, 2_400_000);
    });
    expect(await rebooted()).toEqual([true, true, true]);
    expectNoFailure(balancer, context);
  });

  it('is measured by hand for comparison', async () => {
    await underLoad('reboot by hand', async () => {
      for (const guest of ['vm2', 'vm3', 'vm1'] as const)
        await maintainByHand(guest, async () => {
          const before = await bootIdOf(guest);
          await on(guest)('systemd-run --quiet --on-active=2 systemctl reboot');
          await untilSucceeds(guest, `! grep ${before} /proc/sys/kernel/random/boot_id`);
        });
    });
  });
});

describe('a Docker upgrade from 26 to 28', { timeout: 3_600_000 }, () => {
  it('is measured by hand on one worker for comparison', async () => {
    const guest = (await engineOf('vm3')).startsWith('26.') ? 'vm3' : 'vm2';
    expect(await engineOf(guest)).toMatch(/^26\./);
    const upgrade = 'DEBIAN_FRONTEND=noninteractive apt-get -qq -y install docker.io docker-cli </dev/null';
    await underLoad('upgrade by hand', () =>
      maintainByHand(guest, () => on(guest)(`${upgrade} && systemctl restart docker`)),
    );
    expect(await engineOf(guest)).toMatch(/^28\./);
  });

  it('upgrades the other nodes, and fails no request through HAProxy', async (context) => {
    expect(await engineOf('vm1')).toMatch(/^26\./);
    const lab = await startSkep();
    const { balancer } = await underLoad('upgrade by skep', async () => {
      await lab.set('engine', { version: '28.5.2' });
      const isUpgraded = (status: ClusterStatus) => status.nodes.every(({ engine }) => engine?.startsWith('28.'));
      await lab.until('upgraded', (status) => isReady(status) && isUpgraded(status), 2_400_000);
    });
    expectNoFailure(balancer, context);
  });
});
