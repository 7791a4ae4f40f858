import { describe, expect, it } from 'vitest';
import { countNodes } from '../../../src/controller/status/nodes-status.ts';
import { noticesOf } from '../../../src/controller/status/notices.ts';
import type { HostCondition } from '../../../src/model/hosts/host-conditions.ts';
import { aDesired, aMachine, anInfrastructure, anObserved, aRecord, START } from '../../support/planner/builders.ts';

const SINCE = Date.UTC(2026, 11, 10);

/** @param signs by server; `m…` are managers */
function prod(signs: Readonly<Record<string, readonly HostCondition[]>>) {
  const machines = Object.entries(signs).map(([name, shown], index) =>
    aMachine(name, {
      pool: name.startsWith('m') ? 'managers' : 'web',
      zone: 'abc'[index % 3] ?? '',
      localData: [],
      ...(shown.length && { signs: shown }),
    }),
  );
  const infrastructure = anInfrastructure(machines);
  const observed = anObserved({ infrastructure: { ok: true, value: infrastructure } });
  const desired = aDesired({ managers: 3 });
  const record = aRecord({ firstReadyAt: START });
  return {
    notices: noticesOf(observed, desired, record).map(({ kind, what, cure }) => `${kind}: ${what} → ${cure}`),
    nodes: countNodes(desired, infrastructure, null, record).nodes,
  };
}

const restarts = (what: string): HostCondition => ({ sign: 'RebootsByItself', what, system: 'apt' });
const needed: HostCondition = { sign: 'RebootNeeded', what: 'linux-image-6.1.0-31-amd64', since: SINCE };
const ahead = (aheadS: number): readonly HostCondition[] => [{ sign: 'ClockOff', what: '', aheadS }];

describe('host condition notices', () => {
  it('are empty when all servers are healthy', () => {
    const { notices, nodes } = prod({ m1: [], m2: [], w1: [] });
    expect([notices, nodes.filter((node) => 'signs' in node)]).toEqual([[], []]);
  });

  it('combine managers that reboot automatically into one notice, with the effect on quorum', () => {
    const two = prod({ m1: [restarts('02:00')], m2: [restarts('02:00')], m3: [] }).notices;
    expect(two).toHaveLength(1);
    expect(two[0]).toContain(
      'would lose quorum if the managers among them rebooted together: m1 (at 02:00), m2 (at 02:00) →',
    );
    expect(prod({ m1: [restarts('')], m2: [], m3: [], w1: [restarts('')] }).notices[0]).toContain(
      'they are not drained first: m1, w1 → run on each: echo',
    );
  });

  it('list at most five servers that need a reboot, and how to reboot one', () => {
    const six = Object.fromEntries(['w1', 'w2', 'w3', 'w4', 'w5', 'w6'].map((name) => [name, [needed]]));
    const [said, ...more] = prod(six).notices;
    expect(more).toEqual([]);
    expect(said).toContain('w1 (since 2026-12-10: linux-image-6.1.0-31-amd64), w2');
    expect(said).toContain(', 1 more →');
    expect(said).toContain('skep docker demo -- node update --availability drain w1');
  });

  it('warn that a server might not boot before they advise a reboot', () => {
    const barred: HostCondition = { sign: 'RebootBarred', what: 'packages are half-installed' };
    expect(prod({ w1: [needed], w2: [needed, barred] }).notices).toEqual([
      expect.stringContaining('might not boot again: w2 (packages are half-installed) → first make sure that each'),
    ]);
    expect(prod({ w1: [needed], w2: [barred] }).notices.join()).not.toMatch(/might not boot|first make sure/);
  });

  it("report clock skew only for a server that differs from the majority, since skep's own clock may be wrong", () => {
    expect(prod({ m1: ahead(300), m2: [], w1: [] }).notices).toEqual([
      expect.stringContaining('HostSick: m1: clock skew'),
    ]);
    expect(prod({ m1: ahead(300), m2: ahead(300), w1: ahead(310) }).notices).toEqual([]);
  });

  it('also appear on the node', () => {
    const { nodes } = prod({ m1: [needed, { sign: 'DiskFull', what: '' }], w1: [] });
    expect(nodes.map(({ signs }) => signs)).toEqual([['RebootNeeded', 'DiskFull'], undefined]);
  });
});
