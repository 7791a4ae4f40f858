import { afterAll, beforeAll, describe, expect, it, onTestFinished, type TestContext } from 'vitest';
import { ON_SERVER } from '../../src/model/commands.ts';
import type { ClusterStatus } from '../../src/model/status/status.ts';
import { TESTED_DOCKER_VERSION } from '../../src/model/swarm/engine-releases.ts';
import { runAdvice } from '../support/run-advice.ts';
import type { LoadResult } from '../support/vm-lab/load.ts';
import { type ManagedLab, manageLab } from '../support/vm-lab/managed-lab.ts';
import { recordIfAsked } from '../support/vm-lab/recordings.ts';
import { bootIdOf, SETTLE_SECONDS, underLoad } from '../support/vm-lab/rollouts.ts';
import { dockerVersionOn, GUESTS, LAB_DOCKER, on, openLab, responds } from '../support/vm-lab/vm-lab.ts';

/**
 * Reboots and upgrades real kernels under load. Attaches to a running lab, so `-t` runs a single case. The upgrade
 * leaves Docker 28 on the guests. `npm run bench -- vm-runbook` does the same work by hand.
 * VM_DOCKER=28 runs only the upgrade, from that version to the default one.
 */

const STEP_TIMEOUT_MS = 600_000;
const [FROM, TO] = LAB_DOCKER ? [LAB_DOCKER, TESTED_DOCKER_VERSION] : ['26', '28.5.2'];

let closeLab: () => Promise<void>;

const isReady = ({ phase }: ClusterStatus): boolean => phase === 'Ready';

/** Skips the test if every failed request came while the guests had no idle CPU, which says nothing about skep. */
function expectNoFailure({ failed, starved }: LoadResult['balancer'], { skip }: TestContext): void {
  skip(failed > 0 && starved === failed, `inconclusive: ${failed} requests failed while the guests had no idle CPU`);
  expect(failed).toBe(0);
}

async function startSkep(): Promise<ManagedLab> {
  const lab = await manageLab();
  onTestFinished(lab.close, STEP_TIMEOUT_MS);
  await lab.set('rollout', { settle: `${SETTLE_SECONDS}s` });
  await lab.until('ready', isReady);
  return lab;
}

beforeAll(async () => {
  closeLab = await openLab();
}, 3_600_000);

afterAll(() => closeLab?.());

describe.skipIf(LAB_DOCKER)('a rolling reboot', { timeout: 3_600_000 }, () => {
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
});

describe(`a Docker upgrade from ${FROM} to ${TO}`, { timeout: 3_600_000 }, () => {
  it('upgrades every node, and fails no request through HAProxy', async (context) => {
    expect((await dockerVersionOn('vm1')).split('.')[0]).toBe(FROM);
    const lab = await startSkep();
    const { balancer } = await underLoad('upgrade by skep', async () => {
      await lab.set('engine', { version: TO });
      const isUpgraded = (status: ClusterStatus) => status.nodes.every(({ engine }) => engine?.startsWith(TO));
      await lab.until('upgraded', (status) => isReady(status) && isUpgraded(status), 2_400_000);
    });
    const { notices = [] } = await lab.until(
      'the published port answers on every node',
      (status) =>
        isReady(status) && status.ports?.find(({ port }) => port === 8080)?.answering.length === GUESTS.length,
    );
    if (LAB_DOCKER) await recordIfAsked('healthy-upgraded');
    expect(notices.map(({ kind }) => kind)).not.toContain('PortShadowed');
    expectNoFailure(balancer, context);
  });
});
