import { describe, expect, it } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { noFailpoint } from '../../../src/base/failpoint.ts';
import type { MachineId } from '../../../src/model/ids.ts';
import { createMembership } from '../../../src/providers/swarm/membership.ts';
import { signal } from '../../conformance/subject.ts';
import { aRef } from '../../support/planner/builders.ts';
import { aHostEngine } from '../local/host-engine.ts';

const MANAGER = 'm1' as MachineId;
const NEWCOMER = 'w1' as MachineId;

describe('join', () => {
  const managerAt = (address: string, Leader: boolean, Reachability = 'reachable') => ({
    ManagerStatus: { Addr: `${address}:2377`, Leader, Reachability },
  });

  function aNewcomer() {
    const manager = aHostEngine({
      'GET /swarm': () => ({ ID: 's1', JoinTokens: { Worker: 'SWMTKN-1-w', Manager: 'SWMTKN-1-m' } }),
      'GET /nodes': () => [
        managerAt('10.0.0.1', false),
        managerAt('10.0.0.2', false, 'unreachable'),
        managerAt('10.0.0.3', true),
        {},
      ],
    });
    const newcomer = aHostEngine({ 'POST /swarm/join': () => undefined });
    const { join } = createMembership({
      engineOf: (_, machine) => (machine === MANAGER ? manager.engine : newcomer.engine),
      addressOf: async () => '10.0.0.9',
      clock: systemClock,
      failpoint: noFailpoint,
    });
    const askedFirst = () => newcomer.changes.map(({ body }) => (body as { RemoteAddrs: string[] }).RemoteAddrs[0]);
    return { join: () => join(aRef(), NEWCOMER, MANAGER, signal), askedFirst };
  }

  it('uses the leader first and another manager for each retry, because Docker tries only the first address', async () => {
    const { join, askedFirst } = aNewcomer();
    for (let tries = 0; tries < 3; tries += 1) expect(await join()).toMatchObject({ ok: true });
    expect(askedFirst()).toEqual(['10.0.0.3:2377', '10.0.0.1:2377', '10.0.0.3:2377']);
  });
});
