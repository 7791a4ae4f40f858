import { describe, expect, it } from 'vitest';
import type { NodeId } from '../../../src/model/ids.ts';
import type { NetworkFindings, NetworkProbeRequest } from '../../../src/model/network.ts';
import { probeNetworks } from '../../../src/providers/swarm/network/examine-networks.ts';
import { createFakeClock } from '../../support/fake-clock.ts';
import { INGRESS, idOf, someNetworks } from '../../support/network/networks.ts';

const NAMES = ['m1', 'm2', 'm3', 'w1', 'w2'];
const HOUR = 3_600_000;

/** Servers that answer by `say`. `round` begins at 1. */
async function examined(
  say: (from: NodeId, question: NetworkProbeRequest, round: number) => Partial<NetworkFindings> | null,
) {
  const clock = createFakeClock(HOUR);
  const rounds = new Map<NodeId, number>();
  const swarm = someNetworks(NAMES, ['w1', 'w2']);
  const looking = probeNetworks(
    {
      read: async () => swarm,
      now: () => HOUR,
      async probe(server, question) {
        const round = (rounds.get(server) ?? 0) + 1;
        rounds.set(server, round);
        const ways = question.ways.map(({ to, network }) => ({ to, network, is: 'open' as const }));
        const addresses = { [INGRESS]: `10.0.0.${NAMES.map(idOf).indexOf(server)}` };
        const said = say(server, question, round);
        return said && { addresses, ways, names: [], entries: [], ...said };
      },
    },
    clock,
    new AbortController().signal,
  );
  await clock.step(60_000);
  return { ...(await looking), rounds };
}

describe('probeNetworks', () => {
  it('queries each server twice in a healthy network, first for the addresses', async () => {
    const { faults, rounds, findings } = await examined(() => ({}));
    expect([faults, new Set(rounds.values())]).toEqual([[], new Set([2])]);
    expect(findings.get(idOf('m1'))?.ways).toHaveLength(2);
  });

  it('has all servers probe a suspect server, and then blames only that one', async () => {
    const isCut = (id: NodeId): boolean => id === idOf('w2');
    const { faults } = await examined((from, { ways }) => ({
      ways: ways.map(({ to, network }) => ({ to, network, is: isCut(from) || isCut(to) ? 'closed' : 'open' })),
    }));
    expect(faults).toMatchObject([{ kind: 'PacketsLost', servers: [idOf('w2')] }]);
  });

  it('reports a cut server although the paths that show it differ from round to round', async () => {
    const { faults } = await examined((from, { ways }, round) => ({
      ways: ways.flatMap(({ to, network }) => {
        if (![from, to].includes(idOf('w2'))) return { to, network, is: 'open' as const };
        const peer = idOf(['m1', 'm2', 'w1'][round % 3] ?? '');
        return [from, to].includes(peer) ? { to, network, is: 'closed' as const } : [];
      }),
    }));
    expect(faults).toMatchObject([{ kind: 'PacketsLost', servers: expect.arrayContaining([idOf('w2')]) }]);
  });

  it('repeats a round in which an overloaded server timed out, at most twice', async () => {
    const busy = { ways: [], isBusy: true, unknown: [{ check: 'ways', reason: 'busy' }] } as const;
    const { faults } = await examined((from, { ways }, round) =>
      round <= 3
        ? busy
        : {
            ways: ways.map(({ to, network }) => ({
              to,
              network,
              is: [from, to].includes(idOf('w2')) ? 'closed' : 'open',
            })),
          },
    );
    expect(faults).toMatchObject([{ kind: 'PacketsLost', servers: [idOf('w2')] }]);
    expect(new Set((await examined(() => busy)).rounds.values())).toEqual(new Set([4]));
  });

  it('discards a fault that a second check does not confirm', async () => {
    const lacking =
      (round: number) =>
      (from: NodeId, { names }: NetworkProbeRequest, now: number) =>
        from === idOf('w1') && now >= round ? { names: names.map((name) => ({ ...name, found: 0 })) } : {};
    expect((await examined((...asked) => (asked[2] === 2 ? lacking(2)(...asked) : {}))).faults).toEqual([]);
    expect((await examined(lacking(3))).faults).toEqual([]);
    expect((await examined(lacking(2))).faults).toMatchObject([{ kind: 'NameLost', service: { name: 'api' } }]);
  });

  it('discards a failed path that only one round shows', async () => {
    for (const failingRound of [2, 3]) {
      const { faults } = await examined((from, { ways, names }, round) => ({
        ways: ways.map(({ to, network }) => ({ to, network, is: round === failingRound ? 'tcp-lost' : 'open' })),
        // Another suspicion makes the third round run.
        names: from === idOf('w1') && round === 2 ? names.map((name) => ({ ...name, found: 0 })) : [],
      }));
      expect(faults).toEqual([]);
    }
  });

  it('blames no server when one is unreachable', async () => {
    const { faults, findings } = await examined((from) => (from === idOf('w2') ? null : {}));
    expect([faults, findings.has(idOf('w2'))]).toEqual([[], false]);
  });
});
