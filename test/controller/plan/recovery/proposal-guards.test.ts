import { describe, expect, it } from 'vitest';
import {
  type BackupSummary,
  proposeNewSwarm,
  proposeRestore,
  proposeSurvivor,
} from '../../../../src/controller/plan/recovery/propose.ts';
import type { UnreachableCause } from '../../../../src/model/hosts/unreachable-cause.ts';
import type { MachineId, ProviderKind, SwarmId } from '../../../../src/model/ids.ts';
import type { ClusterView, EngineView, Machine } from '../../../../src/model/observed.ts';
import { aHostsSpec } from '../../../support/hosts/hosts-world.ts';
import { aMachine, anInfrastructure, aRecord, aSpec, aSwarm } from '../../../support/planner/builders.ts';
import { silent } from '../../../support/planner/guard-rows.ts';

const SWARM = 'swarm1' as SwarmId;
const withEngine = (change: Partial<EngineView>): Partial<Machine> => ({
  engine: { version: '28.5.2', swarm: 'active', nodeId: null, isManager: false, error: null, ...change },
});
const MANAGER = withEngine({ isManager: true });
const EMPTY = withEngine({ swarm: 'inactive' });
const LOCKED = withEngine({ swarm: 'locked' });
const EXPIRED = withEngine({ swarm: 'error', error: 'x509: certificates have expired' });
const STOPPED = { state: 'stopped', engine: null } as const;
const unreachable = (kind: UnreachableCause['kind']): Partial<Machine> => ({ engine: null, silence: { kind } });
const OFF = unreachable('no-answer');

/** A swarm that does not respond, with the managers m1, m2, … at 10.0.0.1, 10.0.0.2, …, and a worker at 10.0.0.9. */
function viewOf(provider: Extract<ProviderKind, 'local' | 'hosts'>, ...managers: Partial<Machine>[]): ClusterView {
  const spec = provider === 'hosts' ? aHostsSpec() : aSpec({ managers: 3, spec: { provider } });
  const machines = [
    aMachine('w1', { pool: 'web', address: '10.0.0.9', ...withEngine({}) }),
    ...managers.map((over, i) => aMachine(`m${i + 1}`, { address: `10.0.0.${i + 1}`, ...over })),
  ];
  return { record: aRecord({ spec, swarmId: SWARM }), infrastructure: anInfrastructure(machines), ...silent };
}
const aBackup = (machine: string, address: string): BackupSummary => ({
  swarmId: SWARM,
  address,
  machine: machine as MachineId,
  description: 'the backup',
});
const refusal = (text: string) => ({ refusal: expect.stringContaining(text) });

describe.each<[string, (view: ClusterView) => unknown]>([
  ['starting over', (view) => proposeNewSwarm(view)],
  ['restoring a backup', (view) => proposeRestore(view, aBackup('new', '10.0.0.7'))],
])('%s', (_name, propose) => {
  it('is proposed when no manager has the swarm state, and removes only the stopped ones', () => {
    expect(propose(viewOf('local', EMPTY, STOPPED))).toMatchObject({ recovery: { swarmId: SWARM, removes: ['m2'] } });
  });

  it.each<[string, Partial<Machine>, string]>([
    ['still responds', MANAGER, 'm2 still responds as a manager'],
    ['is locked', LOCKED, 'm2 is locked and has the swarm state'],
    ['has an expired certificate', EXPIRED, 'the disk of m2 has the swarm state'],
    ['has set its state aside', withEngine({ swarm: 'inactive', holdsSwarm: true }), 'the disk of m2 has the swarm'],
    ['runs but is unreachable', { engine: null }, 'split brain'],
  ])('is refused when a manager %s', (_, m2, why) =>
    expect(propose(viewOf('local', STOPPED, m2))).toEqual(refusal(why)),
  );

  it('is refused while the swarm responds', () => {
    const view = { ...viewOf('local', STOPPED), swarm: { ok: true, value: aSwarm() } } as const;
    expect(propose(view)).toEqual(refusal('the swarm is responding'));
  });

  it('is refused for a cluster that never had a swarm', () => {
    const view = viewOf('local', EMPTY);
    expect(propose({ ...view, record: { ...view.record, swarmId: null } })).toEqual(refusal('never had a swarm'));
  });
});

describe('the address of a restored manager', () => {
  it('is taken from the manager that has it', () => {
    expect(proposeRestore(viewOf('local', EMPTY, EMPTY), aBackup('new', '10.0.0.2'))).toMatchObject({
      recovery: { how: 'restore', machine: 'new', removes: ['m2'] },
      steps: expect.arrayContaining(['skep stops m2, which has the address 10.0.0.2']),
    });
  });

  it('is never taken from a worker', () => {
    expect(proposeRestore(viewOf('local', STOPPED), aBackup('new', '10.0.0.9'))).toEqual(
      refusal('w1, which is not a manager, has the address 10.0.0.9'),
    );
  });

  it('removes no server that the operator owns', () => {
    expect(proposeRestore(viewOf('hosts', EMPTY, EMPTY), aBackup('m1', '10.0.0.2'))).toMatchObject({
      recovery: { machine: 'm1', removes: [] },
    });
  });
});

describe('the survivor', () => {
  const twoOfThree = viewOf('local', MANAGER, MANAGER, STOPPED);

  it('is the requested manager, and only the stopped one is deleted', () => {
    const proposal = proposeSurvivor(twoOfThree, 'm2', false);
    expect(proposal).toMatchObject({
      steps: [
        expect.stringMatching(/^m2 becomes the only manager .* the tasks on it restart$/),
        expect.stringMatching(/^m1 joins the recovered swarm/),
        expect.stringMatching(/skep deletes m3 with its disk/),
        'skep creates new managers until there are 3, as declared',
      ],
    });
    expect(proposal).toHaveProperty('recovery', { how: 'survivor', survivor: 'm2', swarmId: SWARM, removes: ['m3'] });
  });

  it('is the first manager by default, and the proposal names the alternative', () => {
    expect(proposeSurvivor(twoOfThree, undefined, false)).toMatchObject({
      recovery: { survivor: 'm1' },
      steps: expect.arrayContaining([expect.stringContaining('to use m2 instead, specify --survivor')]),
    });
  });

  it('may be locked if the operator provides the unlock key', () => {
    const view = viewOf('local', LOCKED, STOPPED);
    expect(proposeSurvivor(view, undefined, true)).toMatchObject({ recovery: { survivor: 'm1', isUnlocked: true } });
    expect(proposeSurvivor(view, undefined, false)).toEqual(refusal('m1 has the swarm state and is locked'));
  });

  it('must respond', () => {
    expect(proposeSurvivor(twoOfThree, 'm3', false)).toEqual(refusal('m3 is not a manager that responds'));
    expect(proposeSurvivor(viewOf('local', STOPPED), undefined, false)).toEqual(
      refusal('the disk of m1 has the swarm state. Start that machine'),
    );
  });

  it('is not chosen while another manager could return with the old swarm', () => {
    expect(proposeSurvivor(viewOf('local', MANAGER, { engine: null }), undefined, false)).toEqual(
      refusal('split brain'),
    );
  });
});

describe('declaring a server lost', () => {
  const propose = (m2: Partial<Machine>, ...lost: string[]) =>
    proposeSurvivor(viewOf('hosts', MANAGER, m2, OFF), undefined, false, lost);

  it('is offered only if every unreachable manager may be off', () => {
    expect(propose(OFF)).toEqual({ ...refusal('split brain'), ifLost: ['m2', 'm3'] });
    expect(propose(MANAGER)).toEqual({ ...refusal('split brain'), ifLost: ['m3'] });
    expect(propose(unreachable('docker-silent'))).toEqual(refusal('split brain'));
  });

  it('lets the recovery continue once every unreachable manager is named', () => {
    expect(propose(OFF, 'm2')).toMatchObject(refusal('split brain'));
    expect(propose(OFF, 'm2', 'm3')).toMatchObject({ recovery: { removes: ['m2', 'm3'] }, doubtfulLosses: [] });
  });

  it('needs another confirmation if something responds at its address', () => {
    expect(propose(unreachable('login-refused'), 'm2', 'm3')).toMatchObject({
      doubtfulLosses: [{ machine: 'm2', reason: 'skep cannot log in to m2' }],
    });
  });

  it.each<[string, Partial<Machine>, string, string]>([
    ['is reachable', MANAGER, 'm2', 'm2 is reachable, so it is not lost'],
    ['is running without Docker', unreachable('docker-silent'), 'm2', 'no evidence that m2 is permanently down'],
    ['is the survivor', OFF, 'm1', 'm1 is not one of the other managers of demo (other managers: m2, m3)'],
    ['is a worker', OFF, 'w1', 'w1 is not one of the other managers'],
  ])('is refused if it %s', (_, m2, name, why) => expect(propose(m2, name, 'm3')).toEqual(refusal(why)));

  it('is refused for machines that skep created', () => {
    expect(proposeSurvivor(viewOf('local', MANAGER, OFF), undefined, false, ['m2'])).toEqual(
      refusal('--lost applies only to your own servers'),
    );
  });
});
