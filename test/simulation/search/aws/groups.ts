import type { Clock } from '../../../../src/base/clock.ts';
import { ServiceError } from '../../../../src/local-aws/protocol/service.ts';
import { isListed } from '../../../../src/local-aws/services/autoscaling/describe.ts';
import type { GroupMember, GroupRecord } from '../../../../src/local-aws/services/autoscaling/group.ts';
import {
  withStarted,
  withTerminated,
  withTerminating,
} from '../../../../src/local-aws/services/autoscaling/lifecycle.ts';
import { reconcileGroup } from '../../../../src/local-aws/services/autoscaling/reconcile-group.ts';
import type { GroupReconciler } from '../../../../src/local-aws/services/autoscaling/reconciler.ts';
import { autoScaling } from '../../../../src/local-aws/services/autoscaling/service.ts';
import type { ClusterName, MachineId } from '../../../../src/model/ids.ts';
import { poolOf, poolStack } from '../../../../src/providers/aws/names.ts';
import { newMachine } from '../../../../src/providers/simulated/infrastructure.ts';
import { machineOf } from '../../../../src/providers/simulated/reach.ts';
import type { WorldStore } from '../../../../src/providers/simulated/world-store.ts';

const BOOT_MS = 5_000;
const CALLER = { account: '123456789012', region: 'eu-west-3' };
const { signal } = new AbortController();
export const SUBNETS = ['a', 'b', 'c'].map((zone) => ({ id: `subnet-${zone}`, zone }));

/** The emulator's Auto Scaling service. Its instances are machines of the simulated world, and it has no lifecycle hooks. */
export interface Groups {
  of(cluster: ClusterName): readonly GroupRecord[];
  /** What a pool's stack does: creates the group, or gives it a launch template for this machine hash. */
  declare(cluster: ClusterName, pool: string, hash: string, max: number): void;
  /** Returns false, and deletes nothing, if the group has instances and the deletion is not forced. */
  remove(name: string, isForced?: boolean): boolean;
  /** Calls an action of the API, and then launches and terminates in `worlds`. Rejects like the SDK. */
  call(action: string, input: object, worlds: WorldStore): Promise<unknown>;
}

export function createGroups(clock: Clock, nature: WorldStore): Groups {
  const groups = new Map<string, { readonly cluster: ClusterName; group: GroupRecord }>();
  const get = (name: string): GroupRecord | null => groups.get(name)?.group ?? null;
  function change(name: string, next: (group: GroupRecord) => GroupRecord): GroupRecord | null {
    const entry = groups.get(name);
    if (entry) entry.group = reconcileGroup(next(entry.group), clock.now());
    return get(name);
  }
  const list = (): readonly GroupRecord[] => [...groups.values()].map(({ group }) => group);
  const service = autoScaling(() => ({ get, change, list }) as GroupReconciler, clock);

  async function launch(
    cluster: ClusterName,
    name: string,
    { id, subnet: { zone }, launch: hash }: GroupMember,
    worlds: WorldStore,
  ) {
    const request = { id: id as MachineId, pool: poolOf(cluster, name) ?? '', zone, hash };
    await worlds.change(cluster, worlds === nature ? null : 'grow-pool', signal, ({ world, now }) => {
      if (!world || machineOf(world, request.id)) return;
      world.machines.push(
        Object.assign(newMachine(world, null, request, now), { state: 'booting', bootsAt: now + BOOT_MS }),
      );
    });
    change(name, (group) => withStarted(group, id, 'known', clock.now()));
  }

  async function terminate(cluster: ClusterName, name: string, { id }: GroupMember, worlds: WorldStore) {
    await worlds.change(cluster, worlds === nature ? null : 'remove-machine', signal, ({ world }) => {
      if (world) world.machines = world.machines.filter((machine) => machine.id !== id);
    });
    change(name, (group) => withTerminated(group, id, clock.now()));
  }

  /** Carries out what the groups have decided. Work that a killed controller left is finished by the next call. */
  async function settle(worlds: WorldStore): Promise<void> {
    for (const [name, { cluster, group }] of groups)
      for (const member of group.members) {
        if (member.state === 'Pending') await launch(cluster, name, member, worlds);
        if (member.state === 'Terminating') await terminate(cluster, name, member, worlds);
      }
  }

  /** A machine that a failure destroyed is an instance that somebody terminated without a decrement. */
  async function noticeLosses(): Promise<void> {
    for (const [name, { cluster, group }] of groups) {
      const world = nature.read(cluster);
      const lost = group.members.filter(
        ({ id, isRunning }) => isRunning && !(world && machineOf(world, id as MachineId)),
      );
      if (lost.length > 0)
        change(name, (current) =>
          withTerminating(
            current,
            lost.map(({ id }) => id),
            clock.now(),
          ),
        );
    }
    await settle(nature);
  }

  async function call(action: string, input: object, worlds: WorldStore): Promise<unknown> {
    if (action.startsWith('Describe')) await noticeLosses();
    const query = JSON.parse(JSON.stringify(input), (_, value) => (typeof value === 'object' ? value : String(value)));
    try {
      const output = await service[action]?.(query, CALLER, signal);
      if (!action.startsWith('Describe')) await settle(worlds);
      return output;
    } catch (error) {
      throw error instanceof ServiceError ? Object.assign(new Error(error.message), { name: error.code }) : error;
    }
  }

  return {
    call,
    of: (cluster) => [...groups.values()].flatMap((entry) => (entry.cluster === cluster ? entry.group : [])),
    declare(cluster, pool, hash, max) {
      const name = poolStack(cluster, pool);
      const launches = [{ key: hash, template: null, properties: {} }];
      groups.set(name, { cluster, group: { ...(get(name) ?? newGroup(name, clock.now())), launches, max } });
    },
    remove(name, isForced = false) {
      if (!isForced && get(name)?.members.some(isListed)) return false;
      groups.delete(name);
      return true;
    },
  };
}

/** A group as the pool template creates it. */
const newGroup = (name: string, createdAt: number): GroupRecord => ({
  ...{ name, key: `${name} ${createdAt}`, createdAt, min: 0, max: 0, desired: 0, launched: {}, launches: [] },
  ...{ subnets: SUBNETS, protectsNew: true, healthCheck: { type: 'EC2', graceS: 0 } },
  ...{ suspended: {}, balancers: { targetGroups: [], classic: [] }, tags: [], hooks: [] },
  ...{ members: [], serial: 0, rolling: null },
});
