import { declaredStorageOf } from '../../../../src/compose/service-data.ts';
import { admit } from '../../../../src/controller/plan/data/admit.ts';
import { advanceData } from '../../../../src/controller/plan/data/advance.ts';
import { changeOf } from '../../../../src/controller/plan/data/change.ts';
import { handOverOf } from '../../../../src/controller/plan/data/one-writer.ts';
import type { DataPlacement } from '../../../../src/controller/plan/data/placement.ts';
import { type LiveSituation, situationOf } from '../../../../src/controller/plan/situation.ts';
import { versionHold } from '../../../../src/controller/plan/stacks/checks/version-hold.ts';
import type { StackSituation } from '../../../../src/controller/plan/stacks/stack-plan.ts';
import { containerOf } from '../../../../src/controller/stacks/stack-container.ts';
import { anonymousVolumeNotices } from '../../../../src/controller/status/backups.ts';
import { sharedVolumeNotices } from '../../../../src/controller/status/shared-volumes.ts';
import { packCopies } from '../../../../src/model/data/volumes.ts';
import { sentenceOf } from '../../../../src/model/diagnosis.ts';
import { sha256 } from '../../../../src/model/hash.ts';
import type { MachineId, NodeId } from '../../../../src/model/ids.ts';
import { pinToNode } from '../../../../src/model/policy/pinned-node.ts';
import type { ClusterRecord } from '../../../../src/model/record.ts';
import { isSameJson } from '../../../../src/model/same-json.ts';
import { type DesiredService, type ObservedStack, STACK_LABEL } from '../../../../src/model/stack.ts';
import { meetsConstraints } from '../../../../src/model/swarm/constraints.ts';
import { LABEL } from '../../../../src/model/swarm/labels.ts';
import type { LocalDataItem } from '../../../../src/model/swarm/local-data-item.ts';
import type { ServiceView, SwarmView } from '../../../../src/model/swarm/swarm-view.ts';
import { databaseImageOf } from '../../../../src/providers/simulated/images.ts';
import type { JournalEvent } from '../../../../src/providers/simulated/world.ts';
import type { StackContainer } from '../../../../src/providers/stacks.ts';
import type { Dice } from '../../../../src/simulation/dice.ts';
import { renderedOf } from '../../../../src/simulation/stacks/compose.ts';
import {
  aDesired,
  aMachine,
  aMember,
  anInfrastructure,
  aRecord,
  aService,
  aSwarm,
  aTask,
  START,
} from '../../../support/planner/builders.ts';
import { checkpointOf, type Restore } from './checkpoint.ts';
import type { HeldStack } from './decisions.ts';

/**
 * The gate, the record and the hand-over on three nodes that never fail. A task starts at once, on any node that the gate
 * allows. The container of a removed service runs for one more pass.
 */

export const HOSTNAMES = ['w1', 'w2', 'w3'];
const MEMBERS = HOSTNAMES.map((name) => aMember(name, { labels: { [LABEL.pool]: 'web' } }));
const ENGINE = { version: '28.5.2', swarm: 'active', isManager: false, error: null, missingImages: [] } as const;
const FACTS = { owner: 'test', term: 1, writer: '0.9', listedAt: START, deletionsLastHour: 0, maxDeletions: 1 };
const PASS_MS = 20_000;
const MAX_PASSES = 12;

export type Files = readonly { readonly name: string; readonly compose: readonly string[] }[];
export interface GateHold extends HeldStack {
  /** Omitted if no confirmation allows the deployment, or only the upgrade of a database does. */
  readonly covers?: readonly string[];
}

interface Container {
  readonly task: string;
  readonly service: string;
  readonly node: string;
  readonly spec: StackContainer;
}

export function createGateModel(spec: { readonly deletionPolicy: string; readonly backups?: object }, dice: Dice) {
  const base = aDesired({ spec });
  const journal: JournalEvent[] = [];
  const volumes = new Map(HOSTNAMES.map((node) => [node, new Map<string, LocalDataItem['kind']>()]));
  let services: ServiceView[] = [];
  let [running, stopping]: [Container[], Container[]] = [[], []];
  let record: ClusterRecord = aRecord({ spec: base.spec });
  let files: Files = [];
  /** A partial rollback: the files that its stack returns to, for one service. */
  let rollback: { readonly stack: Files[number]; readonly service: string } | null = null;
  let now = START;
  /** What each pass has observed. */
  const swarms: { readonly at: number; readonly value: SwarmView }[] = [];

  function thingsOn(node: string): readonly LocalDataItem[] {
    const mounts = [...running, ...stopping].flatMap(({ service, spec: { Mounts }, node: own }) =>
      own === node ? Mounts.map((mount) => ({ ...mount, service })) : [],
    );
    const folders = mounts.flatMap(({ Type, Source = '', ReadOnly }) =>
      Type === 'bind' && !ReadOnly ? [[Source, 'folder'] as const] : [],
    );
    return [...new Map([...(volumes.get(node) ?? []), ...folders])].map(([name, kind]) => ({
      ...{ name, kind },
      writers: mounts.flatMap(({ Source, ReadOnly, service }) => (Source === name && !ReadOnly ? service : [])),
    }));
  }

  function observe(): LiveSituation {
    const declared = files.map(({ name, compose }): ObservedStack => {
      const { desired } = renderedOf(name, compose);
      const release = rollback?.stack.name === name && renderedOf(name, rollback.stack.compose).desired;
      const value = release || desired;
      const env = value.services.map(({ name: service, image }) => {
        const current = services.find((one) => one.name === service)?.image;
        return [service, { pulled: databaseImageOf(image ?? '')?.env, current: databaseImageOf(current ?? '')?.env }];
      });
      const pulled = { hash: value.hash, successes: [], failures: [], env: Object.fromEntries(env) };
      return {
        name,
        desired: { ok: true, value },
        inProgress: null,
        last: null,
        pulled,
        ...(release && { rollback: { files: desired } }),
      };
    });
    const names = new Set(services.map(({ labels }) => labels[STACK_LABEL] ?? ''));
    const removed = [...names].flatMap((name) =>
      spec.deletionPolicy === 'Retain' || files.some((one) => one.name === name)
        ? []
        : { name, desired: null, inProgress: null, last: null },
    );
    const machines = HOSTNAMES.map((id) =>
      aMachine(id, { engine: { ...ENGINE, nodeId: id as NodeId }, localData: thingsOn(id) }),
    );
    const tasks = running.map(({ service, node }) => aTask(service, node));
    const swarm = { ok: true, value: aSwarm({ members: MEMBERS, services, tasks }) } as const;
    const desired = {
      ...base,
      spec: { ...base.spec, spec: { ...base.spec.spec, stacks: files } },
    } as unknown as typeof base;
    const observed = { swarm, now, stacks: [...declared, ...removed] };
    return situationOf(
      desired,
      record,
      anInfrastructure(machines),
      observed,
      { ...FACTS, unreachableSince: null },
      true,
    ) as LiveSituation;
  }

  function exit(containers: readonly Container[]): void {
    for (const { task } of containers) journal.push({ kind: 'exit', at: now, task });
    running = running.filter((container) => !containers.includes(container));
  }

  function remove(names: readonly string[]): void {
    stopping.push(...running.filter(({ service }) => names.includes(service)));
    running = running.filter(({ service }) => !names.includes(service));
    services = services.filter(({ name }) => !names.includes(name));
  }

  function submit(stack: Files[number], { name, hash, image = '' }: DesiredService, placement?: DataPlacement): void {
    const { file } = renderedOf(stack.name, stack.compose);
    const service = file.services[name.slice(stack.name.length + 1)] ?? {};
    const { labels = {}, placement: { constraints = [] } = {}, replicas = 1, mode } = service.deploy ?? {};
    // The live service has none of the facts that only its files tell.
    const { volumeKeys: _, ...storage } = declaredStorageOf(stack.name, service, file.volumes) ?? { volumeKeys: {} };
    const view = aService(name, { ...storage, image, constraints });
    const limits = [
      ...constraints,
      ...(placement?.pin ?? []),
      ...(placement?.home ? [`node.hostname==${placement.home}`] : []),
    ];
    const eligible = MEMBERS.filter((member) => meetsConstraints(limits, member)).map(({ hostname }) => hostname);
    const first = eligible.length > 0 ? eligible.indexOf(dice.pick(eligible)) : 0;
    const isPinned = labels[LABEL.data] === 'home' && view.localData.length > 0 && mode !== 'global';
    const count =
      mode === 'global'
        ? eligible.length
        : view.maxReplicasPerNode
          ? Math.min(Number(replicas), eligible.length)
          : Number(replicas);
    const nodes = Array.from(
      { length: count },
      (_, i) => eligible[(first + (isPinned ? 0 : i)) % eligible.length] ?? [],
    ).flat();
    const home = placement?.home ?? (isPinned ? nodes[0] : undefined);
    const pin = home === undefined ? { constraints: [], labels: {} } : pinToNode(home);
    services = [
      ...services.filter((other) => other.name !== name),
      {
        ...view,
        constraints: [...constraints, ...pin.constraints],
        labels: { ...labels, ...pin.labels, [STACK_LABEL]: stack.name, [LABEL.deployed]: hash },
      },
    ];
    const spec = containerOf(stack.name, service, file.volumes);
    const started = nodes.map((node, i) => ({ task: `${name}.${journal.length}.${i}`, service: name, node, spec }));
    for (const { task, node } of started) {
      journal.push({ kind: 'start', at: now, task, service: name, machine: node as MachineId, spec });
      for (const { Type, Source = '' } of spec.Mounts) {
        const isLocal = view.localData.includes(Source) && !view.discardedData?.includes(Source);
        if (Type === 'volume' && !volumes.get(node)?.has(Source))
          volumes.get(node)?.set(Source, isLocal ? 'volume' : 'free');
      }
    }
    running.push(...started);
    if (view.mode.endsWith('-job')) exit(started);
  }

  /** Returns a hold, or whether the stack has more to do. */
  function deploy(observed: ObservedStack, situation: LiveSituation): GateHold | boolean {
    const { name } = observed;
    const own = situation.swarm.services.filter(({ labels }) => labels[STACK_LABEL] === name);
    if (!observed.desired?.ok) {
      remove(own.map((service) => service.name));
      return true;
    }
    const isIncluded = (service: { readonly name: string }) => !observed.rollback || service.name === rollback?.service;
    const desired = { ...observed.desired.value, services: observed.desired.value.services.filter(isIncluded) };
    const liveServices = own.filter(isIncluded);
    const changed = desired.services.filter(
      (one) => !own.some(({ name: other, labels }) => other === one.name && labels[LABEL.deployed] === one.hash),
    );
    const undeclared = liveServices.flatMap((one) =>
      desired.services.some((other) => other.name === one.name) ? [] : one.name,
    );
    if (changed.length + undeclared.length === 0) return false;
    const names = changed.map((service) => service.name);
    const stack = { observed, desired, liveServices, situation };
    const upgrade = versionHold(stack as unknown as StackSituation, names);
    if (upgrade) return { name, because: sentenceOf(upgrade) };
    const change = changeOf(stack);
    const { hold, placements } = admit(change, names);
    if (hold) return { name, ...hold, because: sentenceOf(hold) };
    const { wait, waitsFor, stopFirst } = handOverOf(change, names, (service) => placements.get(service)?.nodes ?? []);
    if (wait !== null) return waitsFor ? { name, because: wait } : true;
    remove(stopFirst.length > 0 ? stopFirst : undeclared);
    if (stopFirst.length > 0) return true;
    exit(running.filter(({ service }) => names.includes(service)));
    const source = observed.rollback ? rollback?.stack : files.find((one) => one.name === name);
    for (const service of changed) if (source) submit(source, service, placements.get(service.name));
    return true;
  }

  /** Reconciles until nothing changes, and returns what is held. */
  function settle(): readonly GateHold[] {
    for (let pass = 1; ; pass++) {
      const situation = observe();
      swarms.push({ at: now, value: situation.swarm });
      const exiting = stopping;
      stopping = [];
      const results = situation.stacks.map((observed) => deploy(observed, situation));
      const copies = advanceData(situation, record.deployments ?? {});
      const data = packCopies(copies);
      // Only a hold or a decision makes the next pass depend on the record that this one writes.
      const isPlain = !results.some(Boolean) && !copies.some(({ allowed, isGivenUp }) => allowed ?? isGivenUp);
      const isIdle = !results.includes(true) && exiting.length === 0 && (isPlain || isSameJson(data, record.data));
      record = { ...record, data };
      now += PASS_MS;
      exit(exiting);
      if (isIdle) return results.filter((result) => typeof result === 'object');
      if (pass === MAX_PASSES) return [{ name: '', because: 'the gate or the record does not settle' }];
    }
  }

  return {
    journal,
    commit(next: Files, partial: typeof rollback = null): readonly GateHold[] {
      [files, rollback, record] = [next, partial, { ...record, deployments: {} }];
      return settle();
    },
    wait(ms: number): void {
      now += ms;
    },
    confirm({ name, covers = [] }: GateHold): readonly GateHold[] {
      const allowed = [...(record.deployments?.[name]?.allowed ?? []), ...covers];
      const stack = { hash: '', at: now, commit: null, services: {}, isClean: false, allowed };
      record = { ...record, deployments: { ...record.deployments, [name]: stack } };
      return settle();
    },
    /** The current notices, and those about anonymous volumes since then. */
    noticesSince(since: number) {
      const { swarm, nodes } = observe();
      const machines = nodes.map(({ machine }) => machine);
      const earlier = swarms.flatMap(({ at, value }) =>
        at > since ? anonymousVolumeNotices({ swarm: { ok: true, value }, cluster: record.cluster }, []) : [],
      );
      return [...sharedVolumeNotices(swarm, machines, now), ...earlier];
    },
    checkpoint(): Restore {
      const restoreVolumes = checkpointOf(...volumes.values());
      const saved = { services, running: [...running], record, files, rollback, now, events: journal.length };
      const passes = swarms.length;
      return () => {
        restoreVolumes();
        ({ services, record, files, rollback, now } = saved);
        [running, stopping, journal.length, swarms.length] = [[...saved.running], [], saved.events, passes];
      };
    },
    /** Of the record, and of where and when each task has run. */
    digest: (): string => sha256(JSON.stringify([record.data, journal])).slice(0, 12),
    serviceNames: (): readonly string[] => services.map(({ name }) => name),
  };
}
