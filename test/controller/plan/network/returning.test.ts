import { describe, expect, it } from 'vitest';
import { createVirtualClock } from '../../../../src/base/virtual-clock.ts';
import { networkNotices } from '../../../../src/controller/status/network-notices.ts';
import type { ClusterName } from '../../../../src/model/ids.ts';
import type { NetworkView } from '../../../../src/model/network/watch.ts';
import { noFindings } from '../../../../src/model/network.ts';
import type { Intent } from '../../../../src/model/record.ts';
import { createNetworkWatch } from '../../../../src/providers/network-watch.ts';
import {
  aFault,
  lostName,
  M1,
  nodeOf,
  planWith,
  seenWith,
  threeServers,
  W1,
  W2,
  YOUNG,
} from '../../../support/network/faults.ts';
import { START } from '../../../support/planner/builders.ts';
import { withRecord } from '../../../support/planner/guard-rows.ts';
import { ADMITTED, type Situation, withMachine, withMember } from '../../../support/planner/worlds.ts';
import { readRecording, replay } from '../../../support/vm-lab/recordings.ts';

const LONG_AGO = START - 3_600_000;
/** @param weak what was wrong when it began */
const inRollout = (at: Situation, ...weak: readonly string[]): Situation =>
  withRecord(at, { rollout: { startedAt: LONG_AGO, state: 'well', since: LONG_AGO, weak } });
const withNow = (at: Situation): Situation =>
  withRecord(at, { intents: [{ id: 'now', kind: 'rollout', at: START, by: 'me' } as Intent] });

/** What becomes of the availability of nodes. */
const changes = (at: Situation, network: Partial<NetworkView>): readonly string[] =>
  planWith(at, network).batch.flatMap((step) =>
    step.kind === 'set-node' ? `${step.hostname} ${step.availability}` : [],
  );

describe('an upgraded server that is still drained', () => {
  const labels = { ...ADMITTED('web'), 'skep.intent': 'replace:1' };
  const back = inRollout(withMember(threeServers(), W1, { availability: 'drain', labels }));
  const closed = aFault('PacketsLost', [W1]);

  it.each<[string, Situation, Partial<NetworkView>]>([
    ['its network works', back, {}],
    ['there is packet loss only between other servers', back, { faults: [aFault('PacketsLost', [M1, W2])] }],
    ['it had packet loss before the rollout', inRollout(back, closed.key), { faults: [closed] }],
    ['its fault is unverified', back, { faults: [aFault('FirewallRulesMissing', [W1], { isUnverified: true })] }],
    ['an operator requests it', withNow(back), { faults: [closed] }],
  ])('is reactivated when %s', (_, at, network) => {
    expect(changes(at, network)).toEqual([`${W1} active`]);
  });

  it('is not reactivated before it is probed, or after a single probe with packet loss', () => {
    expect(changes(back, { asked: [] })).toEqual([]);
    expect(changes(back, { faults: [{ ...closed, ...YOUNG }] })).toEqual([]);
    expect(planWith(back, { faults: [{ ...closed, ...YOUNG }] }).holds).toEqual([]);
  });

  it('is not held for one failed probe that an overloaded server could not confirm', () => {
    const unconfirmed = { ...closed, looks: 1, isUnheard: true } as const;
    expect(changes(back, { faults: [unconfirmed] })).toEqual([]);
    expect(planWith(back, { faults: [unconfirmed] }).holds).toEqual([]);
    expect(planWith(back, { faults: [{ ...unconfirmed, key: 'other' }, closed] }).holds).toHaveLength(1);
    expect(planWith(back, { faults: [{ ...unconfirmed, since: START - 600_000 }] }).holds).toHaveLength(1);
  });

  it('is held after a minute', () => {
    expect(changes(back, { faults: [closed] })).toEqual([]);
    expect(planWith(back, { faults: [closed] }).holds).toMatchObject([
      { reason: 'CanaryFailed', release: expect.stringContaining('skep rollout demo --now') },
    ]);
  });
});

describe('the next server of a rollout', () => {
  const stale = inRollout(withMachine(threeServers(), W2, { stale: { what: 'its engine is 27', hindrance: null } }));
  const api = lostName('api');
  const begins = (at: Situation, network: Partial<NetworkView>): boolean =>
    changes(at, network).includes(`${W2} drain`);

  it('waits while a service is unreachable, unless it already was before the rollout', () => {
    expect(begins(stale, {})).toBe(true);
    expect(begins(stale, { faults: [api] })).toBe(false);
    expect(begins(inRollout(stale, api.key), { faults: [api] })).toBe(true);
  });

  it('waits until the previous server is reactivated', () => {
    const labels = { ...ADMITTED('web'), 'skep.intent': 'replace:1' };
    expect(changes(withMember(stale, W1, { availability: 'drain', labels }), { asked: [] })).toEqual([]);
  });
});

describe('an unverified fault', () => {
  it('is a notice, and stops no rollout', () => {
    const stale = inRollout(withMachine(threeServers(), W2, { stale: { what: 'its engine is 27', hindrance: null } }));
    const network = { faults: [aFault('FirewallRulesMissing', [W1], { isUnverified: true })] };
    expect(changes(stale, network)).toEqual([`${W2} drain`]);
    expect(networkNotices(seenWith(stale, network))).toMatchObject([{ kind: 'NetworkFaultUnverified' }]);
  });
});

describe('a rollout that skep 0.10 stopped because it misread the rules of Docker 29.8', () => {
  const stored = { asked: [], faults: [aFault('FirewallRulesMissing', [W1])] };
  const halfway = (spec = {}) =>
    inRollout(withMachine(threeServers(spec), W2, { stale: { what: 'its engine is 28', hindrance: null } }));
  const labels = { ...ADMITTED('web'), 'skep.intent': 'replace:1' };

  /** The faults after the first probe of a new controller, in which the upgraded server replays the recording. */
  async function probeAgain(): Promise<Partial<NetworkView>> {
    const recording = readRecording('one-server-29.8');
    const renamed = JSON.stringify(recording).replaceAll(recording.servers[0]?.id ?? '', nodeOf(W1));
    const { swarm, findings, now } = replay(JSON.parse(renamed));
    const clock = createVirtualClock(now);
    const watch = createNetworkWatch({
      clock,
      hints: { notify() {}, hasSubscribers: () => true },
      networksOf: async () => swarm,
      probe: async () => findings.get(nodeOf(W1)) ?? noFindings('no-result'),
    });
    const machines = threeServers().machines.filter(({ id }) => id === W1);
    const last = { ...stored, faults: stored.faults.map((fault) => ({ ...fault, since: now - 60_000 })) };
    const faults = () => watch.of('demo' as ClusterName, machines, last)?.faults ?? [];
    expect(faults()).toMatchObject([{ kind: 'FirewallRulesMissing' }]);
    await clock.step(1_000);
    return { faults: faults() };
  }

  it('returns its drained server, and continues', async () => {
    const drained = withMember(halfway(), W1, { availability: 'drain', labels });
    expect(planWith(drained, { faults: stored.faults }).holds).toMatchObject([{ reason: 'CanaryFailed' }]);
    const network = await probeAgain();
    expect(changes(drained, network)).toEqual([`${W1} active`]);
    expect(changes(halfway(), network)).toEqual([`${W2} drain`]);
  });

  it('returns its drained server outside the maintenance window, but drains no other', async () => {
    const closed = halfway({ maintenance: { windows: [{ start: '0 0 29 2 *', duration: '1m' }] } });
    const network = await probeAgain();
    expect(changes(withMember(closed, W1, { availability: 'drain', labels }), network)).toEqual([`${W1} active`]);
    expect(changes(closed, network)).toEqual([]);
    expect(planWith(closed, network).holds).toMatchObject([{ reason: 'OutsideWindow' }]);
  });

  it.each(['abort', 'pause'])('does not continue after skep %s', async (kind) => {
    const stopped = withRecord(halfway(), {
      intents: [{ id: kind, kind, at: START, until: null, by: 'me' } as Intent],
    });
    expect(changes(stopped, await probeAgain())).toEqual([]);
  });
});
