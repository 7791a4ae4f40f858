import { describe, expect, it } from 'vitest';
import type { TrackedFault } from '../../../../src/model/network/watch.ts';
import type { ServiceRestart } from '../../../../src/model/record.ts';
import type { ServiceView } from '../../../../src/model/swarm/swarm-view.ts';
import { aFault, lostName, nodeOf, planWith, threeServers, W1, W2, YOUNG } from '../../../support/network/faults.ts';
import { aService, aTask, START } from '../../../support/planner/builders.ts';
import { withRecord } from '../../../support/planner/guard-rows.ts';
import { ADMITTED, type Situation, withMachine, withMember } from '../../../support/planner/worlds.ts';

const WITH_REPAIR = { care: { network: 'Mend' } };
/** No window is open at the time of these tests. */
const CLOSED = { ...WITH_REPAIR, maintenance: { windows: [{ start: '0 2 * * 0', duration: '1h' }] } };
const MINUTE = 60_000;

/** `api`, `a`, `b` and `c` have a task on the second worker. */
function aShop(spec: object = WITH_REPAIR, changes: Readonly<Record<string, Partial<ServiceView>>> = {}): Situation {
  const at = threeServers(spec);
  const names = ['api', 'a', 'b', 'c'];
  const services = names.map((name) => aService(name, { replicas: 1, ...changes[name] }));
  return { ...at, swarm: { ...at.swarm, services, tasks: names.map((name) => aTask(name, nodeOf(W2))) } };
}

/** skep restarted these services so many minutes ago. */
const restarted = (at: Situation, minutes: number, ...names: readonly string[]): Situation =>
  withRecord(at, {
    renewals: names.map(
      (name): ServiceRestart => ({ service: `service-${name}`, forceUpdate: -1, at: START - minutes * MINUTE }),
    ),
  });

/** What two passes do, one after the other, besides writing the record. */
function done(at: Situation, ...faults: readonly TrackedFault[]): readonly (readonly string[])[] {
  const first = planWith(at, { faults });
  const record = first.batch.find((step) => step.kind === 'write-record')?.next ?? at.record;
  return [first, planWith({ ...at, record }, { faults })].map(({ batch }) =>
    batch.flatMap((step) => {
      if (step.kind === 'restart-service') return `restart ${step.name}`;
      return step.kind === 'repair-forwarding-entries' ? `repair ${step.machine}` : [];
    }),
  );
}
const answerTo = (at: Situation, fault: TrackedFault) => planWith(at, { faults: [fault] }).unreached?.[0]?.answer;

describe('a service whose DNS record is missing', () => {
  const api = lostName('api');
  const RESTARTED = [[], ['restart api']];

  it('is restarted once the restart is recorded, and no other service is', () => {
    expect(done(aShop(), api, lostName('a'))).toEqual(RESTARTED);
    expect(done(aShop(), lostName('api', { probedTasks: [`api.${nodeOf(W2)}`] }))).toEqual(RESTARTED);
    expect(done(restarted(aShop(), 61, 'api', 'a', 'b'), api)).toEqual(RESTARTED);
    expect(done(restarted(aShop(), 5, 'a', 'b'), api)).toEqual(RESTARTED);
  });

  it("is restarted without Mend if it is skep's own proxy", () => {
    const shop = aShop({}, { a: { name: 'skep-edge', mode: 'global', replicas: null } });
    const proxy = lostName('a', { service: { id: 'service-a', name: 'skep-edge' } });
    expect(done(shop, api, proxy)).toEqual([[], ['restart skep-edge']]);
    expect(answerTo(shop, proxy)).toMatch(/^skep restarts/);
  });

  it('waits for a maintenance window, unless no node resolves any of its tasks', () => {
    const everywhere = { servers: aShop().swarm.members.map(({ id }) => id) };
    expect(done(aShop(CLOSED), lostName('api', everywhere)).flat()).toEqual([]);
    expect(answerTo(aShop(CLOSED), api)).toMatch(/in the next maintenance window/);
    expect(done(aShop(CLOSED), lostName('api', { isLostToAll: true }))).toEqual(RESTARTED);
  });

  const others = (over: Partial<TrackedFault> = {}) => ['a', 'b', 'c'].map((name) => lostName(name, over));
  it.each<[string, Situation, (readonly TrackedFault[])?]>([
    ['the spec does not specify Mend', aShop({})],
    ['too few probes have confirmed the fault', aShop(), [lostName('api', { looks: 2 })]],
    ['its servers did not respond to the last probe', aShop(), [lostName('api', { isUnheard: true })]],
    ['a task has been replaced since the last probe', aShop(), [lostName('api', { probedTasks: ['api.drained'] })]],
    ['it has local data', aShop(WITH_REPAIR, { api: { localData: ['data'] } })],
    ['its database is on an anonymous volume', aShop(WITH_REPAIR, { api: { volatileDirectory: '/var/lib/mysql' } })],
    ['it has skep.drain=wait', aShop(WITH_REPAIR, { api: { labels: { 'skep.drain': 'wait' } } })],
    ['it is being updated', aShop(WITH_REPAIR, { api: { updating: true } })],
    ['it is a job', aShop(WITH_REPAIR, { api: { mode: 'replicated-job' } })],
    ['it restarted within the hour', restarted(aShop(), 59, 'api')],
    ['three others restarted within the hour', restarted(aShop(), 59, 'a', 'b', 'c')],
    ['the previous service is still restarting', restarted(aShop(WITH_REPAIR, { a: { updating: true } }), 5, 'a')],
    ['Docker does not report the restart of the previous service yet', restarted(aShop(), 0.01, 'a')],
    ['four services have missing DNS records', aShop(), [api, ...others()]],
    ['three more services have started losing DNS records', aShop(), [api, ...others(YOUNG)]],
    ['there is packet loss', aShop(), [api, aFault('PacketsLost', [W2])]],
    ['packet loss has just started', aShop(), [api, aFault('PacketsLost', [W2], YOUNG)]],
    ['a node is down', withMember(aShop(), W1, { state: 'down' })],
  ])('does not restart when %s', (_, at, faults = [api]) => {
    expect(done(at, ...faults).flat()).toEqual([]);
  });

  it('is left to an operator, with the command to run, when its restart did not help', () => {
    expect(answerTo(restarted(aShop(), 5, 'api'), api)).toMatch(
      /^restart the service's tasks.* service update --force api$/,
    );
  });

  it('is left to an operator when its restart was recorded but skep went down before starting it', () => {
    const noted = withRecord(aShop(), { renewals: [{ service: 'service-api', forceUpdate: 0, at: START - MINUTE }] });
    expect(done(noted, api).flat()).toEqual([]);
    expect(answerTo(noted, api)).toMatch(/^restart the service's tasks/);
  });

  it('is pinned to its data before an operator restarts it', () => {
    const data = { localData: ['data'] };
    expect(answerTo(aShop(WITH_REPAIR, { api: data }), api)).toMatch(
      /--constraint-add node.hostname==demo-web-0002 api; then restart the service's tasks.* --force api$/,
    );
    const volatile = aShop(WITH_REPAIR, { api: { volatileDirectory: '/var/lib/mysql' } });
    expect(answerTo(volatile, api)).toMatch(/^save the database/);
    const bound = aShop(WITH_REPAIR, { api: { ...data, constraints: [`node.hostname==${W2}`] } });
    expect(answerTo(bound, api)).toMatch(/^restart the service's tasks/);
  });
});

describe('a missing FDB entry', () => {
  const entry = { network: 'shop', address: '10.0.1.3', server: nodeOf(W2), via: '192.0.2.3', is: 'no-way' } as const;
  const way = aFault('WayLost', [W1], { entries: [{ ...entry, on: nodeOf(W1) }] });
  const held = withMember(aShop(), W1, { labels: { ...ADMITTED('web'), 'skep.hold': 'mine' } });

  it('is repaired immediately, even outside maintenance windows, and not again before the next probe', () => {
    expect(done(aShop(CLOSED), way)).toEqual([[`repair ${W1}`], []]);
  });

  it.each<[string, Situation, TrackedFault?]>([
    ['the spec does not specify Mend', aShop({})],
    ['too few probes have confirmed the fault', aShop(), { ...way, looks: 2 }],
    ['its server is unreachable', withMachine(aShop(), W1, { engine: null })],
    ['its server has skep.hold', held],
  ])('is not repaired when %s', (_, at, fault = way) => {
    expect(done(at, fault).flat()).toEqual([]);
  });

  it('is left to an operator on a server with skep.hold', () => {
    expect(answerTo(aShop(), way)).toBe('skep is repairing it');
    expect(answerTo(held, way)).toMatch(/^restart the tasks/);
  });
});
