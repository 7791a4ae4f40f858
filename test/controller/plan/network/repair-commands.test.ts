import { describe, expect, it } from 'vitest';
import type { TrackedFault } from '../../../../src/model/network/watch.ts';
import { aFault, planWith, threeServers, W1, W2, YOUNG } from '../../../support/network/faults.ts';
import { START } from '../../../support/planner/builders.ts';
import { ADMITTED, type Situation, withMember } from '../../../support/planner/worlds.ts';

const repairing = (): Situation => threeServers({ care: { network: 'Mend' } });
const repairable = (kind: TrackedFault['kind'], changes: Partial<TrackedFault> = {}): TrackedFault =>
  aFault(kind, [W1], { repair: ['true'], since: START - 120_000, ...changes });

const repaired = (situation: Situation, ...faults: readonly TrackedFault[]): readonly string[] =>
  planWith(situation, { faults }).batch.flatMap((step) => (step.kind === 'repair-network' ? step.faults : []));

describe('a load balancer fault', () => {
  const forwarding = repairable('ForwardingDisabled');
  const stale = repairable('StaleBackend');

  it('is repaired with care.network: Mend only', () => {
    expect(repaired(repairing(), forwarding, stale)).toEqual([forwarding.key, stale.key]);
    expect(planWith(repairing(), { faults: [stale] }).unreached?.[0]?.answer).toBe('skep is repairing it');
    expect(repaired(threeServers(), forwarding, stale)).toEqual([]);
  });

  it('is not repaired while it is unconfirmed, no longer observed, or without a safe repair', () => {
    expect(repaired(repairing(), repairable('ForwardingDisabled', YOUNG))).toEqual([]);
    expect(repaired(repairing(), repairable('ForwardingDisabled', { isUnheard: true }))).toEqual([]);
    expect(repaired(repairing(), aFault('ForwardingDisabled', [W1]))).toEqual([]);
  });

  it('is left to gossip for two minutes, and while packets are dropped, if it concerns a backend', () => {
    expect(repaired(repairing(), repairable('MissingBackend', { since: START - 119_000 }))).toEqual([]);
    expect(
      repaired(repairing(), stale, forwarding, repairable('LeftoverEntry'), aFault('PacketsLost', [W2], YOUNG)),
    ).toEqual([forwarding.key]);
  });

  it('is not repaired on a node with the label skep.hold', () => {
    const held = withMember(repairing(), W1, { labels: { ...ADMITTED, 'skep.hold': 'debugging' } });
    expect(repaired(held, forwarding)).toEqual([]);
  });

  it('is not repaired again before the next probe', () => {
    const situation = repairing();
    const { batch } = planWith(situation, { faults: [forwarding] });
    const record = batch.find((step) => step.kind === 'write-record')?.next ?? situation.record;
    expect(repaired({ ...situation, record }, forwarding)).toEqual([]);
  });
});

describe('the list of outages', () => {
  it('starts with unencrypted traffic, and omits a port that a firewall closes', () => {
    const faults = [repairable('StaleBackend'), aFault('PortFiltered', [W1]), aFault('TrafficUnencrypted', [W2])];
    expect(planWith(threeServers(), { faults }).unreached?.map(({ kind }) => kind)).toEqual([
      'TrafficUnencrypted',
      'StaleBackend',
    ]);
  });
});

describe('a backend fault on an engine whose tables skep may misread', () => {
  it.each(['StaleBackend', 'MissingBackend'] as const)('is repaired only once a request has failed: %s', (kind) => {
    const stepsFor = (changes: Partial<TrackedFault>) =>
      planWith(threeServers({ care: { network: 'Mend' } }), {
        faults: [aFault(kind, [W1], { repair: ['true'], since: START - 120_000, ...changes })],
      }).batch.map((step) => step.kind);
    expect(stepsFor({})).toContain('repair-network');
    expect(stepsFor({ isUnverified: true })).not.toContain('repair-network');
  });
});
