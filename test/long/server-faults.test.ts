import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { remedyForFault } from '../../src/controller/plan/network-faults.ts';
import { ON_SERVER } from '../../src/model/commands.ts';
import type { TrackedFault } from '../../src/model/network/watch.ts';
import { IMAGES, type RealEngine, startEngine } from '../support/engine/real-engine.ts';
import { type WatchedNetworks, watchNetworks } from '../support/hosts/watched-networks.ts';
import { runAdvice } from '../support/run-advice.ts';

/**
 * Faults of a server that leave its node Ready. Containers share this machine's kernel, so each fault is confined to
 * one container's mounts or routes. test/long/vm-network.test.ts plants them in real kernels.
 */
describe('a Ready node', { timeout: 300_000 }, () => {
  let engine: RealEngine;
  let world: WatchedNetworks;

  beforeAll(async () => {
    engine = await startEngine('srvfaults', ['--images', IMAGES]);
    world = await watchNetworks(engine, { network: 'Report' });
  }, 400_000);
  afterAll(async () => {
    await world?.end();
    await engine?.down();
  });

  const on = (server: string, script: string) => world.hosts.on(server, 'sh', '-ec', script);
  async function plant(server: string, script: string, undo: string): Promise<void> {
    onTestFinished(async () => void (await on(server, `${undo} || true`)));
    await on(server, script);
  }
  /** The number of polls, which are 11 s apart on skep's clock, until the servers have exactly these conditions. */
  const untilConditions = (...expected: string[]) =>
    world.until(`${expected}`, ({ conditions }) => `${conditions}` === `${expected}`, 30);

  it('is reported within two minutes when its disk fills up or becomes read-only', async () => {
    await untilConditions();
    // Only skep reads this file: the engine is not reloaded.
    const dataRoot = `mkdir -p /small /etc/docker; busybox mount -t tmpfs -o size=1m tmpfs /small
      echo '{"data-root": "/small"}' >/etc/docker/daemon.json; busybox dd if=/dev/zero of=/small/log bs=1k count=1000`;
    await plant('w1', dataRoot, 'rm /etc/docker/daemon.json; busybox umount /small');
    expect(await untilConditions('w1 DiskFull')).toBeLessThanOrEqual(10);
    await on('w1', 'rm /small/log; busybox mount -o remount,ro /small');
    expect(await untilConditions('w1 DiskReadOnly')).toBeLessThanOrEqual(10);
  });

  it('is reported while no program starts on it', async () => {
    const stub = '/usr/local/bin/cut';
    await plant('w2', `mkdir -p /usr/local/bin; echo 'exit 126' >${stub}; chmod +x ${stub}`, `rm ${stub}`);
    await untilConditions('w2 HostChecksFail');
    await on('w2', `rm ${stub}`);
    await untilConditions();
  });

  it('is reported when its conntrack table is full', async () => {
    const files = '/proc/sys/net/netfilter/nf_conntrack_count /proc/sys/net/netfilter/nf_conntrack_max';
    const undo = `busybox umount ${files}`;
    await plant('w1', `echo 256 >/entries; for file in ${files}; do busybox mount --bind /entries $file; done`, undo);
    await world.until('reported', ({ lost }) => lost.some((what) => /conntrack.* of w1.* is full/.test(what)), 30);
    await on('w1', undo);
    await world.until('resolved', ({ network }) => network?.faults.length === 0, 30);
  });

  it('whose network overlaps ingress is reported, until the printed command has moved ingress', async () => {
    const subnet = await world.hosts.docker(
      'm1',
      'network',
      'inspect',
      '-f',
      '{{(index .IPAM.Config 0).Subnet}}',
      'ingress',
    );
    await plant('w1', `busybox ip route add ${subnet} dev eth0`, `busybox ip route del ${subnet} dev eth0`);
    await world.until('reported', ({ network }) => network?.faults[0]?.kind === 'SubnetOverlap', 30);
    const fault = (await world.look()).network?.faults[0] as TrackedFault;
    expect(fault.saw).toContain(`${subnet} of the overlay network ingress overlaps ${subnet} in the network of w1`);
    await runAdvice(remedyForFault('demo', fault), ON_SERVER.recreateIngress('ingress', '10.255.255.0/24'), (line) =>
      on('m1', line),
    );
    await world.until('resolved', ({ network }) => network?.faults.length === 0, 30);
  });
});
