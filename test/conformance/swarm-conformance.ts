import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { MachineId, NodeId } from '../../src/model/ids.ts';
import type { Machine } from '../../src/model/observed.ts';
import { DEFAULT_SWARM_SECURITY } from '../../src/model/swarm/swarm-security.ts';
import type { Member, ServiceView, SwarmView, TaskView } from '../../src/model/swarm/swarm-view.ts';
import type { ClusterRef } from '../../src/providers/refs.ts';
import type { Swarm } from '../../src/providers/swarm-control.ts';
import {
  BOOT_LIMIT_MS,
  grow,
  kindOf,
  type MakeSubject,
  machinesOf,
  must,
  requestFor,
  type Subject,
  SWARM_LIMIT_MS,
  signal,
  TEST_LIMIT_MS,
  whenUp,
} from './subject.ts';

const INIT = { addressPools: ['10.201.0.0/16'], subnetSize: 25, dataPathPort: 4790 };
const OPTIONS = { taskHistoryLimit: 3, dispatcherHeartbeatMs: 4_000, certExpiryMs: 30 * 86_400_000 };

/**
 * What the `Swarm` port promises. The tests share one cluster, which grows to 3 managers and 1 worker and shrinks to one
 * manager, and follow each other: the first failure counts.
 * @param isOlder somebody on the way is of a release that knows nothing yet of options, of what services say, and of raft's peers
 * @param meetsFaults whether the cases are tried in which machines freeze, are cut off, lose power all at once, and take the quorum
 * with them: two minutes on real engines
 */
export function swarmConformance(
  name: string,
  makeSubject: MakeSubject,
  { isOlder = false, meetsFaults = true } = {},
): void {
  describe(`swarm of ${name}`, { timeout: TEST_LIMIT_MS }, () => {
    let subject: Subject;
    let swarm: Swarm;
    let ref: ClusterRef;
    let ids: [MachineId, MachineId, MachineId, MachineId];

    const later = (facts: object): object => (isOlder ? {} : facts);
    const look = async (): Promise<SwarmView> => {
      const view = must(await swarm.observe(ref, await machinesOf(subject.provider, ref), signal));
      expect(view).not.toBeNull();
      return view as SwarmView;
    };
    const engineOf = async (id: MachineId) =>
      (await machinesOf(subject.provider, ref)).find((machine) => machine.id === id)?.engine ?? null;
    const nodeIdOf = async (id: MachineId): Promise<NodeId | null> => (await engineOf(id))?.nodeId ?? null;
    /** The member that the machine itself says it is. */
    const memberOf = async (id: MachineId): Promise<Member> => {
      const engine = await engineOf(id);
      const member = (await look()).members.find((other) => other.id === engine?.nodeId);
      expect(member, `the member of ${id}, whose engine says ${JSON.stringify(engine)}`).toBeDefined();
      return member as Member;
    };
    const becomes = (id: MachineId, expected: object): Promise<Member> =>
      subject.eventually(async () => {
        const member = await memberOf(id);
        expect(member).toMatchObject(expected);
        return member;
      }, SWARM_LIMIT_MS);
    /** One write at the version just seen; the swarm itself may move in between, so a conflict is planned anew. */
    const write = (id: MachineId, act: (member: Member) => ReturnType<Swarm['promote']>): Promise<void> =>
      subject.eventually(async () => must(await act(await memberOf(id))), SWARM_LIMIT_MS);

    beforeAll(async () => {
      subject = await makeSubject();
      swarm = subject.provider.swarm;
      ref = subject.ref('swarm');
      const requests = ['aaa1', 'bbb2', 'ccc3', 'ddd4'].map((suffix) => requestFor(ref, suffix));
      ids = requests.map(({ id }) => id) as typeof ids;
      must(await subject.provider.infrastructure.ensure(ref, { forwardTo: [] }, signal));
      must(await grow(subject.provider, ref, requests));
      await whenUp(subject, ref, ids);
    }, TEST_LIMIT_MS);
    afterAll(() => subject.cleanup(), TEST_LIMIT_MS);

    it('is null before any machine is in a swarm', async () => {
      const machines = await machinesOf(subject.provider, ref);
      expect(must(await swarm.observe(ref, machines, signal))).toBeNull();
      expect(must(await swarm.observe(ref, [], signal))).toBeNull();
    });

    it('is initialized with the given options on one machine, which becomes the leader', async () => {
      expect(kindOf(await swarm.init(ref, ids[0], { ...INIT, ...OPTIONS }, signal))).toBe('ok');
      await becomes(ids[0], {
        hostname: ids[0],
        role: 'manager',
        state: 'ready',
        manager: { leader: true, reachability: 'reachable' },
      });
      expect(await look()).toMatchObject({ through: ids[0], init: INIT, services: [], tasks: [] });
      expect((await look()).options).toMatchObject(later(OPTIONS));
    });

    it('is not initialized on a machine that is already in a swarm', async () => {
      const before = await look();
      expect(kindOf(await swarm.init(ref, ids[0], { ...INIT, ...OPTIONS }, signal))).toBe('refused');
      expect((await look()).id).toBe(before.id);
    });

    it('updates the options of a running swarm, only at the observed version', async () => {
      const before = await look();
      const options = { taskHistoryLimit: 7, dispatcherHeartbeatMs: 2_000, certExpiryMs: 365 * 86_400_000 };
      expect(kindOf(await swarm.setSwarm(ref, ids[0], before.version - 1, options, signal))).toBe('conflict');
      expect((await look()).options).toMatchObject(later(OPTIONS));
      await subject.eventually(async () => {
        must(await swarm.setSwarm(ref, ids[0], (await look()).version, options, signal));
      }, SWARM_LIMIT_MS);
      const after = await look();
      expect(after).toMatchObject({ id: before.id, init: INIT, ...later({ options }) });
      expect(after.version).toBeGreaterThan(before.version);
    });

    it('joins several machines at once, as paused workers without labels', async () => {
      const joins = await Promise.all(ids.slice(1).map((id) => swarm.join(ref, id, ids[0], signal)));
      expect(joins.map(kindOf)).toEqual(['ok', 'ok', 'ok']);
      for (const id of ids.slice(1)) {
        const member = await becomes(id, { state: 'ready' });
        const { hostname, role, availability, manager, labels } = member;
        expect({ hostname, role, availability, manager, labels }).toEqual({
          hostname: id,
          role: 'worker',
          availability: 'pause',
          manager: null,
          labels: {},
        });
      }
      const machines = await machinesOf(subject.provider, ref);
      expect(new Set((await look()).members.map(({ address }) => address))).toEqual(
        new Set(machines.map(({ address }) => address)),
      );
    });

    it('joins a member a second time without creating a duplicate', async () => {
      const node = await nodeIdOf(ids[3]);
      expect(kindOf(await swarm.join(ref, ids[3], ids[0], signal))).toBe('ok');
      expect(await nodeIdOf(ids[3])).toBe(node);
      expect((await look()).members).toHaveLength(4);
    });

    it('replaces all labels of a node together with its availability', async () => {
      await write(ids[3], (node) =>
        swarm.setNode(ref, ids[0], node, { availability: 'pause', labels: { a: '1', b: '' } }, signal),
      );
      const before = await becomes(ids[3], { availability: 'pause' });
      expect(before.labels).toEqual({ a: '1', b: '' });
      await write(ids[3], (node) =>
        swarm.setNode(ref, ids[0], node, { availability: 'active', labels: { c: '3' } }, signal),
      );
      const after = await becomes(ids[3], { availability: 'active' });
      expect(after.labels).toEqual({ c: '3' });
      expect(after.version).toBeGreaterThan(before.version);
    });

    it('returns conflict for a stale version, and changes nothing', async () => {
      const now = await memberOf(ids[3]);
      const stale = { id: now.id, version: now.version - 1 };
      const set = { availability: 'drain', labels: { d: '4' } } as const;
      expect(kindOf(await swarm.setNode(ref, ids[0], stale, set, signal))).toBe('conflict');
      expect(kindOf(await swarm.promote(ref, ids[0], stale, signal))).toBe('conflict');
      expect(await memberOf(ids[3])).toMatchObject({ availability: 'active', labels: { c: '3' }, role: 'worker' });
    });

    it('returns gone for a missing node, and removing it succeeds', async () => {
      const nobody = { id: 'abcdefghijklmnopqrstuvwxy' as NodeId, version: 10 };
      expect(kindOf(await swarm.promote(ref, ids[0], nobody, signal))).toBe('gone');
      expect(kindOf(await swarm.remove(ref, ids[0], nobody.id, false, signal))).toBe('ok');
      expect(kindOf(await swarm.remove(ref, ids[0], nobody.id, true, signal))).toBe('ok');
    });

    it('promotes workers idempotently, and they become reachable managers', async () => {
      for (const id of [ids[1], ids[2]]) {
        await write(id, (node) => swarm.promote(ref, ids[0], node, signal));
        await becomes(id, { role: 'manager', manager: { leader: false, reachability: 'reachable' } });
        await write(id, (node) => swarm.promote(ref, ids[0], node, signal));
      }
      await subject.eventually(async () => {
        const machines = await machinesOf(subject.provider, ref);
        const managers = machines.filter(({ engine }) => engine?.isManager);
        expect(managers.map(({ id }) => id).sort()).toEqual(ids.slice(0, 3));
      }, SWARM_LIMIT_MS);
      expect((await look()).members).toHaveLength(4);
    });

    it('accepts writes through any manager', async () => {
      const set = { availability: 'active', labels: { through: 'b' } } as const;
      await write(ids[3], (node) => swarm.setNode(ref, ids[1], node, set, signal));
      expect(await memberOf(ids[3])).toMatchObject({ labels: { through: 'b' } });
    });

    const aService = (): void => {
      const NAME = 'moved';
      const service = async (): Promise<ServiceView> => {
        const found = (await look()).services.find(({ name }) => name === NAME);
        expect(found).toBeDefined();
        return found as ServiceView;
      };
      const tasks = async (): Promise<readonly TaskView[]> => {
        const view = await look();
        const id = view.services.find(({ name }) => name === NAME)?.id;
        return view.tasks.filter((t) => t.serviceId === id && t.desired === 'running' && t.state === 'running');
      };
      /** Its tasks, once they run on these machines and no update of it goes on. */
      const settled = (expected: readonly MachineId[]): Promise<readonly TaskView[]> =>
        subject.eventually(async () => {
          const [running, nodes] = [await tasks(), await Promise.all(expected.map(nodeIdOf))];
          expect(running.map(({ nodeId }) => nodeId).sort()).toEqual(nodes.sort());
          expect((await service()).updating).toBe(false);
          return running;
        }, SWARM_LIMIT_MS);
      const change = (act: (service: ServiceView) => ReturnType<Swarm['rebalance']>): Promise<void> =>
        subject.eventually(async () => must(await act(await service())), SWARM_LIMIT_MS);
      const setAvailability = (id: MachineId, availability: 'active' | 'pause'): Promise<void> =>
        write(id, (node) => swarm.setNode(ref, ids[0], node, { availability, labels: { ...node.labels } }, signal));
      let spec: unknown;

      it('is shown with its requirements, and its tasks with their nodes', async () => {
        await setAvailability(ids[2], 'active');
        await subject.deployService(ref, ids[0], { name: NAME, replicas: 2 });
        await settled([ids[2], ids[3]]);
        spec = await subject.specOf(ref, ids[0], NAME);
        expect(await service()).toMatchObject({
          replicas: 2,
          updateOrder: 'start-first',
          constraints: [],
          forceUpdate: 0,
        });
      });

      it('returns conflict for a stale version and gone if it is missing, and changes nothing', async () => {
        const { id, version } = await service();
        const node = (await memberOf(ids[3])).id;
        const stale = { id, version: version - 1 };
        expect(kindOf(await swarm.constrain(ref, ids[0], stale, { node, on: true }, signal))).toBe('conflict');
        const run = { due: '2026-12-24T03:00:00.000Z', replicas: 1 };
        expect(kindOf(await swarm.rebalance(ref, ids[0], stale, signal))).toBe('conflict');
        expect(kindOf(await swarm.runJob(ref, ids[0], stale, run, signal))).toBe('conflict');
        const nobody = { id: 'abcdefghijklmnopqrstuvwxy', version: 10 };
        expect(kindOf(await swarm.constrain(ref, ids[0], nobody, { node, on: true }, signal))).toBe('gone');
        expect(kindOf(await swarm.rebalance(ref, ids[0], nobody, signal))).toBe('gone');
        expect(await subject.specOf(ref, ids[0], NAME)).toEqual(spec);
      });

      it('is moved off a paused node start-first by a constraint, and its other task stays', async () => {
        const [node, stays] = [(await memberOf(ids[3])).id, (await memberOf(ids[2])).id];
        const kept = (await tasks()).find(({ nodeId }) => nodeId === stays);
        await setAvailability(ids[3], 'pause');
        await change((seen) => swarm.constrain(ref, ids[0], seen, { node, on: true }, signal));
        let least = 2;
        const running = await subject.eventually(async () => {
          const now = await tasks();
          least = Math.min(least, now.length);
          expect(now.map(({ nodeId }) => nodeId)).toEqual([stays, stays]);
          return now;
        }, SWARM_LIMIT_MS);
        expect(least).toBe(2);
        expect(running.map(({ id }) => id)).toContain(kept?.id);
        expect(await service()).toMatchObject({
          constraints: [`node.id!=${node}`],
          labels: { 'skep.drain.from': node },
        });
      });

      it('keeps its tasks and its other settings when the constraint is removed', async () => {
        const node = (await memberOf(ids[3])).id;
        const before = (await settled([ids[2], ids[2]])).map(({ id }) => id).sort();
        await change((seen) => swarm.constrain(ref, ids[0], seen, { node, on: false }, signal));
        const after = (await settled([ids[2], ids[2]])).map(({ id }) => id).sort();
        expect(after).toEqual(before);
        expect(await subject.specOf(ref, ids[0], NAME)).toEqual(spec);
      });

      it('is rebalanced across the nodes', async () => {
        await setAvailability(ids[3], 'active');
        const before = (await tasks()).map(({ id }) => id);
        await change((seen) => swarm.rebalance(ref, ids[0], seen, signal));
        // Started first, the second one finds both nodes with one task, and Docker takes either.
        const other = (await memberOf(ids[3])).id;
        await subject.eventually(async () => {
          const now = await tasks();
          expect(now.filter(({ id }) => before.includes(id))).toEqual([]);
          expect(now).toHaveLength(2);
          expect(now.map(({ nodeId }) => nodeId)).toContain(other);
          expect((await service()).updating).toBe(false);
        }, SWARM_LIMIT_MS);
        expect((await service()).forceUpdate).toBe(1);
      });

      it('is run again as a job, and records the scheduled time', async () => {
        const due = '2026-12-24T03:00:00.000Z';
        await change((seen) => swarm.runJob(ref, ids[0], seen, { due, replicas: 1 }, signal));
        const begun = { forceUpdate: 2, replicas: 1, labels: { 'skep.run': due } };
        await subject.eventually(async () => expect(await service()).toMatchObject(begun), SWARM_LIMIT_MS);
        await subject.removeService(ref, ids[0], NAME);
        await setAvailability(ids[2], 'pause');
        await subject.eventually(async () => expect((await look()).services).toEqual([]), SWARM_LIMIT_MS);
      });
    };
    if (!isOlder) describe('a service', aService);

    it('does not remove a ready member without force', async () => {
      const { id } = await memberOf(ids[3]);
      expect(kindOf(await swarm.remove(ref, ids[0], id, false, signal))).toBe('refused');
      expect((await memberOf(ids[3])).id).toBe(id);
    });

    it('is observed through another manager while one is dead, which returns as the same node', async () => {
      const before = await machinesOf(subject.provider, ref);
      const node = await nodeIdOf(ids[2]);
      const address = before.find(({ id }) => id === ids[2])?.address;
      await subject.killMachine(ref, ids[2]);
      const deadFirst: Machine[] = [...before].sort((a) => (a.id === ids[2] ? -1 : 1));
      await subject.eventually(async () => {
        const view = must(await swarm.observe(ref, deadFirst, signal));
        expect(view?.through).not.toBe(ids[2]);
        const dead = view?.members.find(({ id }) => id === node);
        expect(dead?.manager?.reachability).not.toBe('reachable');
        // Not before: one that returns just as its heartbeat runs out stays Down (swarmkit, `Dispatcher.register`).
        expect(dead?.state).toBe('down');
      }, SWARM_LIMIT_MS);
      await subject.eventually(async () => {
        must(await subject.provider.infrastructure.startMachine(ref, ids[2], signal));
        await whenUp(subject, ref, [ids[2]]);
      }, BOOT_LIMIT_MS);
      expect(await becomes(ids[2], { state: 'ready', manager: { reachability: 'reachable' } })).toMatchObject({
        id: node,
        address,
      });
    });

    it('demotes a manager idempotently, and it leaves the manager list', async () => {
      await write(ids[2], (node) => swarm.demote(ref, ids[0], node, signal));
      await becomes(ids[2], { role: 'worker', manager: null });
      await write(ids[2], (node) => swarm.demote(ref, ids[0], node, signal));
      await subject.eventually(async () => {
        const machine = (await machinesOf(subject.provider, ref)).find(({ id }) => id === ids[2]);
        expect(machine?.engine).toMatchObject({ isManager: false, swarm: 'active' });
      }, SWARM_LIMIT_MS);
    });

    if (meetsFaults) {
      /** Of these nodes, what the swarm says. */
      const states = async (nodes: readonly (NodeId | null)[]) => {
        const { members } = await look();
        return nodes.map((node) => members.find(({ id }) => id === node)?.state);
      };

      it('marks a frozen or partitioned worker as Down, and it returns as the same node', async () => {
        const nodes = await Promise.all([ids[2], ids[3]].map(nodeIdOf));
        const restores = [
          await subject.harmMachine(ref, ids[2], 'frozen'),
          await subject.harmMachine(ref, ids[3], 'cut off'),
        ];
        await subject.eventually(async () => expect(await states(nodes)).toEqual(['down', 'down']), SWARM_LIMIT_MS);
        for (const restore of restores) await restore();
        await subject.eventually(async () => expect(await states(nodes)).toEqual(['ready', 'ready']), SWARM_LIMIT_MS);
      });

      it('is the same swarm after all its machines lose power at once', async () => {
        const before = await look();
        const nodes = before.members.map(({ id }) => id);
        // A demoted node that restarts with its manager's certificate tries to join Raft again, and stays in the state `error`.
        const { certifiedRoleOf } = subject;
        if (certifiedRoleOf)
          await subject.eventually(
            async () => expect(await certifiedRoleOf(ref, ids[2])).toBe('swarm-worker'),
            SWARM_LIMIT_MS,
          );
        for (const id of ids) await subject.killMachine(ref, id);
        for (const id of ids) must(await subject.provider.infrastructure.startMachine(ref, id, signal));
        await subject.eventually(async () => {
          expect(await states(nodes)).toEqual(nodes.map(() => 'ready'));
        }, SWARM_LIMIT_MS);
        expect(await look()).toMatchObject({ id: before.id, init: before.init });
      });
    }

    it('removes a member that left once it is down, and it rejoins as a new node', async () => {
      const old = await nodeIdOf(ids[3]);
      for (let i = 0; i < 2; i += 1) expect(kindOf(await swarm.leave(ref, ids[3], signal))).toBe('ok');
      const left = (await machinesOf(subject.provider, ref)).find(({ id }) => id === ids[3]);
      expect(left?.engine).toMatchObject({ swarm: 'inactive', nodeId: null });
      await subject.eventually(async () => {
        must(await swarm.remove(ref, ids[0], old as NodeId, false, signal));
      }, SWARM_LIMIT_MS);
      expect((await look()).members.map(({ id }) => id)).not.toContain(old);
      expect(kindOf(await swarm.remove(ref, ids[0], old as NodeId, false, signal))).toBe('ok');
      const back = await subject.eventually(async () => {
        // One that was pending may fail later; engines of 20.10 do so here now and then. A planner asks again, too.
        if ((await engineOf(ids[3]))?.swarm === 'inactive') must(await swarm.join(ref, ids[3], ids[0], signal));
        const member = await memberOf(ids[3]);
        expect(member).toMatchObject({ state: 'ready', availability: 'pause' });
        return member;
      }, SWARM_LIMIT_MS);
      expect(back.id).not.toBe(old);
    });

    it('removes a worker that left immediately by force', async () => {
      const { id } = await memberOf(ids[2]);
      must(await swarm.leave(ref, ids[2], signal));
      expect(kindOf(await swarm.remove(ref, ids[0], id, true, signal))).toBe('ok');
      expect((await look()).members.map((member) => member.id)).not.toContain(id);
    });

    it('does not let its last manager be demoted', async () => {
      const leader = (await look()).members.find(({ manager }) => manager?.leader)?.hostname;
      const [last, other] = leader === ids[1] ? [ids[1], ids[0]] : [ids[0], ids[1]];
      await write(other, (node) => swarm.demote(ref, last, node, signal));
      await becomes(other, { manager: null });
      expect(kindOf(await swarm.demote(ref, last, await memberOf(last), signal))).toBe('refused');
      expect(await memberOf(last)).toMatchObject({ role: 'manager', manager: { leader: true } });
    });

    if (meetsFaults) {
      // At the end: a join right after a lost quorum was seen to hang for more than a minute, on 20.10 and on 28.5.
      it('is leaderless or unreachable without a majority, never null, and recovers unchanged with one manager', async () => {
        const last = (await look()).members.find(({ manager }) => manager?.leader)?.hostname as MachineId;
        const other = last === ids[0] ? ids[1] : ids[0];
        expect(kindOf(await swarm.forceNew(ref, ids[3], DEFAULT_SWARM_SECURITY, signal))).toBe('refused'); // a worker
        expect(kindOf(await swarm.forceNew(ref, ids[2], DEFAULT_SWARM_SECURITY, signal))).toBe('refused'); // in no swarm
        expect((await engineOf(ids[2]))?.swarm).toBe('inactive');
        await write(other, (node) => swarm.promote(ref, last, node, signal));
        await becomes(other, { manager: { leader: false, reachability: 'reachable' } });
        const before = await look();
        await subject.killMachine(ref, other);
        await subject.eventually(async () => {
          const machines = await machinesOf(subject.provider, ref);
          expect(['no-leader', 'unreachable']).toContain(kindOf(await swarm.observe(ref, machines, signal)));
        }, SWARM_LIMIT_MS);
        const node = { id: (await nodeIdOf(ids[3])) as NodeId, version: 1 };
        const wrote = await swarm.setNode(ref, last, node, { availability: 'active', labels: {} }, signal);
        expect(['no-leader', 'unreachable']).toContain(kindOf(wrote));
        expect(kindOf(await swarm.forceNew(ref, last, DEFAULT_SWARM_SECURITY, signal))).toBe('ok');
        await becomes(last, { state: 'ready', manager: { leader: true, reachability: 'reachable' } });
        const after = await look();
        const { id, init, options } = before;
        expect(after).toMatchObject({ id, init, options });
        const facts = ({ members }: SwarmView) => members.map((m) => [m.id, m.role, m.availability, m.labels]).sort();
        expect(facts(after)).toEqual(facts(before));
        expect(after.members.filter(({ manager }) => manager !== null).map(({ hostname }) => hostname)).toEqual([last]);
        await subject.eventually(async () => {
          expect(await engineOf(last)).toMatchObject(later({ peers: [await nodeIdOf(last)] }));
        }, SWARM_LIMIT_MS);
        await becomes(ids[3], { state: 'ready' });
      });
    }

    it('rejects when the signal is aborted', async () => {
      const aborted = AbortSignal.abort(new Error('shutdown'));
      const machines = await machinesOf(subject.provider, ref);
      await expect(swarm.observe(ref, machines, aborted)).rejects.toThrow('shutdown');
      await expect(swarm.leave(ref, ids[3], aborted)).rejects.toThrow('shutdown');
      await expect(swarm.join(ref, ids[3], ids[0], aborted)).rejects.toThrow('shutdown');
    });
  });
}
