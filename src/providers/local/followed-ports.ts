import { mapLimit } from '../../base/concurrency.ts';
import { ok, type Result } from '../../base/result.ts';
import { highestAddress } from '../../docker/addresses.ts';
import type { Engine } from '../../docker/engine.ts';
import { isPortTaken, isStatus, oneLine, PORT_TAKEN, tryEngineCall } from '../../docker/problems.ts';
import { ON_CONTROLLER_HOST } from '../../model/commands.ts';
import type { PortsView } from '../../model/observed.ts';
import type { Problem } from '../../model/problem.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { ClusterRef } from '../refs.ts';
import { nameTaken, reconcileForwarder, refused, targetsOf } from './forwarder-container.ts';
import { forwarderLabel } from './forwarder-rules.ts';
import { forwarderName, labelsOf } from './names.ts';
import { type ContainerRow, listContainers, nameOf } from './resources.ts';

/** Maximum forwarders created at once, while their target tasks are also starting. */
const MAX_CONCURRENT_CREATES = 4;
/** A forwarder logs its targets within a second. If it has not after this time, it counts as broken. */
const FORWARDER_START_TIMEOUT_MS = 10_000;

const HOST = '127.0.0.1';
/** As in `local.publish`. */
const publishOf = (port: string): readonly string[] => [`${HOST}:${port}:${port}`];
/** The port of a forwarder, without its protocol. */
const portOf = ({ Labels }: ContainerRow): string => Labels?.[LABEL.port] ?? '';

export interface FollowedPorts {
  /** @param rows the containers of kind `port` */
  view(rows: readonly ContainerRow[], signal: AbortSignal): Promise<PortsView>;
  /** Creates, updates and removes forwarders so that exactly `ports` are forwarded to `forwardTo`. */
  follow(
    ref: ClusterRef,
    subnet: string,
    request: { readonly ports: readonly string[]; readonly forwardTo: readonly string[] },
    signal: AbortSignal,
  ): Promise<Result<void, Problem>>;
}

/**
 * Host ports that mirror the published ports of services. Each has its own forwarder, because a container's ports are
 * immutable. Connections to one port thus survive changes to the others, and a port that is in use does not block the
 * rest.
 */
export function createFollowedPorts(host: Engine, owner: string, now: () => number): FollowedPorts {
  /**
   * Returns a forwarder's targets, or a string with the reason why it has none. Null if it must be recreated or
   * started.
   */
  async function readForwarder(row: ContainerRow, signal: AbortSignal): Promise<readonly string[] | string | null> {
    if (row.Labels?.[LABEL.forwards] !== forwarderLabel(publishOf(portOf(row)))) return null;
    if (row.State === 'created') {
      const path = `/containers/${row.Id}/json`;
      const { State } = await host.call<{ State: { Error?: string } }>({ method: 'GET', path }, signal);
      if (!State.Error) return null;
      return PORT_TAKEN.test(State.Error) ? 'another process on this host uses that port' : oneLine(State.Error);
    }
    const targets = await targetsOf(host, row, signal);
    const isBroken =
      targets === null && row.State === 'running' && now() - row.Created * 1_000 > FORWARDER_START_TIMEOUT_MS;
    return isBroken ? `the port forwarder is not working: see ${ON_CONTROLLER_HOST.showLog(nameOf(row))}` : targets;
  }

  async function view(rows: readonly ContainerRow[], signal: AbortSignal): Promise<PortsView> {
    const forwarders = await Promise.all(rows.map(async (row) => ({ row, does: await readForwarder(row, signal) })));
    const open = forwarders.flatMap(({ row, does }) =>
      does === null || typeof does === 'string' ? [] : [{ port: `${portOf(row)}/tcp`, to: [...does].sort() }],
    );
    const forwardTo = open[0]?.to ?? [];
    return {
      at: HOST,
      open: open.map(({ port }) => port).sort(),
      forwardTo: open.every(({ to }) => to.join() === forwardTo.join()) ? forwardTo : null,
      closed: forwarders.flatMap(({ row, does }) =>
        typeof does === 'string' ? [{ port: `${portOf(row)}/tcp`, why: does, triedAt: row.Created * 1_000 }] : [],
      ),
    };
  }

  async function follow(
    ...[ref, subnet, request, signal]: Parameters<FollowedPorts['follow']>
  ): Promise<Result<void, Problem>> {
    const { cluster } = ref;
    const containers = await listContainers(host, { [LABEL.owner]: owner, [LABEL.cluster]: cluster }, signal);
    const rows = containers.filter(({ Labels }) => Labels?.[LABEL.kind] === 'port');
    const taken = new Set(containers.flatMap(({ Labels }) => Labels?.[LABEL.address] ?? []));
    const { closed } = await view(rows, signal);
    const shouldRetain = (row: ContainerRow): boolean =>
      request.ports.includes(`${portOf(row)}/tcp`) && !closed.some(({ port }) => port === `${portOf(row)}/tcp`);
    for (const { Id } of rows.filter((row) => !shouldRetain(row))) {
      await host.call({ method: 'DELETE', path: `/containers/${Id}`, query: { force: true, v: true } }, signal);
    }
    const results = await mapLimit(request.ports, MAX_CONCURRENT_CREATES, async (portSpec) => {
      const port = portSpec.replace('/tcp', '');
      const existing = rows.find((row) => portOf(row) === port && shouldRetain(row));
      const address = existing?.Labels?.[LABEL.address] ?? highestAddress(subnet, taken);
      taken.add(address);
      const labels = labelsOf(owner, cluster, 'port', { [LABEL.port]: port, [LABEL.address]: address });
      const name = `${forwarderName(cluster)}.${port}`;
      const run = async (): Promise<void> => {
        const forwarder = { name, labels, publish: publishOf(port), address };
        await reconcileForwarder(host, ref, forwarder, { found: existing, targets: request.forwardTo }, signal).catch(
          (error: unknown) => {
            // Docker stores the error on the container, where the next observation finds it.
            if (!isPortTaken(error)) throw error;
          },
        );
      };
      return tryEngineCall(name, signal, run, (error) => {
        if (isStatus(error, 400, 500)) return refused('spec.local', error);
        return isStatus(error, 409) ? nameTaken(name) : null;
      });
    });
    return results.find((result) => !result.ok) ?? ok(undefined);
  }

  return {
    view,
    async follow(ref, subnet, request, signal) {
      const result = await tryEngineCall('the ports of services', signal, () => follow(ref, subnet, request, signal));
      return result.ok ? result.value : result;
    },
  };
}
