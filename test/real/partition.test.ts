import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { database, type EditedSite, startEditedSite } from '../support/hosts/edited-site.ts';

/** Delays the shutdown, so that a replacement that does not wait for it always starts too early. */
const SLOW_TO_STOP = `docker-entrypoint.sh postgres & trap 'sleep 5; kill -INT $$!; wait' INT TERM; wait`;

const LONG = process.env.SKEP_TEST_LONG === '1';

describe('a database whose node returns from a network partition', () => {
  let edited: EditedSite;
  const node = () =>
    edited.site.hosts.docker('m1', 'node', 'inspect', '-f', '{{.Status.State}} {{.Spec.Availability}}', 'w1');
  const status = async () => JSON.stringify(await edited.site.workspace.statusOf('prod'));
  const firewall = (how: '-I' | '-D') =>
    edited.site.hosts.on(
      'w1',
      'sh',
      '-c',
      `iptables ${how} INPUT -i eth0 -j DROP; iptables ${how} OUTPUT -o eth0 -j DROP`,
    );

  const { deploy, ...rest } = database();
  const pinned = (labels: object = {}) => ({
    ...rest,
    entrypoint: ['bash', '-c', SLOW_TO_STOP],
    deploy: { ...deploy, labels, placement: { constraints: ['node.hostname == w1'] } },
  });

  beforeAll(async () => {
    edited = await startEditedSite('partition', ['m1', 'w1'], pinned());
  });
  afterAll(() => edited?.site.down());

  it('starts after its old container has exited, and loses no acknowledged write', async ({ onTestFailed }) => {
    onTestFailed(() => console.log(edited.site.controller?.log().slice(-8_000)));
    const { hosts } = edited.site;
    const running = () => hosts.docker('w1', 'ps', '-qf', 'name=shop_db');
    const timeOf = async (field: string, container: string) =>
      Date.parse(await hosts.docker('w1', 'inspect', '-f', `{{.State.${field}}}`, container));
    const old = await running();

    await firewall('-I');
    await expect.poll(node).toBe('down pause');
    expect(await running()).toBe(old);
    // After an update that replaces no task, Docker no longer schedules the pending one.
    await edited.write('shop', { db: pinned({ team: 'orders' }) });
    await expect.poll(() => hosts.docker('m1', 'service', 'ls', '-qf', 'label=team')).not.toBe('');
    await firewall('-D');

    await expect.poll(node).toBe('ready active');
    await expect.poll(running).toSatisfy((ids: string) => ids !== '' && !ids.includes(old));
    expect(await timeOf('StartedAt', await running())).toBeGreaterThan(await timeOf('FinishedAt', old));
    await edited.expectAllRows('shop_db');
    await edited.expectCleanStart('shop_db');
    await edited.deployed();
    expect(await status()).not.toContain('TwoWriters');
  });

  it.runIf(LONG)('is reported after an overlap that skep could not prevent has ended', async () => {
    const { hosts } = edited.site;
    const running = () => hosts.docker('w1', 'ps', '-qf', 'name=shop_db');
    const old = await running();
    // skep pauses no node with this label.
    await hosts.docker('m1', 'node', 'update', '--label-add', 'skep.hold=test', 'w1');
    await firewall('-I');
    await expect.poll(node).toBe('down active');
    await firewall('-D');
    await expect.poll(running).toSatisfy((ids: string) => ids !== '' && !ids.includes(old));
    await expect.poll(status, { interval: 2_000 }).toContain('two containers of shop_db ran on one data directory');
  });
});
