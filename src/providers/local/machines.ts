import type { Clock } from '../../base/clock.ts';
import { mapLimit } from '../../base/concurrency.ts';
import type { Failpoint } from '../../base/failpoint.ts';
import { fail, ok, type Result } from '../../base/result.ts';
import { createReservations, nextAddress, type Reservations } from '../../docker/addresses.ts';
import { createContainer, putFiles, removeContainer, startContainer } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import { isAddressTaken, isStatus, oneLine, tryEngineCall } from '../../docker/problems.ts';
import { SKEP } from '../../model/commands.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import { type AsyncResult, type Problem, refused } from '../../model/problem.ts';
import type { MachineRequest } from '../../model/step.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { Infrastructure } from '../infrastructure.ts';
import type { ClusterRef } from '../refs.ts';
import type { MachineImages } from './images.ts';
import { machineOptions } from './machine-options.ts';
import { belongsToCluster, type Labels, labelsOf, networkName } from './names.ts';
import { type ContainerRow, listContainers, listVolumes, type NetworkRow, nameOf } from './resources.ts';

/**
 * Maximum machines created at once. Docker creates them in parallel, and four saturate two cores, so more would only
 * queue in Docker.
 */
const MAX_CONCURRENT_CREATES = 16;
/** Removing a disk takes 0.1 s, or several seconds when forty are removed at once. */
const DISK_REMOVAL_TIMEOUT_MS = 60_000;

/**
 * How many times skep polls for a container whose name is already reserved. Creation took under 0.5 s when two callers
 * requested the same container.
 */
const INSPECT_ATTEMPTS = 20;
const INSPECT_RETRY_MS = 100;

export interface LocalMachinesOptions {
  readonly host: Engine;
  readonly owner: string;
  readonly clock: Clock;
  readonly images: MachineImages;
  readonly failpoint: Failpoint;
  /** Called before a machine is removed. */
  readonly forget: (machine: MachineId) => void;
}

type Machines = Pick<Infrastructure, 'resize' | 'startMachine' | 'removeMachine'>;
export function createMachines({ host, owner, clock, images, failpoint, forget }: LocalMachinesOptions): Machines {
  const reservations = new Map<ClusterName, Reservations>();

  async function allocateAddresses(ref: ClusterRef, requests: readonly MachineRequest[], signal: AbortSignal) {
    const clusterReservations = reservations.get(ref.cluster) ?? createReservations();
    reservations.set(ref.cluster, clusterReservations);
    const withReserved = clusterReservations.begin();
    const [network, rows] = await Promise.all([
      host.call<NetworkRow>({ method: 'GET', path: `/networks/${networkName(ref.cluster)}` }, signal),
      listContainers(host, { [LABEL.owner]: owner, [LABEL.cluster]: ref.cluster }, signal),
    ]);
    const names = new Set(rows.map(nameOf));
    const addressesOf = (containers: readonly ContainerRow[]) =>
      new Set(containers.flatMap((row) => row.Labels?.[LABEL.address] ?? []));
    const addresses = withReserved(addressesOf(rows));
    const idle = addressesOf(rows.filter((row) => row.State === 'exited'));
    const subnet = belongsToCluster(network.Labels, owner, ref.cluster) ? network.Labels?.[LABEL.subnet] : undefined;
    if (subnet === undefined) return null;
    return requests
      .filter((request) => !names.has(request.id))
      .map((request) => {
        const address = addressFor(request, subnet, addresses, idle);
        if (address !== null) {
          addresses.add(address);
          clusterReservations.reserve(address);
        }
        return { request, address, settle: () => address !== null && clusterReservations.settle(address) };
      });
  }

  async function createMachine(
    ref: ClusterRef,
    request: MachineRequest,
    address: string,
    signal: AbortSignal,
  ): AsyncResult {
    const path = `/containers/${request.id}`;
    const { local, engine } = ref.spec.spec;
    const facts = { owner, cluster: ref.cluster, request, address, createdAt: clock.now() };
    const body = await machineOptions(facts, local, engine.config).catch((error: Error) => error);
    if (body instanceof Error) return refused(body.message, 'spec.local.securityOpt');
    const created = await tryEngineCall(request.id, signal, () => createContainer(host, request.id, body, signal));
    if (!created.ok && created.problem.kind === 'gone') return diagnoseNotFound(ref, signal);
    if (!created.ok && created.problem.kind === 'conflict') return awaitCreation(ref.cluster, request.id, signal);
    if (!created.ok) return created;
    failpoint('grow-pool:during');
    let addressTaken = false;
    const started = await tryEngineCall(
      request.id,
      signal,
      () => start(request.id, (body.Labels as Labels)[LABEL.config], signal),
      (error) => {
        addressTaken = isAddressTaken(error);
        return addressTaken ? { kind: 'conflict', what: `address ${address}` } : startProblemOf(error);
      },
    );
    if (addressTaken)
      await tryEngineCall(request.id, signal, () => host.call({ method: 'DELETE', path, query: { v: true } }, signal));
    return started;
  }

  /**
   * Writes daemon.json (`config`) before each start, because skep may have crashed between creating and starting the
   * machine.
   */
  async function start(machine: MachineId, config: string | undefined, signal: AbortSignal): Promise<void> {
    if (config !== undefined) await putFiles(host, machine, { '/etc/docker/daemon.json': config }, signal);
    await startContainer(host, machine, signal);
  }

  /** Diagnoses a 404 on create: either the image or the network is missing. */
  async function diagnoseNotFound(ref: ClusterRef, signal: AbortSignal): AsyncResult {
    const image = await images.ensure(ref, signal);
    return image.ok ? fail({ kind: 'gone', what: `network ${networkName(ref.cluster)}` }) : image;
  }

  async function labelsOfContainer(machine: MachineId, signal: AbortSignal): Promise<Result<Labels, Problem>> {
    const path = `/containers/${machine}/json`;
    const inspection = await tryEngineCall(machine, signal, () =>
      host.call<{ Config: { Labels: Labels | null } }>({ method: 'GET', path }, signal),
    );
    return inspection.ok ? ok(inspection.value.Config.Labels ?? {}) : inspection;
  }

  /** Waits for a container that is being created. Docker reserves the name before the container can be inspected. */
  async function awaitCreation(cluster: ClusterName, machine: MachineId, signal: AbortSignal): AsyncResult {
    for (let attempt = 1; ; attempt += 1) {
      const labels = await readOwnedLabels(cluster, machine, signal);
      if (labels.ok) return ok(undefined);
      if (labels.problem.kind !== 'gone') return labels;
      if (attempt === INSPECT_ATTEMPTS) return fail({ kind: 'conflict', what: machine });
      await clock.sleep(INSPECT_RETRY_MS, signal);
    }
  }

  /**
   * Reads the labels of the container with the machine's name. Fails if the container does not belong to this cluster.
   */
  async function readOwnedLabels(cluster: ClusterName, machine: MachineId, signal: AbortSignal) {
    const labels = await labelsOfContainer(machine, signal);
    if (!labels.ok || belongsToCluster(labels.value, owner, cluster, 'machine')) return labels;
    return refused(`the name ${machine} is used by a container that does not belong to this cluster`);
  }

  /** Removes the disk of a machine that an operator removed manually. */
  async function removeOrphanedDisk(cluster: ClusterName, machine: MachineId, signal: AbortSignal): AsyncResult {
    const labels = labelsOf(owner, cluster, 'disk', { [LABEL.machine]: machine });
    const removed = await tryEngineCall(`the disk of ${machine}`, signal, async () => {
      for (const { Name } of await listVolumes(host, labels, signal, true))
        await host.call<void>({ method: 'DELETE', path: `/volumes/${Name}`, limitMs: DISK_REMOVAL_TIMEOUT_MS }, signal);
    });
    return !removed.ok && removed.problem.kind === 'gone' ? ok(undefined) : removed;
  }

  return {
    async resize(ref, { machines }, signal) {
      const allocations = await tryEngineCall(networkName(ref.cluster), signal, () =>
        allocateAddresses(ref, machines, signal),
      );
      if (!allocations.ok) return allocations;
      if (allocations.value === null)
        return refused(
          `the name ${networkName(ref.cluster)} is used by a network that does not belong to this cluster`,
        );
      const results = await mapLimit(
        allocations.value,
        MAX_CONCURRENT_CREATES,
        async ({ request, address, settle }): AsyncResult => {
          if (address === null)
            return fail({ kind: 'no-capacity', what: `no free address in ${networkName(ref.cluster)}` });
          return createMachine(ref, request, address, signal).finally(settle);
        },
      );
      return results.find((result) => !result.ok) ?? ok(undefined);
    },

    async startMachine(ref, machine, signal) {
      const labels = await readOwnedLabels(ref.cluster, machine, signal);
      if (!labels.ok) return labels;
      failpoint('start-machine:during');
      return tryEngineCall(machine, signal, () => start(machine, labels.value[LABEL.config], signal), startProblemOf);
    },

    async removeMachine(ref, machine, signal) {
      const labels = await readOwnedLabels(ref.cluster, machine, signal);
      if (!labels.ok) return labels.problem.kind === 'gone' ? removeOrphanedDisk(ref.cluster, machine, signal) : labels;
      forget(machine);
      const removed = await tryEngineCall(machine, signal, () => removeContainer(host, machine, signal));
      failpoint('remove-machine:during');
      return removed;
    },
  };
}

/**
 * Returns null if no address is free, or another machine has the required address.
 * @param idle addresses in `taken` whose machines are stopped, and which another machine may reuse
 */
function addressFor(
  { address }: MachineRequest,
  subnet: string,
  taken: ReadonlySet<string>,
  idle: ReadonlySet<string>,
): string | null {
  if (address === undefined) return nextAddress(subnet, taken);
  return taken.has(address) && !idle.has(address) ? null : address;
}

/** A 400, 403 or 500 on start carries the runtime's message, e.g. about a capability that the host denies. */
function startProblemOf(error: unknown): Problem | null {
  if (!isStatus(error, 400, 403, 500)) return null;
  const detail = `${oneLine((error as Error).message)} (to check the node requirements on this host, run: ${SKEP.doctor('FILE')})`;
  return { kind: 'refused', field: 'spec.local', detail };
}
