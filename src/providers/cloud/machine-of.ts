import { isPublic } from '../../model/hosts/public-address.ts';
import { engineVersionMismatch } from '../../model/hosts/stale-engine.ts';
import type { Machine } from '../../model/observed.ts';
import type { LocalDataItem } from '../../model/swarm/local-data-item.ts';
import type { ClusterRef } from '../refs.ts';
import type { TrackedMachine } from './track-machines.ts';
import type { MachineOperation } from './tracker.ts';

/** How long an unreachable new machine is reported as booting. Clouds take up to two minutes. */
const MAX_BOOT_MS = 180_000;

/** What skep knows about a machine besides its claim, the listing and its own response. */
export interface MachineContext {
  /** Why the listing cannot be trusted. Null if it can. */
  readonly doubt: string | null;
  /** The operation in progress, if any. */
  readonly operation: MachineOperation | null;
  /** The machine was just created, so the listing may lack it. */
  readonly isNew: boolean;
  /** The machine was created, has been unlisted for a while, and never was a node. */
  readonly isUnlisted: boolean;
  /** The cloud reports the machine as stopped or deleted, and it is unreachable. */
  readonly isDead: boolean;
  /** The local data that its engine last reported. Null if there was no report since this process started. */
  readonly lastLocalData: readonly LocalDataItem[] | null;
  /** Why the last request failed. Null if it did not. */
  readonly lastError: string | null;
  /** Whether the cloud refused the last request. */
  readonly isRefused: boolean;
  /** ms since the epoch. */
  readonly now: number;
}

/**
 * Merges the cloud's view of a machine with the machine's own response. Pure.
 * @param observed undefined if skep could not query the machine
 */
export function machineOf(
  { spec }: ClusterRef,
  { claim, listed, isAmbiguous }: TrackedMachine,
  observed: Machine | undefined,
  { doubt, operation, isNew, isUnlisted, isDead, lastLocalData, lastError, isRefused, now }: MachineContext,
): Machine {
  const { name: id, pool, hash, at } = claim;
  const engine = observed?.engine ?? null;
  const desiredVersion = spec.spec.engine.version;
  const engineProblem = observed ? engineProblemOf(observed, desiredVersion) : null;
  const facts = {
    id,
    pool,
    hash,
    createdAt: at,
    zone: listed?.zone ?? claim.zone,
    address: listed?.private ?? listed?.address ?? observed?.address ?? null,
    neverStarted: false,
    engine: null,
    detail: null,
    localData: isDead ? lastLocalData : null,
    ...(isDead && { isDead }),
    ...(claim.isFound && { isFound: true as const }),
    ...(listed?.ends && { leaving: { cause: 'spot', at: Date.parse(listed.ends) } as const }),
  };
  if (isAmbiguous) return { ...facts, state: 'unknown', detail: AMBIGUOUS_DETAIL };
  const isExposed = facts.address !== null && isPublic(facts.address) && spec.spec.cloud?.publicSwarm === false;
  const isNode = engine !== null && engine.nodeId !== null;
  if (isExposed && !isNode && (engine !== null || engineProblem !== null))
    return { ...facts, state: 'unknown', detail: PUBLIC_ADDRESS_DETAIL };
  if (!isNode && operation === 'install')
    return { ...facts, state: 'booting', detail: `Docker ${desiredVersion} is being installed` };
  // A machine that responds exists, whatever the cloud reports.
  if (observed && engine !== null && engineProblem === null) {
    const { state, detail, localData = null, isForgotten } = observed;
    return { ...facts, state, engine, detail, localData, ...(isForgotten && { isForgotten }) };
  }
  if (doubt !== null) return { ...facts, state: 'unknown', detail: doubt };
  if (listed?.state === 'stopped') return { ...facts, state: 'stopped', detail: 'the machine is powered off' };
  if (listed?.state === 'failed')
    return { ...facts, state: 'stopped', detail: 'the cloud reports the machine as failed' };
  if (engineProblem !== null && desiredVersion === null)
    return { ...facts, state: 'unknown', detail: NO_DOCKER_DETAIL };
  if (engineProblem !== null)
    return { ...facts, state: 'stopped', neverStarted: true, detail: lastError ?? engineProblem };
  if (observed?.state === 'stopped') return { ...facts, state: 'stopped', detail: observed.detail };
  if (listed && now - at < MAX_BOOT_MS) return { ...facts, state: 'booting', detail: 'the machine is booting' };
  if (listed) return { ...facts, ...unreachableStateOf(observed) };
  if (operation !== null || isNew) return { ...facts, state: 'booting', detail: 'the machine is being created' };
  if (isUnlisted) return { ...facts, state: 'stopped', neverStarted: true, detail: UNLISTED_DETAIL };
  if (claim.id !== undefined) return { ...facts, state: 'unknown', detail: 'the cloud no longer lists the machine' };
  const detail = lastError ?? 'the cloud did not create the machine';
  return { ...facts, state: 'stopped', neverStarted: true, detail, ...(isRefused && { isRefused }) };
}

const AMBIGUOUS_DETAIL =
  'the cloud has two machines with this name, and neither has identified itself as the node yet: if this persists, check which one is the node, and delete the other at the cloud provider';
const PUBLIC_ADDRESS_DETAIL =
  'the machine has no private address, so swarm traffic would cross the internet: set spec.cloud.publicSwarm: true if a firewall protects it';
const NO_DOCKER_DETAIL =
  'Docker is not installed in the machine image: set spec.engine.version to have skep install it';
const UNLISTED_DETAIL = 'the cloud created the machine but does not list it';

/** Why a new machine cannot join: it has no engine, or not the declared version. Null if it can. */
function engineProblemOf({ engine, neverStarted }: Machine, desiredVersion: string | null): string | null {
  if (neverStarted) return 'Docker is not installed yet';
  return engine === null || engine.nodeId !== null || engine.swarm !== 'inactive'
    ? null
    : engineVersionMismatch(engine, desiredVersion);
}

/** The state of a machine that is listed but unreachable. */
function unreachableStateOf(observed: Machine | undefined): Pick<Machine, 'state' | 'detail' | 'silence'> {
  const { state = 'running', detail = 'no status is available yet', silence } = observed ?? {};
  // skep assigned the host key, so an operator cannot approve a different one.
  if (silence?.kind === 'host-key-changed') return { state, detail: null, silence: { kind: 'another-machine' } };
  return { state, detail, ...(silence && { silence }) };
}
