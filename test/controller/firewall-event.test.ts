import { describe, expect, it } from 'vitest';
import { ok } from '../../src/base/result.ts';
import { emitFirewallReminder } from '../../src/controller/firewall-event.ts';
import { ON_SERVER } from '../../src/model/commands.ts';
import type { Step } from '../../src/model/step.ts';
import { aDesired, aMember, anObserved, aSwarm } from '../support/planner/builders.ts';
import { collectEvents } from './loop/support/collect-events.ts';

/** w2 has just been removed from a swarm with m1, and with w9, which no spec lists. */
function remindersWith(...entries: readonly object[]) {
  const members = ['m1', 'w2', 'w9'].map((name) => aMember(name, { address: `10.0.0.${name.slice(1)}` }));
  const observed = anObserved({ swarm: ok(aSwarm({ members })) });
  const machines = [{ name: 'm1', ssh: 'm1', pool: 'managers' }, ...entries];
  const desired = aDesired({ spec: { provider: 'hosts', hosts: { machines } } });
  const sink = collectEvents();
  emitFirewallReminder(sink, [{ kind: 'remove-member', hostname: 'w2' } as Step], observed, desired);
  return sink.events.map(({ data }) => data?.what);
}

describe('a server that leaves the swarm', () => {
  it('causes an event with firewall rules for all other nodes and for the spares', () => {
    const [reminder, ...more] = remindersWith({ name: 's5', ssh: 's5', address: '10.0.0.5' });
    expect([reminder, more]).toEqual([expect.stringContaining('w2 (10.0.0.2)'), []]);
    expect(reminder).toContain(ON_SERVER.limitSwarmPorts(['10.0.0.1', '10.0.0.5', '10.0.0.9'], 4789));
  });

  it('causes an event without rules if they would lock out a spare whose address is unknown', () => {
    expect(remindersWith({ name: 's5', ssh: 's5' })).toEqual([expect.stringMatching(/w2 .* Update it$/)]);
  });

  it('causes no event if its entry remains, because it may join again', () => {
    expect(remindersWith({ name: 'w2', ssh: 'w2' })).toEqual([]);
  });
});
