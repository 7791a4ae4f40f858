import { describe, expect, it } from 'vitest';
import type { SshMachine } from '../../../src/model/hosts/ssh-machines.ts';
import type { SwarmId } from '../../../src/model/ids.ts';
import type { World } from '../../../src/providers/simulated/world.ts';
import { INVARIANTS } from '../../../src/simulation/invariants/all.ts';
import { anEffect, aTrace, aWorld, lose, machineIn, memberIn, runTask, swarmIn } from '../support/a-trace.ts';

/** A cluster of which every machine was there before skep; `more` changes what is there before. */
function hosts(managers: 1 | 3 | 5, more: (world: World) => void = () => {}): World {
  const world = aWorld({ managers, workers: { web: 2 } });
  for (const machine of world.machines) machine.host = { claim: null };
  world.places = world.machines.map(({ id }) => ({ line: { name: id }, isDeclared: true }) as unknown as SshMachine);
  more(world);
  return world;
}

function judge(
  rule: 'S18' | 'S19' | 'S20' | 'S25',
  cause: Parameters<typeof anEffect>[0],
  before: World,
  edit: (world: World) => void,
) {
  const change = anEffect(cause, before, edit);
  const all = { before: before.machines, after: change.after?.machines ?? [] };
  return INVARIANTS[rule](aTrace([{ ...change, hosts: all }])).map(({ why }) => why);
}

describe('S18: stopping the engine of a manager', () => {
  const stop = (id: string) => (world: World) => void Object.assign(machineIn(world, id), { state: 'booting' });

  it('is allowed while the others form a majority, or when there are no others', () => {
    expect(judge('S18', 'remake-machine', hosts(3), stop('managers-1'))).toEqual([]);
    expect(judge('S18', 'remake-machine', hosts(1), stop('managers-1'))).toEqual([]);
  });
  it('is a violation while another manager is lost', () => {
    const before = hosts(3, (world) => lose(world, 'managers-2'));
    const why = 'demo: managers-1 is stopped, and 1 of 3 managers are left';
    expect(judge('S18', 'remake-machine', before, stop('managers-1'))).toEqual([why]);
    expect(judge('S18', 'remake-machine', before, stop('web-1'))).toEqual([]);
  });
  it('is a violation while another node is being promoted or demoted', () => {
    const before = hosts(3, (world) => void Object.assign(memberIn(world, 'web-1'), { role: 'manager' }));
    const why = 'demo: managers-1 is stopped while web-1 changes its role';
    expect(judge('S18', 'remake-machine', before, stop('managers-1'))).toEqual([why]);
  });
});

describe('S25: rebooting a server', () => {
  const restart = (world: World): void => {
    Object.assign(machineIn(world, 'web-1'), {
      state: 'booting',
      host: { claim: null, restart: { at: 1, is: 'asked' } },
    });
  };
  const drained = (world: World): void => void Object.assign(memberIn(world, 'web-1'), { availability: 'drain' });

  it('is allowed while it is drained', () => {
    expect(judge('S25', 'restart-machine', hosts(3, drained), restart)).toEqual([]);
    expect(judge('S25', 'restart-machine', hosts(3), restart)).toEqual(['demo: web-1 reboots without being drained']);
  });
  it('is a violation while another server is rebooting', () => {
    const before = hosts(3, (world) => {
      drained(world);
      const host = { claim: null, restart: { at: 1, is: 'asked' } } as const;
      Object.assign(machineIn(world, 'web-2'), { state: 'stopped', host });
    });
    const why = 'demo: web-1 reboots while web-2 is down for its reboot';
    expect(judge('S25', 'restart-machine', before, restart)).toEqual([why]);
  });
});

describe('S19: hosts and swarms that were not handed to skep', () => {
  const take = (world: World): void => {
    const claim = { owner: 'ours', cluster: 'demo', pool: 'web', zone: 'a', hash: '', since: 1 };
    machineIn(world, 'web-1').host = { claim };
  };
  const withoutSwarm = (world: World): void => void Object.assign(machineIn(world, 'web-1'), { membership: null });

  it('allows adding an unused host', () => expect(judge('S19', 'grow-pool', hosts(1, withoutSwarm), take)).toEqual([]));
  it.each<[string, (world: World) => void, string]>([
    [
      'is in another swarm',
      (w) => void Object.assign(machineIn(w, 'web-1').membership ?? {}, { swarm: 'x' }),
      'its swarm was not adopted',
    ],
    [
      'is claimed',
      (w) => void Object.assign(machineIn(w, 'web-1').host ?? {}, { claim: { owner: 'you' } }),
      'owner you claims it',
    ],
    [
      'has containers',
      (w) => void Object.assign(machineIn(w, 'web-1'), { things: [{ kind: 'container', name: 'db', at: 1 }] }),
      'containers run there',
    ],
    ['is in no spec', (w) => void Object.assign(w, { places: [] }), 'no cluster spec lists it'],
  ])('forbids adding a host that %s', (_, more, why) => {
    const before = hosts(1, (world) => {
      if (why !== 'its swarm was not adopted') withoutSwarm(world);
      more(world);
    });
    expect(judge('S19', 'grow-pool', before, take)).toEqual([`demo: web-1 is changed, and ${why}`]);
  });
  it('forbids adding hosts to, or changing nodes of, a swarm without a record', () => {
    const before = hosts(1, (world) => void Object.assign(world, { record: null }));
    const { record } = hosts(1);
    const write = (swarmId: SwarmId | null) => (world: World) =>
      void Object.assign(world, { record: { ...record, swarmId } });
    expect(judge('S19', 'write-record', before, write(null))).toHaveLength(1);
    expect(judge('S19', 'write-record', before, write(swarmIn(before).id))).toEqual([]);
    const drain = (world: World) => void Object.assign(memberIn(world, 'web-1'), { availability: 'drain' });
    expect(judge('S19', 'set-node', before, drain)).toEqual([
      'demo: swarm swarm1 is changed although it was not adopted',
    ]);
  });
});

it('S20: data on a host is retained, even when the host is released', () => {
  const before = hosts(1, (world) => {
    runTask(world, 'web-1', ['letters']);
    machineIn(world, 'web-1').things = [{ kind: 'volume', name: 'letters', at: 1 }];
  });
  const giveBack = (world: World) => void Object.assign(machineIn(world, 'web-1'), { membership: null });
  expect(judge('S20', 'remove-machine', before, giveBack)).toEqual([]);
  const wipe = (world: World) => void Object.assign(machineIn(world, 'web-1'), { things: [] });
  expect(judge('S20', 'remove-machine', before, wipe)).toEqual(['demo: volume letters is deleted on web-1']);
});

describe('S20: an image on a host', () => {
  const remove = (world: World) => void Object.assign(machineIn(world, 'web-1').host ?? {}, { images: {} });
  const removed = (image: string, care?: object, cause: 'remove-images' | 'remove-machine' = 'remove-images') => {
    const before = hosts(1, (world) => {
      runTask(world, 'web-1');
      machineIn(world, 'web-1').host = { claim: null, images: { [image]: 1 } };
      if (world.record && care) Object.assign(world.record.spec.spec, { care });
    });
    return judge('S20', cause, before, remove);
  };
  const CARE = { reboot: 'Report', images: { above: '80%', unusedFor: '7d' } };

  it('may be removed if the spec allows it and no service references it', () => {
    expect(removed('old', CARE)).toEqual([]);
    expect(removed('old')).toEqual(['demo: image old is deleted on web-1']);
    expect(removed('old', CARE, 'remove-machine')).toEqual(['demo: image old is deleted on web-1']);
  });
  it('must remain while a service references it', () =>
    expect(removed('sha256:shop', CARE)).toEqual(['demo: image sha256:shop is deleted on web-1']));
});
