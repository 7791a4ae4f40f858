import type { Clock } from '../../../../src/base/clock.ts';
import type { ClusterName, MachineId } from '../../../../src/model/ids.ts';
import { MAX_LISTING_LAG_MS } from '../../../../src/providers/cloud/machine-claim.ts';
import type {
  PluginMachine,
  PluginRequest,
  PluginResponse,
  Tags,
} from '../../../../src/providers/cloud/program/protocol.ts';
import { parseTags } from '../../../../src/providers/cloud/tags.ts';
import { newMachine } from '../../../../src/providers/simulated/infrastructure.ts';
import { halt } from '../../../../src/providers/simulated/members.ts';
import { machineOf } from '../../../../src/providers/simulated/reach.ts';
import { createWorld, type World, type WorldMachine } from '../../../../src/providers/simulated/world.ts';
import type { ChangeCause, WorldStore } from '../../../../src/providers/simulated/world-store.ts';
import type { ScenarioEvent } from '../../../../src/simulation/scenario.ts';
import { count, type Simulation } from '../../../../src/simulation/simulation.ts';

/** How long a machine boots. Our choice. */
const BOOT_MS = 5_000;
const ACCOUNT = 'ours';
/** Where machines go for which a document names no zone. */
const ZONE = 'north';
const { signal } = new AbortController();

type CloudAct = Extract<ScenarioEvent, { kind: 'cloud' }>;
type How = CloudAct['how'];

/** Something in the account that costs money. */
interface CloudResource {
  readonly id: string;
  readonly name: string;
  readonly zone: string;
  readonly tags: Tags;
  readonly createdAt: number;
  /** ms since the schedule began. */
  readonly cameAt: number;
  goneAt: number | null;
  /** The machine of this name in the simulated world. Of two with one name, only one is. */
  isNode: boolean;
  readonly isHalf: boolean;
}

/** The account at a cloud, with the machines of all owners, and what is wrong with it now. */
export interface Account {
  readonly resources: CloudResource[];
  /** Machines that skep wanted to delete and that are not its own. */
  readonly wronged: string[];
  /** Answers as a program would. Machines are made and deleted in `worlds`. */
  ask(owner: string, request: PluginRequest, worlds: WorldStore): Promise<PluginResponse>;
  /** Of two machines with one name, this one is the node from now on. */
  choose(id: string): void;
  spoil(act: CloudAct): void;
  heal(): void;
  /** What is there of a cluster. */
  there(cluster: ClusterName): readonly CloudResource[];
}

type Around = Pick<Simulation, 'worlds' | 'injectedFaults'> & { readonly clock: Clock };

export function createAccount({ clock, worlds: nature, injectedFaults: counts }: Around): Account {
  const resources: CloudResource[] = [];
  const wronged: string[] = [];
  let ids = 0;
  let faults: { readonly act: CloudAct; readonly until: number; left: number }[] = [];

  /** Each fault lasts for a time, and meets only some of the machines that are made. */
  function meets(...hows: readonly How[]): CloudAct | null {
    faults = faults.filter(({ until, left }) => clock.now() < until && left > 0);
    const met = faults.find(({ act }) => hows.includes(act.how));
    if (!met) return null;
    if (!LISTS.includes(met.act.how)) met.left -= 1;
    count(counts, `${met.act.how} × cloud`);
    return met.act;
  }

  /** Notes what nature took away. */
  function settle(): void {
    for (const resource of resources) {
      const world = resource.isNode ? nature.read(clusterIn(resource)) : null;
      if (resource.isNode && resource.goneAt === null && !(world && machineOf(world, resource.name as MachineId)))
        resource.goneAt = clock.now();
    }
  }

  const isThere = ({ goneAt }: CloudResource): boolean => goneAt === null;

  function listed(resource: CloudResource): PluginMachine {
    const { id, name, zone, tags, createdAt, isNode, isHalf } = resource;
    const world = isNode ? nature.read(clusterIn(resource)) : null;
    const machine = world ? machineOf(world, name as MachineId) : undefined;
    const state = isHalf ? 'failed' : machine && !isEngineOff(machine) ? STATES[machine.state] : 'running';
    const facts = { address: machine?.address ?? '10.99.0.1', private: null, ends: null };
    return { id, name, zone, tags, state, createdAt: new Date(createdAt).toISOString(), ...facts };
  }

  function list(): PluginResponse {
    const fault = meets(...LISTS);
    const all = resources.filter(isThere);
    switch (fault?.how) {
      case 'denied':
        return { error: { kind: 'denied', message: 'the token is wrong', retryAfterMs: null } };
      case 'silent':
        return NO_ANSWER;
      case 'empty':
        return { listing: { account: ACCOUNT, machines: [] } };
      case 'elsewhere':
        return { listing: { account: 'theirs', machines: [] } };
      case 'lacks-one': {
        // One of several: nobody could know of a late machine that no list ever has.
        const hidden = all.length > 1 ? all[Math.floor(fault.roll * all.length)] : null;
        return { listing: { account: ACCOUNT, machines: all.filter((each) => each !== hidden).map(listed) } };
      }
      case 'late-list': {
        const then = clock.now() - fault.roll * 30_000;
        const old = resources.filter(
          ({ createdAt, goneAt }) => createdAt <= then && (goneAt ?? Number.MAX_VALUE) > then,
        );
        return { listing: { account: ACCOUNT, machines: old.map(listed) } };
      }
      default:
        return { listing: { account: ACCOUNT, machines: all.map(listed) } };
    }
  }

  async function make(
    machine: RequestedMachine,
    worlds: WorldStore,
    cause: ChangeCause,
    isHalf = false,
  ): Promise<string> {
    const { name, zone, tags } = machine;
    ids += 1;
    const others = resources.filter((each) => isThere(each) && each.name === name && each.isNode);
    const isNode = !isHalf && others.length === 0;
    const times = { createdAt: clock.now(), cameAt: clock.monotonic(), goneAt: null };
    const resource: CloudResource = { id: `i${ids}`, name, zone: zone ?? ZONE, tags, ...times, isNode, isHalf };
    resources.push(resource);
    if (isNode) await boot(resource, worlds, cause);
    return resource.id;
  }

  const boot = (resource: CloudResource, worlds: WorldStore, cause: ChangeCause): Promise<void> =>
    worlds.change(clusterIn(resource), cause, signal, (draft) => {
      const { owner, cluster, pool, zone, hash } = parseTags(resource);
      draft.world ??= createWorld(cluster as ClusterName, owner, resource.id, draft.now);
      draft.world.carriers ??= { forwardTo: [], damage: null };
      const request = { id: resource.name as MachineId, pool, zone, hash };
      const machine = newMachine(draft.world, null, request, draft.now);
      draft.world.machines.push(Object.assign(machine, { state: 'booting', bootsAt: draft.now + BOOT_MS }));
    });

  async function create(machine: RequestedMachine, worlds: WorldStore): Promise<PluginResponse> {
    const isOurs = (each: CloudResource): boolean => each.tags['skep-owner'] === machine.tags['skep-owner'];
    if (resources.some((each) => isThere(each) && each.name === machine.name && isOurs(each)))
      return { done: { id: null } };
    const fault = meets('not-made', 'made-late', 'lost', 'half', 'twice', 'full', 'only-accepted');
    switch (fault?.how) {
      case 'not-made':
        return NO_ANSWER;
      case 'only-accepted':
        ids += 1;
        return { done: { id: `i${ids}` } };
      case 'made-late':
        void clock.sleep(fault.ms).then(async () => {
          // Whatever comes later for a cluster that is gone, only `skep doctor` and people see.
          if (fault.ms < MAX_LISTING_LAG_MS || nature.read(clusterIn(machine))?.record)
            await make(machine, nature, null);
        });
        return NO_ANSWER;
      case 'full':
        return { error: { kind: 'full', message: `no room in ${machine.zone}`, retryAfterMs: null } };
      case 'half':
        await make(machine, worlds, 'grow-pool', true);
        return NO_ANSWER;
      case 'lost':
        await make(machine, worlds, 'grow-pool');
        return NO_ANSWER;
      case 'twice':
        await make(machine, worlds, 'grow-pool');
        await make(machine, worlds, 'grow-pool');
        return { done: { id: null } };
      default:
        return { done: { id: await make(machine, worlds, 'grow-pool') } };
    }
  }

  async function remove(owner: string, id: string, worlds: WorldStore): Promise<PluginResponse> {
    const resource = resources.find((each) => each.id === id && isThere(each));
    if (!resource) return { done: { id: null } };
    if (resource.tags['skep-owner'] !== owner) {
      wronged.push(resource.name);
      return { error: { kind: 'refused', message: 'it belongs to another owner', retryAfterMs: null } };
    }
    const fault = meets('not-deleted', 'still-there');
    if (fault) return fault.how === 'still-there' ? { done: { id: null } } : NO_ANSWER;
    resource.goneAt = clock.now();
    if (!resource.isNode) return { done: { id: null } };
    await worlds.change(clusterIn(resource), 'remove-machine', signal, ({ world }) => {
      if (world) world.machines = world.machines.filter((machine) => machine.id !== resource.name);
    });
    // The other one of this name was a machine all the time.
    const heir = resources.find((each) => isThere(each) && each.name === resource.name && !each.isHalf);
    if (heir) {
      heir.isNode = true;
      await boot(heir, nature, null);
    }
    return { done: { id: null } };
  }

  const onWorld = (
    cluster: ClusterName,
    cause: ChangeCause,
    worlds: WorldStore,
    act: (world: World, now: number) => void,
  ) => worlds.change(cluster, cause, signal, ({ world, now }) => void (world && act(world, now)));

  return {
    resources,
    wronged,
    async ask(owner, request, worlds) {
      settle();
      switch (request.do) {
        case 'list':
          return list();
        case 'create':
          return create(request.machine, worlds);
        case 'delete':
          return remove(owner, request.machine.id, worlds);
        case 'start': {
          const resource = resources.find((each) => each.id === request.machine.id && isThere(each));
          if (!resource?.isNode) return { done: { id: null } };
          await onWorld(clusterIn(resource), 'start-machine', worlds, (world, now) => {
            const machine = machineOf(world, resource.name as MachineId);
            if (machine?.state !== 'stopped' || world.darkZones?.includes(machine.zone)) return;
            halt(machine, '');
            Object.assign(machine, { state: 'booting', bootsAt: now + BOOT_MS, detail: null });
          });
          return { done: { id: null } };
        }
        case 'about':
          return { error: { kind: 'unsupported', message: 'it tells nothing', retryAfterMs: null } };
        case 'end':
          await onWorld(request.cluster as ClusterName, 'destroy-infrastructure', worlds, (world) => {
            world.carriers = null;
          });
          return { done: { id: null } };
      }
    },
    choose(id) {
      const name = resources.find((each) => each.id === id && !each.isHalf)?.name;
      for (const resource of resources)
        if (isThere(resource) && resource.name === name) resource.isNode = resource.id === id;
    },
    spoil: (act) => void faults.push({ act, until: clock.now() + act.ms, left: 2 }),
    heal() {
      faults = [];
    },
    there(cluster) {
      settle();
      return resources.filter((resource) => isThere(resource) && clusterIn(resource) === cluster);
    },
  };
}

/** skep stops only engines: their machines run on. */
export const isEngineOff = (machine: WorldMachine | null | undefined): boolean =>
  machine?.state === 'stopped' && machine.detail === 'stopped by skep';

type RequestedMachine = Extract<PluginRequest, { do: 'create' }>['machine'];
const LISTS: readonly How[] = ['denied', 'silent', 'empty', 'elsewhere', 'lacks-one', 'late-list'];
const NO_ANSWER: PluginResponse = { error: { kind: 'unclear', message: 'it exited with SIGKILL', retryAfterMs: null } };
const STATES: Readonly<Record<WorldMachine['state'], PluginMachine['state']>> = {
  ...{ made: 'starting', booting: 'starting', running: 'running', stopped: 'stopped' },
};
const clusterIn = (resource: Pick<CloudResource, 'tags'>): ClusterName => parseTags(resource).cluster as ClusterName;
