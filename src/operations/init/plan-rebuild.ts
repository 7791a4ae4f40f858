import { snapServers } from '../../install/managers/prerequisites.ts';
import { overlap, parseNetwork } from '../../model/cluster-spec/network.ts';
import { SKEP } from '../../model/commands.ts';
import { chooseEngine } from './choose-engine.ts';
import { chooseMtu } from './choose-mtu.ts';
import { assertNone, controllerObstaclesOf, type InitFacts, type Rebuild, refusal } from './facts.ts';
import { engineProblems, type InitPlan, isEntryOf } from './plan.ts';

/** The plan for a new server in place of a lost only one. Pure, and based only on what exists now, like `planInit`. */
export function planRebuild(facts: InitFacts, rebuild: Rebuild): InitPlan {
  const { located, manager, files } = facts;
  const { hosts, swarm } = located?.document.spec?.spec ?? {};
  const [entry] = hosts?.machines ?? [];
  const hasSwarm = manager.members.length > 0;
  assertNone([
    ...snapServers([manager]),
    ...engineProblems(manager, hasSwarm, manager),
    ...usageProblems(facts, rebuild),
    ...(files ? [] : [...controllerObstaclesOf(manager, facts), ...facts.releaseProblems]),
    ...(hasSwarm ? [] : overlapProblems(facts, swarm?.addressPools ?? [])),
  ]);
  const address =
    manager.members[0]?.address ?? manager.addresses.find((own) => own === entry?.address) ?? manager.addresses[0];
  if (address === undefined) throw refusal([`${manager.name} has no IPv4 address, which skep needs for a swarm`]);
  const successor = { ...manager, address };
  const engine = chooseEngine(facts);
  return {
    engine,
    mtu: chooseMtu([successor], engine.version),
    servers: [successor],
    addressPools: hasSwarm ? null : (swarm?.addressPools ?? null),
    isAdopting: manager.record === null,
    isInstalling: files === null,
    successor,
    isExchanging: !entry || !isEntryOf(successor, entry),
    promotion: null,
    isPromoting: false,
    added: [],
    busy: [],
    isPushing: false,
    addresses: [address],
  };
}

/** The new server may have only the empty swarm of an interrupted run, or the cluster that this directory has rebuilt there. */
function usageProblems({ name, manager, files }: InitFacts, { lost, isResumed }: Rebuild): readonly string[] {
  const { record, members, services } = manager;
  if (record && record.cluster !== name) return [`${manager.name} belongs to the cluster ${record.cluster}`];
  if (files === null)
    return members.length > 1 || (members.length === 1 && services?.length !== 0)
      ? [`${manager.name} is a manager of a swarm that is in use: choose a server that is in no swarm`]
      : [];
  if (isResumed && record) return [];
  return [
    lost
      ? `${manager.name} already has the controller of ${name}. If a colleague has set it up, pull the spec. If it is a copy of the disk of ${lost.name}, reinstall it`
      : `${manager.name} responds with its recorded host key, so it is not lost. For its state, run ${SKEP.status(name)}`,
  ];
}

/** An overlay network hides the addresses that it overlaps from its containers. */
function overlapProblems({ manager }: InitFacts, pools: readonly string[]): readonly string[] {
  const overlaps = (pool: string, text: string): boolean => {
    const [a, b] = [pool, text.includes('/') ? text : `${text}/32`].map(parseNetwork);
    return Boolean(a && b && overlap(a, b));
  };
  return pools.flatMap((pool) => {
    const used = [...manager.networks, ...manager.addresses].find((text) => overlaps(pool, text));
    return used
      ? `${manager.name} uses ${used}, which overlaps the swarm's addresses ${pool}: set spec.swarm.addressPools to a free network`
      : [];
  });
}
