import type { Clock } from '../../base/clock.ts';
import type { Engine } from '../../docker/engine.ts';
import { hasAnyLabel, type LabelledVolume, removeVolume } from '../../docker/label-volume.ts';
import { isStatus, tryEngineCall } from '../../docker/problems.ts';
import { needsClaim } from '../../model/hosts/host-ownership.ts';
import type { Claim } from '../../model/hosts/observed-host.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { MachineRequest } from '../../model/step.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { RemoteConnections } from '../remote/connections.ts';
import type { Inventory } from '../remote/inventory.ts';

/**
 * A claim reserves a host for a cluster until the host joins the swarm. It is stored in the labels of an empty volume
 * on the host's engine. Volume names are unique, so only one of two competing clusters gets the host. Swarm members
 * need no claim, because the record in the swarm identifies their owner.
 */
const CLAIM_VOLUME = 'skep-host';

const claimOf = ({ Labels }: LabelledVolume): Claim => ({
  owner: Labels?.[LABEL.owner] ?? '',
  cluster: Labels?.[LABEL.cluster] ?? '',
  pool: Labels?.[LABEL.pool] ?? '',
  zone: Labels?.[LABEL.zone] ?? '',
  hash: Labels?.[LABEL.hash] ?? '',
  since: Number(Labels?.[LABEL.since] ?? 0),
});

/** Returns null if the host is unclaimed. */
export async function readClaim(engine: Engine, signal: AbortSignal): Promise<Claim | null> {
  try {
    const volume = await engine.call<LabelledVolume>({ method: 'GET', path: `/volumes/${CLAIM_VOLUME}` }, signal);
    return hasAnyLabel(volume) ? claimOf(volume) : null;
  } catch (error) {
    if (isStatus(error, 404)) return null;
    throw error;
  }
}

/** Tries to claim the host. Returns the resulting claim, which may be another cluster's. */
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
    // The volume holds no user data, so it must not block removal of the machine.
    [LABEL.data]: 'discard',
  };
  const create = (): Promise<LabelledVolume> =>
    engine.call({ method: 'POST', path: '/volumes/create', body: { Name: CLAIM_VOLUME, Labels } }, signal);
  const volume = await create();
  if (hasAnyLabel(volume)) return claimOf(volume);
  // If the engine was killed during a claim, the volume exists without labels.
  await unclaim(engine, signal);
  return claimOf(await create());
}

export const unclaim = (engine: Engine, signal: AbortSignal): Promise<void> =>
  removeVolume(engine, CLAIM_VOLUME, signal);

/** Implements the claim methods of `Inventory` for the shared SSH provider code. */
export const createClaims = (
  connections: RemoteConnections,
  owner: string,
  clock: Clock,
): Omit<Inventory, 'declare'> => ({
  async claims(cluster, { hosts, ...swarm }, signal) {
    const undetermined = hosts.filter((host) => needsClaim(host, swarm));
    const lookups = undetermined.map(async ({ id }) => {
      const found = await tryEngineCall(id, signal, () => readClaim(connections.to(cluster, id), signal));
      return [id, found.ok ? found.value : null] as const;
    });
    return new Map(await Promise.all(lookups));
  },
  async claim(cluster, request, signal) {
    await claim(connections.to(cluster, request.id), { owner, cluster, clock }, request, signal);
  },
});
