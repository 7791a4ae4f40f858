import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { makeForecast } from '../../../../src/controller/plan/forecast/forecast.ts';
import { adoptedRecord, labellingSteps, withLabels } from '../../../../src/controller/plan/lifecycle/adoption.ts';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import { SKEP } from '../../../../src/model/commands.ts';
import type { Declared } from '../../../../src/model/declared.ts';
import { expand } from '../../../../src/model/desired.ts';
import type { HostCondition } from '../../../../src/model/hosts/host-conditions.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import type { Machine, Observed } from '../../../../src/model/observed.ts';
import type { ClusterRecord, Intent } from '../../../../src/model/record.ts';
import type { Restart } from '../../../../src/model/restart-record.ts';
import { describeStep } from '../../../../src/model/step.ts';
import type { Member, ServiceView, SwarmView, TaskView } from '../../../../src/model/swarm/swarm-view.ts';
import { createCliHarness } from '../../../cli/support/cli-context.ts';
import { aStatus, putStatus } from '../../../cli/support/status-builder.ts';
import { aHostsSpec, hostsSeen } from '../../../support/hosts/hosts-world.ts';
import { aService, aTask, SOURCE, START } from '../../../support/planner/builders.ts';
import { silent } from '../../../support/planner/guard-rows.ts';
import { runAdvice } from '../../../support/run-advice.ts';

const FACTS = {
  ...{ owner: 'me', term: 1, writer: '0.4', listedAt: START },
  ...{ deletionsLastHour: 0, maxDeletions: 1, unreachableSince: null },
};
const ALL = ['m1', 'm2', 'm3', 'w1', 'w2'];
const HOUR = 3_600_000;
const CARE = '  care: {reboot: WhenNeeded}';
const needed: HostCondition = { sign: 'RebootNeeded', what: 'linux-image-6.1.0-31', since: START - HOUR };

interface World {
  readonly care?: string;
  /** These servers need a restart. */
  readonly asking?: readonly string[];
  readonly machine?: (machine: Machine) => Partial<Machine>;
  readonly member?: (member: Member) => Partial<Member>;
  readonly intents?: readonly Intent[];
  readonly restarts?: readonly Restart[];
  readonly services?: readonly ServiceView[];
  readonly tasks?: readonly TaskView[];
  readonly security?: NonNullable<SwarmView['security']>;
}

function worldOf(world: World) {
  const { care = CARE, asking = ALL, machine = () => ({}), member = () => ({}), intents = [], restarts } = world;
  const { services = [], tasks = [], security } = world;
  const more = `${care}\n  rollout: {settle: 10s}\n  health: {unhealthyAfter: 5m, startupTimeout: 10m}`;
  const desired = expand(aHostsSpec({ more }), SOURCE);
  const seen = hostsSeen(desired.spec, ALL, { services, tasks });
  const swarm = (seen.swarm.ok && seen.swarm.value) as SwarmView;
  const rollout = { startedAt: START, state: 'fresh', since: START, weak: [] } as const;
  const record: ClusterRecord = {
    ...adoptedRecord(desired, swarm, FACTS, START),
    ...{ rollout, intents, ...(restarts && { restarts }) },
  };
  const labelled = withLabels(seen, labellingSteps(desired, seen));
  const seenSwarm = (labelled.swarm.ok && labelled.swarm.value) as SwarmView;
  const infrastructure = seen.infrastructure.ok && seen.infrastructure.value;
  if (!infrastructure) throw new Error('no look');
  const machines = infrastructure.machines.map((m) => ({
    ...m,
    ...(asking.includes(m.id) && { signs: [needed] }),
    ...machine(m),
  }));
  const observed: Observed = {
    ...seen,
    record: { ok: true, value: record },
    infrastructure: { ok: true, value: { ...infrastructure, machines } },
    swarm: {
      ok: true,
      value: {
        ...seenSwarm,
        ...(security && { security }),
        members: seenSwarm.members.map((m) => ({ ...m, ...member(m) })),
      },
    },
  };
  const declared: Declared = { kind: 'document', desired };
  return { declared, observed };
}

/** All that follows, when everything goes well. */
function forecastOf(world: World) {
  const { declared, observed } = worldOf(world);
  const { batches, holds } = makeForecast(declared, observed, FACTS);
  const steps = batches.map((batch) => batch.filter(({ kind }) => kind !== 'write-record').map(describeStep));
  return { steps: steps.filter((batch) => batch.length > 0), holds };
}
const restartsIn = (world: World) =>
  forecastOf(world)
    .steps.flat()
    .filter((step) => step.startsWith('restart'));

/** What is done now. */
function planOf(world: World) {
  const { declared, observed } = worldOf(world);
  const { batch, holds, waits } = planCluster(declared, observed, FACTS);
  const written = batch.flatMap((step) => (step.kind === 'write-record' ? (step.next.restarts ?? []) : []));
  const steps = batch.filter(({ kind }) => kind !== 'write-record').map(describeStep);
  return { steps, written, holds, waits: waits.map(({ what }) => what) };
}

const asked = (machines: readonly string[], at = START): Intent => ({
  ...{ id: 'i', kind: 'reboot', by: 'ops', at, reason: null, until: START + HOUR },
  machines: machines as readonly MachineId[],
});
const note = (machine: string, state: Restart['state'], at = START): Restart => ({
  ...{ machine: machine as MachineId, state, at, why: 'it needs a restart' },
});
const only =
  <T>(name: string, over: Partial<T>) =>
  (one: { readonly id: string; readonly hostname?: string }) =>
    (one.hostname ?? one.id) === name ? over : {};
const labels = { 'skep.pool': 'web', 'skep.intent': 'replace:1', 'skep.since': String(START) };
const drained = only<Member>('w1', { availability: 'drain', labels });

describe('servers that need a reboot', () => {
  it('are only reported unless the spec enables reboots', () => {
    expect(forecastOf({ care: '' })).toEqual({ steps: [], holds: [] });
  });

  it('reboot one at a time, workers first and the leader last, and each is drained and reactivated', () => {
    const { steps, holds } = forecastOf({});
    expect(holds).toEqual([]);
    expect(steps.flat().filter((step) => step.startsWith('restart'))).toEqual(
      ['w1', 'w2', 'm2', 'm3', 'm1'].map((name) => `restart ${name}`),
    );
    expect(steps.slice(0, 3)).toEqual([['drain w1'], ['restart w1'], ['set w1 to Active, with its labels']]);
  });

  it('reboot on request, even when not needed and outside maintenance windows', () => {
    const never = "  maintenance: {windows: [{start: '0 0 29 2 *', duration: 1m}]}";
    expect(restartsIn({ care: never, asking: [], intents: [asked(['w2'])] })).toEqual(['restart w2']);
    const closed = planOf({ care: `${CARE}\n${never}` });
    expect(closed).toMatchObject({ steps: [], holds: [{ reason: 'OutsideWindow' }] });
    const { declared, observed } = worldOf({ care: `${CARE}\n${never}` });
    expect(planCluster(declared, observed, FACTS).awaitsOnlyWindow).toBe(true);
  });

  it('do not reboot for a request that is an hour old or was canceled', () => {
    const late = { ...asked(['w2']), until: START - 1 };
    expect(restartsIn({ care: '', intents: [late] })).toEqual([]);
    const abort: Intent = { id: 'a', kind: 'abort', by: 'ops', at: START, reason: null, until: null };
    expect(restartsIn({ care: '', intents: [asked(['w2'], START - 1), abort] })).toEqual([]);
  });
});

describe('a server that has rebooted', () => {
  it('does not reboot again when it still reports the same reason', () => {
    expect(restartsIn({ asking: ['w1'], restarts: [note('w1', 'over', START - 30 * HOUR)] })).toEqual(['restart w1']);
    const sinceBoot = { signs: [{ ...needed, since: START - 30 * HOUR + 60_000 }] };
    const restarts = [{ ...note('w1', 'over', START - 30 * HOUR), needed: needed.what }];
    expect(restartsIn({ asking: [], machine: only('w1', sinceBoot), restarts })).toEqual([]);
    // Updates are often installed soon after a boot.
    const other = { signs: sinceBoot.signs.map((sign) => ({ ...sign, what: 'libc6' })) };
    expect(restartsIn({ asking: [], machine: only('w1', other), restarts })).toEqual(['restart w1']);
  });

  it('reboots at most once a day, unless an operator requests it', () => {
    const restarts = [note('w1', 'over', START - 2 * HOUR)];
    expect(restartsIn({ asking: ['w1'], restarts })).toEqual([]);
    expect(restartsIn({ asking: ['w1'], restarts, intents: [asked(['w1'])] })).toEqual(['restart w1']);
  });
});

describe('recording a reboot before it starts', () => {
  it('records the server before the reboot, and again when it is drained', () => {
    expect(planOf({ asking: ['w1'] })).toMatchObject({ written: [{ machine: 'w1', state: 'drains' }] });
    const before = { asking: ['w1'], restarts: [note('w1', 'drains')], member: drained };
    expect(planOf(before)).toMatchObject({ steps: [], written: [{ machine: 'w1', state: 'restarts' }] });
    expect(planOf({ ...before, restarts: [note('w1', 'restarts')] }).steps).toEqual(['restart w1']);
  });

  it('does not drain a recorded server when its pool can no longer spare it', () => {
    const noted = { asking: ['w1'], restarts: [note('w1', 'drains')] };
    expect(planOf(noted).steps).toEqual(['drain w1']);
    expect(planOf({ ...noted, member: only<Member>('w2', { availability: 'drain' }) }).steps).toEqual([]);
  });

  it('lets a new controller continue before it knows what the server needs', () => {
    const begun = { asking: [], restarts: [note('w1', 'drains')] };
    expect(planOf(begun).steps).toEqual(['drain w1']);
    expect(planOf({ ...begun, care: '' })).toMatchObject({ steps: [], written: [] });
  });

  it('leaves a rebooting server alone until it returns, and then tests its engine', () => {
    const restarts = [note('w1', 'restarts', START - 60_000)];
    const down = (m: Member): Partial<Member> => ({ ...drained(m), ...only<Member>('w1', { state: 'down' })(m) });
    const off = planOf({ restarts, machine: only('w1', { engine: null }), member: down });
    expect(off).toMatchObject({ steps: [], holds: [] });
    expect(off.waits).toContainEqual(expect.stringContaining('w1 has been rebooting since'));
    const is = (how: 'asked' | 'back' | 'over') => only<Machine>('w1', { restart: { at: START - 60_000, is: how } });
    expect(planOf({ restarts, member: drained, machine: is('asked') }).steps).toEqual([]);
    expect(planOf({ restarts, member: drained, machine: is('back') }).steps).toEqual(['restart w1']);
    expect(planOf({ restarts, member: drained, machine: is('over') }).written).toMatchObject([{ state: 'over' }]);
    expect(planOf({ restarts, member: down, machine: is('over') }).written).toMatchObject([{ state: 'restarts' }]);
  });
});

const retriedAt = (at: number): Intent => ({ id: 'r', kind: 'retry', by: 'ops', at, reason: null, until: null });

it('a swarm that is unreachable while skep reboots its managers is awaited, and no recovery is suggested', () => {
  const gone = (m: Machine): Partial<Machine> => (m.pool === 'managers' ? { engine: null } : {});
  const planAt = (since: number, look: Partial<Observed>) => {
    const { declared, observed } = worldOf({ restarts: [note('m1', 'restarts', since)], machine: gone });
    const { holds, waits } = planCluster(declared, { ...observed, ...look }, FACTS);
    return [holds.map(({ reason }) => reason), waits.map(({ what }) => what)];
  };
  const waits = expect.arrayContaining([expect.stringMatching(/^m1 has been rebooting since /)]);
  for (const look of [silent, { swarm: { ok: true, value: null } } as const]) {
    expect(planAt(START - 60_000, look)).toEqual([[], waits]);
    expect(planAt(START - HOUR, look)[0]).toEqual(['SwarmUnreachable']);
  }
});

describe('a server that was changed externally while its reboot was pending', () => {
  const restarts = [note('w1', 'restarts', START - 60_000)];

  it('does not reboot while it is schedulable', () => {
    const { steps } = planOf({ asking: [], restarts, member: only<Member>('w1', { availability: 'active', labels }) });
    expect(steps).toEqual(['set w1 to Active, with its labels']);
  });

  it('does not reboot after it was reinstalled', () => {
    const machine = ({ id, engine }: Machine): Partial<Machine> =>
      id === 'w1' && engine ? { engine: { ...engine, swarm: 'inactive', nodeId: null } } : {};
    const { steps, written } = planOf({ restarts, machine });
    expect(steps).not.toContain('restart w1');
    expect(written).toMatchObject([{ machine: 'w1', state: 'over' }]);
  });
});

describe('no other server reboots', () => {
  const restarts = [note('w1', 'restarts', START - 11 * 60_000)];

  it('while one has not returned, and the hold reports what to check', () => {
    const down = (m: Member): Partial<Member> => ({ ...drained(m), ...only<Member>('w1', { state: 'down' })(m) });
    const lost = { restarts, member: down, machine: only<Machine>('w1', { engine: null }) };
    const { steps, holds } = planOf(lost);
    expect(steps).toEqual([]);
    expect(holds).toMatchObject([{ reason: 'CanaryFailed', release: expect.stringContaining('console') }]);
    // What an operator said before it was late was about something else.
    expect(planOf({ ...lost, intents: [retriedAt(START - 2 * 60_000)] }).holds).toEqual(holds);
    expect(planOf({ ...lost, intents: [retriedAt(START)] }).written).toMatchObject([{ machine: 'w1', state: 'over' }]);
  });

  it('while the engine of one cannot start containers', () => {
    const restart = { at: restarts[0]?.at ?? 0, is: 'back', failed: 'its engine failed to start' } as const;
    const { steps, holds } = planOf({ restarts, member: drained, machine: only<Machine>('w1', { restart }) });
    expect([steps, holds]).toMatchObject([['restart w1'], [{ reason: 'CanaryFailed', what: 'restart w1' }]]);
  });

  it('after one was lost, until an operator allows it', () => {
    const lost = { restarts: [note('gone', 'restarts', START - 11 * 60_000)] };
    expect(planOf(lost)).toMatchObject({ steps: [], holds: [{ reason: 'CanaryFailed' }] });
    // What an operator said before it was late was about something else.
    expect(planOf({ ...lost, intents: [retriedAt(START - 2 * 60_000)] }).holds).toHaveLength(1);
    expect(planOf({ ...lost, intents: [retriedAt(START)] }).holds).toEqual([]);
  });

  it('while too few nodes of its pool are available', () => {
    const aside = only<Member>('w1', { availability: 'drain' });
    const { steps, holds } = planOf({ asking: ['w2'], member: aside });
    expect([steps, holds]).toMatchObject([[], [{ reason: 'Paused', what: 'restart w2' }]]);
  });

  it('and no engine is upgraded while one server is down', () => {
    const stale = { stale: { what: 'its engine is 27', hindrance: null } };
    const asked = { asking: [], restarts: [note('w1', 'restarts', START - 60_000)], member: drained };
    expect(planOf({ ...asked, machine: () => stale }).steps).toEqual(['restart w1']);
  });

  it('among the managers while another manager is unreachable', () => {
    const alone = only<Member>('m3', { manager: { leader: false, reachability: 'unreachable' } });
    expect(restartsIn({ asking: ['m2'], member: alone })).toEqual([]);
    const inHand = { restarts: [note('m2', 'restarts')], asking: ['m2'] };
    const both = (m: Member): Partial<Member> => ({
      ...alone(m),
      ...only<Member>('m2', { availability: 'drain', labels: { ...labels, 'skep.pool': 'managers' } })(m),
    });
    expect(planOf({ ...inHand, member: both }).steps).toEqual([]);
  });
});

describe('a drained manager', () => {
  const m2 = only<Member>('m2', { availability: 'drain', labels: { ...labels, 'skep.pool': 'managers' } });
  const m3 = only<Member>('m3', { manager: { leader: false, reachability: 'unreachable' } });
  const stateOf = ({ written }: ReturnType<typeof planOf>, before: Restart['state']) => written[0]?.state ?? before;

  it('is cleared for its reboot only while every other manager is reachable', () => {
    const world = { asking: ['m2'], restarts: [note('m2', 'drains')] };
    expect(stateOf(planOf({ ...world, member: m2 }), 'drains')).toBe('restarts');
    const blocked = planOf({ ...world, member: (m) => ({ ...m2(m), ...m3(m) }) });
    expect(stateOf(blocked, 'drains')).toBe('drains');
    expect(blocked.waits).toContain('skep will not stop a manager until all managers are reachable');
  });

  it('is back from its reboot only once the other managers reach it', () => {
    const machine = only<Machine>('m2', { restart: { at: START, is: 'over' } });
    const world = { asking: [], restarts: [note('m2', 'restarts')], machine };
    const apart = only<Member>('m2', { manager: { leader: false, reachability: 'unreachable' } });
    expect(stateOf(planOf({ ...world, member: m2 }), 'restarts')).toBe('over');
    expect(stateOf(planOf({ ...world, member: (m) => ({ ...m2(m), ...apart(m) }) }), 'restarts')).toBe('restarts');
  });
});

it('a server is not cleared for its reboot while a task still runs on it', () => {
  const running = { services: [aService('shop')], tasks: [aTask('shop', 'node-w1', { desired: 'shutdown' })] };
  const { steps, written } = planOf({ asking: ['w1'], restarts: [note('w1', 'drains')], member: drained, ...running });
  expect(steps).toEqual([]);
  expect(written.map(({ state }) => state)).not.toContain('restarts');
});

it('the report of an earlier reboot does not complete the current one', () => {
  const machine = only<Machine>('w1', { restart: { at: START - 30 * HOUR, is: 'over' } });
  const { steps } = planOf({ asking: [], restarts: [note('w1', 'restarts')], member: drained, machine });
  expect(steps).toEqual(['restart w1']);
});

it('a reboot request is served once', () => {
  const world = { care: '', intents: [asked(['w1', 'w2'], START - 60_000)], restarts: [note('w1', 'over')] };
  expect(planOf(world).written).toMatchObject([
    { machine: 'w1', state: 'over' },
    { machine: 'w2', state: 'drains', isAsked: true },
  ]);
});

describe('a server that would not return is skipped while the others reboot', () => {
  it('when a host condition prevents its reboot', () => {
    const signs: readonly HostCondition[] = [needed, { sign: 'RebootBarred', what: 'docker does not start at boot' }];
    const { steps, holds } = forecastOf({ asking: ['w1', 'w2'], machine: only('w1', { signs }) });
    expect(steps.flat()).toContain('restart w2');
    expect(steps.flat()).not.toContain('restart w1');
    expect(holds).toMatchObject([{ what: 'restart w1', why: expect.stringContaining('at boot') }]);
  });

  it('when it would wait for a passphrase, unless an operator requests the reboot', () => {
    const signs: readonly HostCondition[] = [
      needed,
      { sign: 'RebootBarred', what: 'at boot it asks', atConsole: true },
    ];
    const locked = { asking: ['w1'], machine: only<Machine>('w1', { signs }) };
    expect(forecastOf(locked)).toMatchObject({ steps: [], holds: [{ release: expect.stringContaining('console') }] });
    expect(restartsIn({ ...locked, intents: [asked(['w1'])] })).toEqual(['restart w1']);
  });

  it('when the problem is found after the drain, and an operator can cancel the reboot', async () => {
    const restart = { at: START - 1, is: 'asked', failed: 'apt is running on the host' } as const;
    const refused = {
      ...{ asking: ['w1'], restarts: [note('w1', 'restarts', START - 1)], member: drained },
      machine: only<Machine>('w1', { restart }),
    };
    const { steps, holds } = planOf(refused);
    expect([steps, holds]).toMatchObject([['restart w1'], [{ what: 'restart w1', why: restart.failed }]]);
    const { run, dir } = await createCliHarness();
    await putStatus(dir, aStatus('demo', { provider: 'hosts' }));
    await runAdvice(holds[0]?.release ?? '', SKEP.abort('demo'), async (line) =>
      expect(await run(...line.split(' ').slice(1))).toBe(0),
    );
    const [file = ''] = await readdir(join(dir, '.skep/intents'));
    const { intent } = JSON.parse(await readFile(join(dir, '.skep/intents', file), 'utf8'));
    expect(planOf({ ...refused, intents: [intent] }).steps).toEqual(['set w1 to Active, with its labels']);
  });

  it('when it would wait for the unlock key', () => {
    const security = { rootExpiresAt: null, autolock: true };
    const { steps, holds } = forecastOf({ asking: ['m2', 'w1'], security });
    expect(steps.flat().filter((step) => step.startsWith('restart'))).toEqual(['restart w1']);
    expect(holds).toMatchObject([{ what: 'restart m2', release: expect.stringContaining('autolock=false') }]);
  });
});

describe('services on a rebooting server', () => {
  const on = (over: Partial<ServiceView>) => ({
    asking: ['w1'],
    services: [aService('db', { constraints: ['node.hostname==w1'], localData: ['rows'], ...over })],
    tasks: [aTask('db', 'node-w1')],
    machine: only<Machine>('w1', { signs: [needed], localData: [{ kind: 'volume', name: 'rows' }] }),
  });

  it('are down during the reboot when pinned to it, unless their drain label is wait', () => {
    expect(restartsIn(on({}))).toEqual(['restart w1']);
    expect(planOf(on({})).written).toMatchObject([{ why: expect.stringMatching(/these services are down: db$/) }]);
    const { steps, holds } = forecastOf(on({ labels: { 'skep.drain': 'wait' } }));
    expect([steps, holds]).toMatchObject([[], [{ reason: 'Unplaceable', what: 'restart w1' }]]);
  });

  it('block the reboot when they would start elsewhere without their data', () => {
    const { steps, holds } = forecastOf(on({ constraints: [] }));
    expect([steps, holds]).toMatchObject([[], [{ reason: 'LocalDataHeld', what: 'restart w1' }]]);
  });
});
