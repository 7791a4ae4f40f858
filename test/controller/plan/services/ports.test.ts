import { describe, expect, it } from 'vitest';
import { scheduleNextReconcile } from '../../../../src/controller/next-reconcile.ts';
import { makeForecast } from '../../../../src/controller/plan/forecast/forecast.ts';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import type { Observed, PortsView } from '../../../../src/model/observed.ts';
import type { ServiceView } from '../../../../src/model/swarm/swarm-view.ts';
import { anInfrastructure, aService, START } from '../../../support/planner/builders.ts';
import { aSituation, FACTS, type Situation, seen, withMember } from '../../../support/planner/worlds.ts';

const LOCAL = { provider: 'local' } as const;
const made = aSituation({ managers: 1, web: 1 }, { managers: 1, workers: { web: 1 }, spec: LOCAL });
const [hash = ''] = Object.keys(made.record.hashInputs);
const base = { ...made, machines: made.machines.map((m, i) => ({ ...m, hash, address: `10.88.0.${i + 1}` })) };
const BOTH = ['10.88.0.1', '10.88.0.2'];
const OPEN: PortsView = { at: '127.0.0.1', open: ['80/tcp'], forwardTo: BOTH, closed: [] };
const web = aService('web', { ports: ['80/tcp'] });

interface Overrides {
  readonly ports?: Partial<PortsView>;
  readonly services?: readonly ServiceView[];
  readonly at?: Situation;
  readonly over?: Partial<Observed>;
}

function look({ ports = {}, services = [web], at = base, over = {} }: Overrides): Observed {
  const there = { ...at, swarm: { ...at.swarm, services } };
  const { shared } = anInfrastructure([]);
  const value = anInfrastructure(at.machines, {
    shared: { ...shared, forwardTo: null },
    ports: { ...OPEN, ...ports },
  });
  return seen(there, { infrastructure: { ok: true, value }, ...over });
}
const planned = (overrides: Overrides) => planCluster((overrides.at ?? base).declared, look(overrides), FACTS);
const steps = (overrides: Overrides) => planned(overrides).batch.filter(({ kind }) => kind === 'follow-ports');

describe('forwarded service ports', () => {
  it('are left alone while their targets are correct', () => expect(steps({})).toEqual([]));

  const closed = (agoMs: number) => ({ port: '81/tcp', why: 'taken', triedAt: START - agoMs });
  const api = aService('api', { ports: ['81/tcp', '53/udp'] });
  it.each<[string, Overrides, readonly string[]]>([
    ['a service publishes another port', { services: [web, api] }, ['80/tcp', '81/tcp']],
    ['the service of a port is gone', { services: [] }, []],
    ['a node is drained', { at: withMember(base, 'demo-web-0001', { availability: 'drain' }) }, ['80/tcp']],
    ['they do not all target the same nodes', { ports: { forwardTo: null } }, ['80/tcp']],
    [
      'a port was in use a minute ago',
      { services: [web, api], ports: { closed: [closed(60_000)] } },
      ['80/tcp', '81/tcp'],
    ],
    ['a port that was in use is no longer wanted', { ports: { closed: [closed(0)] } }, ['80/tcp']],
  ])('are corrected when %s', (_, overrides, ports) => {
    expect(steps(overrides)).toMatchObject([{ ports }]);
  });

  const silent = { ok: false, problem: { kind: 'no-leader', detail: '' } } as const;
  it.each<[string, Overrides]>([
    ['a port was just found to be in use', { services: [web, api], ports: { closed: [closed(59_000)] } }],
    ['the swarm is unreachable', { services: [], over: { swarm: silent } }],
    ['an update of the ports is in progress', { services: [], ports: { underWay: 'the balancer changes' } }],
  ])('wait while %s', (_, overrides) => expect(steps(overrides)).toEqual([]));

  it('are unchanged while no node is ready, because there is no other target', () => {
    const at = withMember(withMember(base, 'demo-web-0001', { state: 'down' }), 'demo-managers-0001', {
      state: 'down',
    });
    expect(steps({ at, services: [] })).toEqual([]);
  });

  it('do not prevent a cluster from being Ready, and are rechecked soon', () => {
    const plan = planned({ services: [] });
    expect(plan.asDeclared).toBe(true);
    expect(scheduleNextReconcile(plan, look({}), [], null, 1)).toMatchObject({ nextMs: 250, rest: null });
    const waiting = planned({ ports: { underWay: 'the balancer changes' } });
    expect(scheduleNextReconcile(waiting, look({}), [], null, 0)).toMatchObject({ nextMs: 3_000, rest: null });
  });

  it('take one step in a forecast', () => {
    const forecast = makeForecast(base.declared, look({ services: [web, api] }), FACTS);
    expect(forecast.batches.flat().filter(({ kind }) => kind === 'follow-ports')).toHaveLength(1);
  });
});
