import { describe, expect, it } from 'vitest';
import { makeForecast } from '../../../../src/controller/plan/forecast/forecast.ts';
import { adoptedRecord, labellingSteps, withLabels } from '../../../../src/controller/plan/lifecycle/adoption.ts';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import type { Declared } from '../../../../src/model/declared.ts';
import { expand } from '../../../../src/model/desired.ts';
import type { ListedMember, ObservedHost } from '../../../../src/model/hosts/observed-host.ts';
import type { SshMachine, SshMachines } from '../../../../src/model/hosts/ssh-machines.ts';
import type { ClusterName, MachineId } from '../../../../src/model/ids.ts';
import { formatUtcTime } from '../../../../src/model/iso-time.ts';
import type { Machine, Observed } from '../../../../src/model/observed.ts';
import type { Intent } from '../../../../src/model/record.ts';
import { describeStep } from '../../../../src/model/step.ts';
import type { Member, ServiceView, SwarmView, TaskView } from '../../../../src/model/swarm/swarm-view.ts';
import type { RemoteConnections } from '../../../../src/providers/remote/connections.ts';
import { createInstallEngine } from '../../../../src/providers/remote/engine/install-engine.ts';
import { createStaleness } from '../../../../src/providers/remote/engine/staleness.ts';
import {
  createUpgradeBlockers,
  type UpgradeBlocker,
  type UpgradeBlockers,
} from '../../../../src/providers/remote/engine/upgrade-blockers.ts';
import { ScriptFailed } from '../../../../src/providers/remote/ssh/run-script.ts';
import type { Tunnels } from '../../../../src/providers/remote/ssh/tunnels.ts';
import { createFakeClock } from '../../../support/fake-clock.ts';
import { aHostsSpec, hostsSeen } from '../../../support/hosts/hosts-world.ts';
import { aService, aTask, SOURCE, START } from '../../../support/planner/builders.ts';

const FACTS = {
  ...{ owner: 'me', term: 1, writer: '0.4', listedAt: START },
  ...{ deletionsLastHour: 0, maxDeletions: 1, unreachableSince: null },
};
const ALL = ['m1', 'm2', 'm3', 'w1', 'w2'];

interface World {
  readonly stale?: readonly string[];
  readonly member?: (member: Member) => Partial<Member>;
  readonly machine?: (machine: Machine) => Partial<Machine>;
  readonly hindered?: string;
  /** A host whose packages changed already. */
  readonly changed?: string;
  readonly intents?: readonly Intent[];
  readonly services?: readonly ServiceView[];
  readonly tasks?: readonly TaskView[];
  /** A worker that has looked bad for ten minutes. */
  readonly bad?: string;
}

/** Adopted, and then other engines were declared: what these hosts run is stale. */
function forecastOf({
  stale = ALL,
  member = () => ({}),
  machine = () => ({}),
  hindered,
  changed,
  intents = [],
  services = [],
  tasks = [],
  bad,
}: World = {}) {
  const more = '  rollout: {settle: 10s}\n  health: {unhealthyAfter: 5m, replace: true, maxUnhealthy: 100%}';
  const desired = expand(aHostsSpec({ more, spares: ['s1'] }), SOURCE);
  const declared: Declared = { kind: 'document', desired };
  const seen = hostsSeen(desired.spec, ALL, { services, tasks });
  const swarm = (seen.swarm.ok && seen.swarm.value) as SwarmView;
  const note = { kind: 'bad', machine: bad as MachineId, pool: 'web', at: START - 600_000 } as const;
  const record = { ...adoptedRecord(desired, swarm, FACTS, START), health: bad === undefined ? [] : [note] };
  const labelled = withLabels(seen, labellingSteps(desired, seen));
  const seenSwarm = (labelled.swarm.ok && labelled.swarm.value) as SwarmView;
  const infrastructure = seen.infrastructure.ok && seen.infrastructure.value;
  if (!infrastructure) throw new Error('no look');
  const what = 'its engine is 26.1.5, declared 28.5.2';
  const machines = infrastructure.machines.map((m) => ({
    ...m,
    ...(stale.includes(m.id) && {
      stale: {
        what,
        hindrance: m.id === hindered ? 'its disk is full' : null,
        ...(m.id === changed && { isBegun: true as const }),
      },
    }),
    ...machine(m),
  }));
  const world: Observed = {
    ...seen,
    record: { ok: true, value: { ...record, intents } },
    infrastructure: { ok: true, value: { ...infrastructure, machines } },
    swarm: { ok: true, value: { ...seenSwarm, members: seenSwarm.members.map((m) => ({ ...m, ...member(m) })) } },
  };
  const forecast = makeForecast(declared, world, FACTS);
  const steps = forecast.batches.map((batch) => batch.filter(({ kind }) => kind !== 'write-record').map(describeStep));
  const rollout = { startedAt: START, state: 'fresh', since: START, weak: [] } as const;
  const begun = { ...world, record: { ok: true, value: { ...record, intents, rollout } } } as const;
  const now = planCluster(declared, begun, FACTS);
  return { steps: steps.filter((batch) => batch.length > 0), holds: forecast.holds, now };
}

describe('an in-place engine upgrade', () => {
  it('drains, upgrades and reactivates one host at a time, managers first with the leader last among them', () => {
    const { steps, holds } = forecastOf();
    expect(holds).toEqual([]);
    expect(steps.flat().filter((step) => step.startsWith('upgrade'))).toEqual(
      ['m2', 'm3', 'm1', 'w1', 'w2'].map((name) => `upgrade ${name} in place`),
    );
    expect(steps.slice(0, 3)).toEqual([['drain m2'], ['upgrade m2 in place'], ['set m2 to Active, with its labels']]);
    expect(steps.flat().filter((step) => /demote|remove/.test(step))).toEqual([]);
  });

  const without = (lost: string, over: (m: Member) => Partial<Member> = () => ({})) => ({
    member: (m: Member): Partial<Member> =>
      m.hostname === lost ? { manager: { leader: false, reachability: 'unreachable' } } : over(m),
  });
  const NOW = { id: 'i', kind: 'rollout', by: 'ops', at: START, reason: null, until: null } as const;

  it('stops no manager while another is unreachable, even in an immediate rollout', () => {
    expect(forecastOf(without('m3')).steps).toEqual([]);
    expect(forecastOf({ ...without('m3'), intents: [NOW] }).steps).toEqual([]);
  });

  it('stops no manager when another is lost during the drain', () => {
    const labels = { 'skep.pool': 'managers', 'skep.intent': 'replace:1', 'skep.since': String(START) };
    const drained = (m: Member): Partial<Member> => (m.hostname === 'm2' ? { availability: 'drain', labels } : {});
    expect(forecastOf(without('m3', drained)).steps.flat()).not.toContain('upgrade m2 in place');
    expect(forecastOf({ member: drained }).steps.flat()).toContain('upgrade m2 in place');
  });

  it('stops no worker while another is unavailable, even in an immediate rollout', () => {
    const down = (m: Member): Partial<Member> => (m.hostname === 'w1' ? { state: 'down' } : {});
    const aside = (m: Member): Partial<Member> => (m.hostname === 'w1' ? { availability: 'drain' } : {});
    const silent = (m: Machine): Partial<Machine> => (m.id === 'w1' ? { engine: null } : {});
    const hurry = { stale: ['w2'], intents: [NOW] };
    expect(forecastOf(hurry).steps).toContainEqual(['upgrade w2 in place']);
    expect(forecastOf({ ...hurry, member: down }).steps).toEqual([]);
    expect(forecastOf({ ...hurry, member: aside })).toMatchObject({ steps: [], holds: [{ reason: 'Paused' }] });
    const { batch, holds } = forecastOf({ ...hurry, member: down, machine: silent }).now;
    expect(batch.filter(({ kind }) => kind !== 'write-record')).toEqual([]);
    expect(holds).toMatchObject([{ why: '1 of 2 nodes of web are unavailable, and rollout.maxUnavailable allows 1' }]);
  });

  const inHand = (m: Member): Partial<Member> => {
    const labels = { 'skep.pool': 'managers', 'skep.intent': 'replace:1', 'skep.since': String(START) };
    return m.hostname === 'm2' ? { availability: 'drain', labels } : {};
  };

  it('stops no manager while another is changing its role', () => {
    const labels = { 'skep.pool': 'managers', 'skep.intent': 'replace:1', 'skep.since': String(START) };
    const isAlone = (m: Member): Partial<Member> => {
      if (m.hostname === 'm1') return { availability: 'drain', labels };
      return m.hostname.startsWith('m') ? { role: 'worker', manager: null, availability: 'pause', labels: {} } : {};
    };
    const batch = forecastOf({ stale: ['m1'], member: isAlone }).now.batch.map(describeStep);
    expect(batch).toContain('promote m2');
    expect(batch).not.toContain('upgrade m1 in place');
  });

  it('leaves a host drained when its new engine does not start, and starts no other upgrade', () => {
    const { steps, holds } = forecastOf({ hindered: 'm2', changed: 'm2', member: inHand });
    expect(steps).toEqual([]);
    expect(holds).toMatchObject([{ reason: 'CanaryFailed', what: 'upgrade m2', why: 'its disk is full' }]);
  });

  it('leaves a host in service during the wait when its old engine still runs', () => {
    const { steps, holds } = forecastOf({ hindered: 'm2', member: inHand });
    expect(steps).toEqual([['set m2 to Active, with its labels']]);
    expect(holds).toMatchObject([{ reason: 'ReplacementHeld', why: 'm2: its disk is full' }]);
  });

  const sshMachine = { line: { name: 'm2', ssh: 'm2', hostKey: null }, ssh: {} } as unknown as SshMachine;
  const { signal } = new AbortController();

  /** The forecast after the provider has checked m2, which is drained and still runs its old engine. */
  async function forecastWith(blockers: UpgradeBlockers) {
    const staleness = createStaleness(
      { retriedAt: () => 0 } as unknown as SshMachines,
      { to: () => ({ call: async () => ({ Volumes: [] }) }) } as unknown as RemoteConnections,
      blockers,
    );
    const host = { id: 'm2', engine: { version: '26.1.5' }, sshMachine } as unknown as ObservedHost;
    const member = { labels: { 'skep.intent': 'replace:1' } } as unknown as ListedMember;
    const spec = aHostsSpec({ more: '  engine: {version: 28.5.2}' });
    const stale = await staleness('demo' as ClusterName, host, member, spec, signal);
    return forecastOf({ member: inHand, machine: (m) => (m.id === 'm2' && stale ? { stale } : {}) });
  }

  const forecastAfterCheck = (result: UpgradeBlocker) =>
    forecastWith({ of: async () => result } as unknown as UpgradeBlockers);

  /** @param output the last line of the script that waits for the installation, or its error */
  async function forecastAfterInstallation(output: string | Error) {
    const run = () => (output instanceof Error ? Promise.reject(output) : Promise.resolve(output));
    const tunnels = { run } as unknown as Tunnels;
    const blockers = createUpgradeBlockers(tunnels, createFakeClock(), signal);
    expect(await createInstallEngine(tunnels, blockers)(sshMachine, '28.5.2', 'member', signal)).toMatchObject({
      ok: false,
    });
    return forecastWith(blockers);
  }

  it.each([
    new ScriptFailed('Failed to start transient service unit: Unit skep-engine.service already exists.'),
    'the installation exited without a message: see /run/skep-engine/log on the host',
  ])('leaves a host drained if the wait for its installation ends without a result: %s', async (output) => {
    expect(await forecastAfterInstallation(output)).toMatchObject({
      steps: [],
      holds: [{ reason: 'CanaryFailed', what: 'upgrade m2', why: output instanceof Error ? output.message : output }],
    });
  });

  it('reactivates a host whose installation has failed before it stopped the engine', async () => {
    const { steps } = await forecastAfterInstallation('later 1766314800 apt could not fetch docker-ce');
    expect(steps).toEqual([['set m2 to Active, with its labels']]);
  });

  it('leaves a host drained after a failed SSH check, because an installation may be about to stop its engine', async () => {
    expect(await forecastAfterCheck({ reason: 'Connection timed out', isReachable: false })).toMatchObject({
      steps: [],
      holds: [{ reason: 'CanaryFailed', what: 'upgrade m2', why: 'Connection timed out' }],
    });
  });

  it('reactivates a host whose check has run and found a blocker', async () => {
    const { steps } = await forecastAfterCheck({ reason: 'its disk is full', isReachable: true });
    expect(steps).toEqual([['set m2 to Active, with its labels']]);
  });

  it('holds a failed host until an attempt succeeds, including during retries', () => {
    const stale = { what: 'its engine is old', hindrance: null, failed: 'it does not start', isBegun: true } as const;
    const { batch, holds } = forecastOf({ member: inHand, machine: (m) => (m.id === 'm2' ? { stale } : {}) }).now;
    expect(batch.map(describeStep)).toContain('upgrade m2 in place');
    expect(holds).toMatchObject([{ reason: 'CanaryFailed', why: 'it does not start' }]);
  });

  it('does not abandon a host whose upgrade is slow, even with a standby available', () => {
    const labels = { 'skep.pool': 'web', 'skep.intent': 'replace:1', 'skep.since': String(START) };
    const member = (m: Member): Partial<Member> =>
      m.hostname === 'w1' ? { availability: 'drain', state: 'down', labels } : {};
    const machine = (m: Machine): Partial<Machine> => (m.id === 'w1' ? { engine: null } : {});
    const { batch } = forecastOf({ stale: ['w1'], bad: 'w1', member, machine }).now;
    expect(batch.filter(({ kind }) => kind !== 'write-record').map(describeStep)).toEqual(['upgrade w1 in place']);
  });

  it('retries later when a package failure stops the engine on each attempt, and the hold reports when', () => {
    const stale = {
      what: 'its engine is old',
      hindrance: 'its packages failed',
      triesAgainAt: START + 240_000,
      isBegun: true,
    } as const;
    const { holds } = forecastOf({ member: inHand, machine: (m) => (m.id === 'm2' ? { stale } : {}) });
    expect(holds).toMatchObject([
      {
        release: `fix the problem on m2: skep retries at ${formatUtcTime(START + 240_000)}, or immediately after: skep retry demo --rollout`,
      },
    ]);
  });

  it('first recovers a host whose engine it stopped, even if that is an unreachable manager', () => {
    const isOff = (m: Member): Partial<Member> =>
      m.hostname === 'm2'
        ? { ...inHand(m), state: 'down', manager: { leader: false, reachability: 'unreachable' } }
        : {};
    const { batch } = forecastOf({ member: isOff, machine: (m) => (m.id === 'm2' ? { engine: null } : {}) }).now;
    expect(batch.map(describeStep)).toContain('upgrade m2 in place');
  });

  it('is held for all hosts before it starts when one host has a blocker', () => {
    const { steps, holds } = forecastOf({ hindered: 'w2' });
    expect(steps).toEqual([]);
    expect(holds).toMatchObject([{ reason: 'ReplacementHeld', why: 'w2: its disk is full' }]);
  });

  it('waits for package downloads without a hold, and undoes nothing that has started', () => {
    const stale = { what: 'its engine is old', hindrance: null, awaits: 'fetches packages' };
    const machine = (m: Machine): Partial<Machine> => (m.id === 'm2' ? { stale } : {});
    const { steps, holds, now } = forecastOf({ machine });
    expect([steps, holds, now.waits]).toMatchObject([[], [], [{ what: 'm2 fetches packages' }]]);
    expect(forecastOf({ machine, member: inHand }).now.batch.map(describeStep)).toContain('upgrade m2 in place');
  });

  it('is not blocked by local data, which stays on the disk', () => {
    const machine = (m: Machine): Partial<Machine> => ({ localData: [{ kind: 'volume', name: `data-${m.id}` }] });
    expect(forecastOf({ stale: ['w1'], machine }).steps).toContainEqual(['upgrade w1 in place']);
  });

  it('is held for data that a service would leave behind, until the service is pinned or discards it', () => {
    const db = (over: Partial<ServiceView>) => ({
      stale: ['w1'],
      services: [aService('db', { localData: ['rows'], ...over })],
      tasks: [aTask('db', 'node-w1')],
    });
    const { steps, holds } = forecastOf(db({}));
    expect(steps).toEqual([]);
    expect(holds).toMatchObject([{ reason: 'LocalDataHeld', what: 'upgrade w1' }]);
    const bound = { constraints: ['node.hostname==w1'], labels: { 'skep.drain': 'force' } };
    expect(forecastOf(db(bound)).steps).toContainEqual(['upgrade w1 in place']);
    expect(forecastOf(db({ labels: { 'skep.data': 'discard' } })).steps).toContainEqual(['upgrade w1 in place']);
  });

  it('is held for a service that could run nowhere else, and reports that', () => {
    const services = [aService('db', { constraints: ['node.hostname==w1'] })];
    const { steps, holds } = forecastOf({ stale: ['w1'], services, tasks: [aTask('db', 'node-w1')] });
    expect(steps).toEqual([]);
    expect(holds).toMatchObject([{ reason: 'Unplaceable', what: 'upgrade w1' }]);
  });

  it('skips a host with a hold label, even after its drain has started', () => {
    const begun = { 'skep.pool': 'managers', 'skep.intent': 'replace:1', 'skep.since': String(START) };
    const planWith = (labels: Readonly<Record<string, string>>) =>
      forecastOf({
        stale: ['m2'],
        member: ({ hostname }) => (hostname === 'm2' ? { availability: 'drain', labels: { ...begun, ...labels } } : {}),
      });
    expect(planWith({}).steps.flat()).toContain('upgrade m2 in place');
    const kept = planWith({ 'skep.hold': 'mine' });
    expect([kept.steps.flat(), kept.holds.map(({ reason }) => reason)]).toEqual([[], ['Paused']]);
  });

  it('upgrades a manually drained host, and leaves it drained', () => {
    const { steps } = forecastOf({
      stale: ['w1'],
      member: (m) => (m.hostname === 'w1' ? { availability: 'drain' } : {}),
    });
    expect(steps).toEqual([['upgrade w1 in place']]);
  });
});
