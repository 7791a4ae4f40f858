import type { Clock } from '../../base/clock.ts';
import type { Engine } from '../../docker/engine.ts';
import { type LabelledVolume, removeVolume, saysSomething } from '../../docker/label-volume.ts';
import { answer, isStatus } from '../../docker/problems.ts';
import type { Claim } from '../../model/hosts/seen-host.ts';
import { needsClaim } from '../../model/hosts/whose-host.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { MachineRequest } from '../../model/step.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { Connections } from '../remote/connections.ts';
import type { Inventory } from '../remote/inventory.ts';

/**
 * The mark that a host serves a cluster before it is in the cluster's swarm: the labels of an empty volume on the
 * host's own engine. Docker gives each name only once, so if two clusters want a host, only one gets it. Members of the
 * swarm need no mark, since the record in the swarm says whose they are.
 */
const NAME = 'skep-host';

const claimOf = ({ Labels }: LabelledVolume): Claim => ({
  owner: Labels?.[LABEL.owner] ?? '',
  cluster: Labels?.[LABEL.cluster] ?? '',
  pool: Labels?.[LABEL.pool] ?? '',
  zone: Labels?.[LABEL.zone] ?? '',
  hash: Labels?.[LABEL.hash] ?? '',
  since: Number(Labels?.[LABEL.since] ?? 0),
});

/** Null: no cluster claims the host. */
export async function readClaim(engine: Engine, signal: AbortSignal): Promise<Claim | null> {
  try {
    const volume = await engine.call<LabelledVolume>({ method: 'GET', path: `/volumes/${NAME}` }, signal);
    return saysSomething(volume) ? claimOf(volume) : null;
  } catch (error) {
    if (isStatus(error, 404)) return null;
    throw error;
  }
}

/** Returns the claim that holds afterwards, which may be that of another cluster. */
export async function claim(
  engine: Engine,
  { owner, cluster, clock }: { readonly owner: string; readonly cluster: ClusterName; readonly clock: Clock },
  { pool, zone, hash }: MachineRequest,
  signal: AbortSignal,
): Promise<Claim> {
  const Labels = {
    [LABEL.owner]: owner,
    [LABEL.cluster]: cluster,
    [LABEL.pool]: pool,
    [LABEL.zone]: zone,
    [LABEL.hash]: hash,
    [LABEL.since]: String(clock.now()),
    // It holds no data that an operator needs, so it does not hold the machine back.
    [LABEL.data]: 'discard',
  };
  const make = (): Promise<LabelledVolume> =>
    engine.call({ method: 'POST', path: '/volumes/create', body: { Name: NAME, Labels } }, signal);
  const made = await make();
  if (saysSomething(made)) return claimOf(made);
  // An engine that was killed while a cluster claimed the host has the volume without its labels.
  await unclaim(engine, signal);
  return claimOf(await make());
}

export const unclaim = (engine: Engine, signal: AbortSignal): Promise<void> => removeVolume(engine, NAME, signal);

/** The claims of hosts for the code that all machines have in common. */
export const createClaims = (connections: Connections, owner: string, clock: Clock): Omit<Inventory, 'declare'> => ({
  async claims(cluster, { hosts, ...swarm }, signal) {
    const unclear = hosts.filter((host) => needsClaim(host, swarm));
    const read = unclear.map(async ({ id }) => {
      const found = await answer(id, signal, () => readClaim(connections.to(cluster, id), signal));
      return [id, found.ok ? found.value : null] as const;
    });
    return new Map(await Promise.all(read));
  },
  async claim(cluster, request, signal) {
    await claim(connections.to(cluster, request.id), { owner, cluster, clock }, request, signal);
  },
});
