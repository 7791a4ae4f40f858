import type { EventSink } from '../base/events.ts';
import { ON_SERVER } from '../model/commands.ts';
import type { Desired } from '../model/desired.ts';
import type { Observed } from '../model/observed.ts';
import type { Step } from '../model/step.ts';

/**
 * Emits an event when a server without an entry has left the swarm, because its provider may give the address to another
 * customer. The firewall command cuts off every server that it does not list, so it is omitted if an address is unknown.
 * @param done the steps that have succeeded since `observed`
 */
export function emitFirewallReminder(
  sink: EventSink,
  done: readonly Step[],
  { swarm }: Observed,
  desired: Desired | null,
): void {
  const entries = desired?.spec.spec.hosts?.machines;
  if (!entries || !swarm.ok || !swarm.value) return;
  const { members, init } = swarm.value;
  const removed = members.filter(
    ({ hostname }) =>
      done.some((step) => step.kind === 'remove-member' && step.hostname === hostname) &&
      entries.every(({ name }) => name !== hostname),
  );
  if (removed.length === 0) return;
  const remaining = [
    ...members.filter((member) => !removed.includes(member)),
    ...entries.filter(({ name }) => members.every(({ hostname }) => hostname !== name)),
  ];
  const names = removed.map(({ hostname, address }) => (address ? `${hostname} (${address})` : hostname));
  const advice = `your firewall may still admit ${names.join(', ')} to the swarm's ports. Update it`;
  const addresses = remaining.flatMap(({ address }) => address ?? []);
  const command = ON_SERVER.limitSwarmPorts([...new Set(addresses)], init.dataPathPort || 4789);
  sink.emit('SKP309', {
    what:
      addresses.length < remaining.length ? advice : `${advice}, or run as root on each remaining server: ${command}`,
  });
}
