import { describe, expect, it } from 'vitest';
import type { ClusterOwnership } from '../../src/model/another-owner.ts';
import { sentenceOf } from '../../src/model/diagnosis.ts';
import { classifyHosts, ownershipOf, withRecordOwners } from '../../src/model/hosts/host-ownership.ts';
import { SPEC_INVENTORY_MESSAGES } from '../../src/model/hosts/inventory.ts';
import type { ObservedHosts } from '../../src/model/hosts/observed-host.ts';
import { describeUnreachableServers } from '../../src/model/hosts/unreachable-cause.ts';
import type { ClusterName, SwarmId } from '../../src/model/ids.ts';
import type { EngineView } from '../../src/model/observed.ts';
import { aHostsSpec } from '../support/hosts/hosts-world.ts';

type Case = Parameters<typeof ownershipOf>[0];

const OURS = 'swarm-ours' as SwarmId;
const IN_NONE: EngineView = { version: '28.5.2', swarm: 'inactive', nodeId: null, isManager: false, error: null };
const inSwarm = (nodeId: string, over: Partial<EngineView> = {}): EngineView =>
  ({ ...IN_NONE, swarm: 'active', nodeId, ...over }) as EngineView;
const member = (id: string, hostname: string) => ({ id, hostname, labels: {}, address: null });
const CLAIM = { owner: 'me', cluster: 'demo', pool: 'web', zone: 'default', hash: 'v1:0', since: 1 };

/** Host `w1` of a cluster whose swarm lists m1 and w1. */
function whose(
  over: {
    engine: EngineView | null;
    swarm?: string;
    managers?: string[];
    keeper?: ClusterOwnership | null | undefined;
  },
  more: Partial<Case> = {},
  at: object = {},
): string {
  const { engine, swarm = null, managers = [], keeper } = over;
  const place = { line: { name: 'w1', ssh: 'ops@w1', pool: 'web' }, isDeclared: true, ...at };
  const host = {
    sshMachine: place,
    id: 'w1',
    engine,
    detail: null,
    swarm,
    hostname: 'w1',
    managers,
    recordOwner: keeper,
  } as unknown as Case['host'];
  const members = [member('id-m1', 'm1'), member('id-w1', 'w1')] as unknown as Case['members'];
  const ownership = ownershipOf({
    host,
    swarm: OURS,
    members,
    claim: null,
    owner: 'me',
    cluster: 'demo' as ClusterName,
    ...more,
  });
  return typeof ownership === 'string' ? ownership : sentenceOf(ownership);
}

const UNSURE = 'skep cannot determine which swarm the server is in while no manager is reachable';

describe('host ownership', () => {
  it('is ours if the recorded swarm lists the host', () => expect(whose({ engine: inSwarm('id-w1') })).toBe('ours'));
  it('is foreign if the host is in another swarm', () => {
    expect(whose({ engine: inSwarm('id-x') })).toContain('it is in another swarm');
    expect(whose({ engine: inSwarm('id-x', { isManager: true }), swarm: 'swarm-x' })).toContain(
      'it is in another swarm',
    );
    expect(whose({ engine: inSwarm('id-w1') }, { swarm: null })).toContain(
      'it is in a swarm that skep does not manage',
    );
  });
  it('never advises leaving a running swarm, whoever manages it', () => {
    const told = (keeper: ClusterOwnership | null | undefined, swarm: string | null) => {
      const host = { engine: inSwarm('id-x', { isManager: true }), swarm: 'swarm-x', keeper };
      return whose(host, { swarm: swarm as SwarmId | null });
    };
    for (const swarm of [null, OURS]) {
      expect(told({ owner: '4b0f', cluster: 'demo' }, swarm)).toContain('skep run --owner 4b0f');
      expect(told({ owner: '4b0f', cluster: 'demo' }, swarm)).not.toContain('swarm leave');
    }
    for (const keeper of [null, undefined]) {
      expect(told(keeper, null)).toContain('to adopt that swarm unchanged, run skep adopt ops@w1 --name demo');
      for (const swarm of [null, OURS]) expect(told(keeper, swarm)).not.toContain('swarm leave');
    }
  });
  it('by another skep extends from its managers to their workers', () => {
    const host = (id: string, managers: readonly string[]) =>
      ({ id, engine: inSwarm(id), managers }) as unknown as Case['host'];
    const keeper = { owner: '4b0f', cluster: 'demo' };
    const hosts = [host('m', ['m']), host('w', ['m']), host('x', ['y'])];
    expect(withRecordOwners(hosts, new Map([['m', keeper]])).map((each) => each.recordOwner)).toEqual([
      keeper,
      keeper,
      undefined,
    ]);
  });
  it('is ours if the host returned after its node was removed, and still contacts our managers', () =>
    expect(whose({ engine: inSwarm('id-old', { swarm: 'pending' }), managers: ['id-m1'] })).toBe('ours'));
  it('is uncertain if the node ID changed and no manager responds, and does not advise leaving', () => {
    const w1 = (pool: string, node?: string) =>
      whose({ engine: inSwarm('id-x') }, { members: null }, { line: { name: 'w1', pool }, ...(node && { node }) });
    expect(w1('web', 'id-w1')).toBe(UNSURE);
    expect([w1('web', 'id-x'), w1('managers', 'id-w1')]).toEqual(['ours', 'ours']);
  });
  it('is uncertain if skep never saw the host in this swarm, unless skep has just claimed it', () => {
    expect(whose({ engine: inSwarm('id-x') }, { members: null })).toBe(UNSURE);
    expect(whose({ engine: inSwarm('id-x') }, { members: null, claim: CLAIM })).toBe('ours');
  });
  it('is unassigned for a host in no swarm until it is claimed', () => {
    expect(whose({ engine: IN_NONE })).toBe('nobody');
    expect(whose({ engine: IN_NONE }, { claim: CLAIM })).toBe('ours');
    expect(whose({ engine: IN_NONE }, { claim: { ...CLAIM, owner: 'you' } })).toContain(
      'another skep (owner you) manages it as cluster demo',
    );
  });
  it('of an unreachable host follows swarm membership', () => {
    expect(whose({ engine: null })).toBe('ours');
    expect(whose({ engine: null }, { members: [] })).toBe('nobody');
    expect(whose({ engine: null }, { members: null })).toBe('ours');
  });
  it('of an unreachable cloud machine follows its tags before any swarm lists it', () => {
    expect(whose({ engine: null }, { members: [], swarm: null, claim: CLAIM })).toBe('ours');
    expect(whose({ engine: null }, { members: [], swarm: null, claim: { ...CLAIM, cluster: 'other' } })).toBe('nobody');
  });
  it('of a locked host follows its name, because it cannot report its node ID', () =>
    expect(whose({ engine: { ...IN_NONE, swarm: 'locked' } })).toBe('ours'));
});

describe('an unreachable host with a changed host key', () => {
  const cureOf = (isDeclared: boolean): string => {
    const place = { line: { name: 'w1', ssh: 'ops@w1', pool: 'web' }, isDeclared };
    const host = {
      sshMachine: place,
      id: 'w1',
      engine: null,
      silence: { kind: 'host-key-changed' },
      hostname: null,
      managers: [],
    };
    const seen = { hosts: [host], members: null, claims: new Map(), swarm: OURS, owner: 'me', cluster: 'demo' };
    const { owned } = classifyHosts({
      ...seen,
      spec: aHostsSpec(),
      messages: SPEC_INVENTORY_MESSAGES,
    } as unknown as ObservedHosts);
    const silent = owned.map(({ machine }) => machine);
    return describeUnreachableServers(silent, 'demo').cure;
  };

  it('gets the skep trust advice only while the spec has its entry', () => {
    expect(cureOf(true)).toContain('skep trust demo w1');
    expect(cureOf(false)).toContain('add the entry for w1 back to the spec');
    expect(cureOf(false)).not.toContain('skep trust');
  });
});
