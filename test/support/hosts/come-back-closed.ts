import { expect } from 'vitest';
import type { RealEngine } from '../engine/real-engine.ts';
import type { WatchedNetworks } from './watched-networks.ts';

/** skep has drained w1, which restarts, and its firewall then closes a port: it takes no tasks until a person opens that. */
export async function comeBackClosed(engine: RealEngine, { hosts, until, look }: WatchedNetworks): Promise<void> {
  const rule = (how: '-I' | '-D') => `iptables -w ${how} INPUT -p udp --dport 4789 -j DROP`;
  const availability = () => hosts.docker('m1', 'node', 'inspect', '-f', '{{.Spec.Availability}}', 'w1');
  const drained = ['--availability', 'drain', '--label-add', 'skep.intent=replace:1'];
  await hosts.docker('m1', 'node', 'update', ...drained, 'w1');
  await hosts.on('w1', 'sh', '-c', `echo '${rule('-I')}' >/host/at-boot`);
  // Its engine would be back before the next look, which servers that restart are not.
  await engine.docker('stop', '-t', '1', 'w1');
  await until('away', ({ network }) => network?.asked.some((id) => `${id}` === 'w1') === false);
  await engine.docker('start', 'w1');
  await until('told', ({ lost }) =>
    lost.some((what) => what.startsWith('overlay network packets between w1 and the other')),
  );
  expect((await look()).steps).toEqual([]);
  expect(await availability()).toBe('drain');
  await hosts.on('w1', 'sh', '-c', rule('-D'));
  await until('active', ({ steps }) => steps.includes('set-node'));
  expect(await availability()).toBe('active');
  await until('well', ({ lost, network }) => lost.length + (network?.faults.length ?? 0) === 0);
}
