import type { Clock } from '../../../base/clock.ts';
import { describeError } from '../../../base/events.ts';
import type { Engine } from '../../../docker/engine.ts';
import type { MachineId, NodeId } from '../../../model/ids.ts';
import { withDataAddresses } from '../../../model/network/data-addresses.ts';
import { judgeNetwork } from '../../../model/network/judge.ts';
import { doubtful, questionFor } from '../../../model/network/questions.ts';
import {
  type ExaminedNetworks,
  type NetworkFindings,
  type NetworkQuestion,
  noFindings,
  type SwarmNetworks,
} from '../../../model/network.ts';
import type { Machine } from '../../../model/observed.ts';
import { readNetworks } from '../networks-view.ts';

/** After how long skep looks again at what seems wrong. Measured: names may lag behind tasks for seconds. Our choice. */
const AGAIN_MS = 3_000;

export interface NetworksOptions {
  /** Asks a manager. */
  read(): Promise<SwarmNetworks>;
  /** Null: the server does not answer. */
  ask(server: NodeId, question: NetworkQuestion): Promise<NetworkFindings | null>;
  /** The time of the swarm's servers, in ms since the epoch. */
  now(): number;
}

/** Has all servers look at their networks. What seems wrong counts only when a second look shows it too. */
export async function examineNetworks(
  { read, ask, now }: NetworksOptions,
  clock: Clock,
  signal: AbortSignal,
): Promise<ExaminedNetworks> {
  async function askAll(
    networks: SwarmNetworks,
    findings: ReadonlyMap<NodeId, NetworkFindings>,
  ): Promise<ReadonlyMap<NodeId, NetworkFindings>> {
    const known = { findings, doubts: doubtful(findings), now: now() };
    const ready = networks.servers.filter(({ isReady }) => isReady);
    const said = await Promise.all(ready.map(({ id }) => ask(id, questionFor(id, networks, known))));
    return new Map(ready.flatMap(({ id }, i) => (said[i] ? [[id, said[i]] as const] : [])));
  }

  const networks = await read();
  // The first answers have the addresses under which the servers find each other.
  const first = await askAll(networks, new Map());
  const second = await askAll(networks, first);
  const suspected = new Set(judgeNetwork(second, networks).map(({ key }) => key));
  if (suspected.size === 0) return { networks, findings: second, faults: [] };
  await clock.sleep(AGAIN_MS, signal);
  const again = await read();
  const third = await askAll(again, second);
  // Who is to blame for a way is clear only now, since all have tried it.
  const faults = judgeNetwork(third, again).filter(({ key, kind }) => suspected.has(key) || !/Name|Way/.test(kind));
  return { networks: withDataAddresses(again, third), findings: third, faults };
}

/** The same for the machines of a cluster. Null: none of its managers answers. */
export async function examineMachines(
  machines: readonly Machine[],
  engineOf: (machine: MachineId) => Engine,
  ask: (machine: MachineId, question: NetworkQuestion) => Promise<NetworkFindings>,
  clock: Clock,
  signal: AbortSignal,
): Promise<ExaminedNetworks | null> {
  const manager = machines.find(({ engine }) => engine?.isManager === true && engine.error === null);
  if (!manager) return null;
  const ids = new Map(machines.flatMap(({ id, engine }) => (engine?.nodeId ? [[engine.nodeId, id] as const] : [])));
  return examineNetworks(
    {
      read: () => readNetworks(engineOf(manager.id), signal),
      now: clock.now,
      async ask(server, question) {
        const id = ids.get(server);
        if (id === undefined) return noFindings('no-result', "the node's engine does not respond");
        return ask(id, question).catch((error: unknown) => noFindings('no-result', describeError(error)));
      },
    },
    clock,
    signal,
  );
}
