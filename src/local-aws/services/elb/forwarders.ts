import { readFileSync } from 'node:fs';
import { ignoreStatus, putFiles, removeContainer, runContainer } from '../../../docker/containers.ts';
import type { Engine } from '../../../docker/engine.ts';
import { isPortTaken } from '../../../docker/problems.ts';
import { sha256 } from '../../../model/hash.ts';
import { withHighestFreeAddress } from '../ec2/addresses.ts';
import type { BalancerConfig } from './balancer-config.ts';

/** Identifies a load balancer's container. */
export interface BalancerContainerRef {
  /** Container name. */
  readonly name: string;
  /** Docker network name. */
  readonly network: string;
}

/** Proxy containers, which keep forwarding connections after skep exits. */
export interface Forwarders {
  /** Starts a load balancer unless it is already running. A new one has no listeners yet. @returns its address */
  run(container: BalancerContainerRef, signal: AbortSignal): Promise<string>;
  configure(balancer: string, config: BalancerConfig, signal: AbortSignal): Promise<void>;
  /** The healthy targets, such as `10.0.0.3:80`. */
  healthy(balancer: string, signal: AbortSignal): Promise<readonly string[]>;
  /**
   * Publishes a load balancer port on 127.0.0.1.
   *
   * @param publisher the name of the publishing container. Each port needs its own, because a container's ports are
   *   immutable.
   * @returns the port on 127.0.0.1, or null if none is free
   */
  publish(publisher: string, port: number, to: BalancerContainerRef, signal: AbortSignal): Promise<number | null>;
  /** The containers that publish a load balancer's ports. */
  publishersOf(balancer: string, signal: AbortSignal): Promise<readonly string[]>;
  remove(name: string, signal: AbortSignal): Promise<void>;
}

interface ForwarderState {
  readonly State: { readonly Running: boolean };
  readonly HostConfig: { readonly PortBindings: Readonly<Record<string, readonly { HostPort: string }[]>> | null };
  readonly NetworkSettings: { readonly Networks: Readonly<Record<string, { IPAddress: string }>> };
}

const BALANCER_SCRIPT = readFileSync(new URL('../../../../manifests/instances/balancer.py', import.meta.url), 'utf8');
const CONFIG_PATH = '/skep/balancer.json';
/** Label on a publishing container. The value is the load balancer that it forwards to. */
const PUBLISHER_LABEL = 'skep.balancer-door';
/** More than one line is read, because the last lines may be error messages. */
const LOG_TAIL_LINES = 50;
/** Docker's default bridge network has no DNS for container names. */
const DEFAULT_BRIDGE = 'bridge';

/**
 * Host ports to try: the port itself, then conventional alternatives such as 8080 for 80, then dynamic ports that are
 * unlikely to be in use.
 */
export const candidateHostPorts = (port: number, publisher: string): readonly number[] => [
  ...[0, 8_000, 18_000, 28_000, 38_000].map((offset) => port + offset).filter((candidate) => candidate < 65_536),
  ...Array.from(
    { length: 10 },
    (_, i) => FIRST_DYNAMIC_PORT + (Number.parseInt(sha256(`${publisher} ${i}`).slice(0, 6), 16) % 16_384),
  ),
];
/** Start of the dynamic port range, which is not assigned to any service (RFC 6335). */
const FIRST_DYNAMIC_PORT = 49_152;

/** Rootless Docker may be unable to bind ports below 1024. */
const isPortUnavailable = (error: unknown): boolean => isPortTaken(error) || String(error).includes('privileged port');

/** @param imageWithPython resolves with the name of an available Docker image that has Python */
export function createForwarders(
  engine: Engine,
  imageWithPython: (signal: AbortSignal) => Promise<string>,
): Forwarders {
  const inspect = (name: string, signal: AbortSignal): Promise<ForwarderState | undefined> =>
    engine.call<ForwarderState>({ method: 'GET', path: `/containers/${name}/json` }, signal).catch(ignoreStatus(404));

  /** The container's address must survive a Docker restart, because stack outputs and instance user data contain it. */
  async function start(
    { name, network }: BalancerContainerRef,
    config: BalancerConfig,
    signal: AbortSignal,
    body = {},
    host = {},
  ): Promise<void> {
    const HostConfig = {
      NetworkMode: network,
      RestartPolicy: { Name: 'unless-stopped' },
      LogConfig: { Type: 'json-file', Config: { 'max-size': '1m', 'max-file': '2' } },
      ...host,
    };
    const Image = await imageWithPython(signal);
    const createRequest = {
      Image,
      Entrypoint: ['python3', '-c', BALANCER_SCRIPT],
      Cmd: [CONFIG_PATH, '0.0.0.0'],
      HostConfig,
      ...body,
    };
    const files = { [CONFIG_PATH]: JSON.stringify(config) };
    if (network === DEFAULT_BRIDGE) return runContainer(engine, name, createRequest, signal, files);
    const run = (overrides: object): Promise<void> =>
      runContainer(engine, name, { ...createRequest, ...overrides }, signal, files);
    return withHighestFreeAddress(engine, { name, network }, run, signal);
  }

  async function addressOf({ name, network }: BalancerContainerRef, signal: AbortSignal): Promise<string> {
    const state = await inspect(name, signal);
    return state?.NetworkSettings.Networks[network]?.IPAddress ?? '';
  }

  return {
    async run(container, signal) {
      const state = await inspect(container.name, signal);
      if (!state?.State.Running) await start(container, { listeners: {}, targets: {} }, signal);
      return addressOf(container, signal);
    },
    configure: (balancer, config, signal) =>
      putFiles(engine, balancer, { [CONFIG_PATH]: JSON.stringify(config) }, signal),
    async healthy(balancer, signal) {
      const query = { stdout: true, tail: LOG_TAIL_LINES };
      const call = { method: 'GET', path: `/containers/${balancer}/logs`, query } as const;
      // Docker's log frame headers appear between the lines.
      const lines = String(await engine.call(call, signal).catch(ignoreStatus(404))).match(/\[("[^\]]*)?\]/g);
      return JSON.parse(lines?.at(-1) ?? '[]');
    },
    async publish(publisher, port, to, signal) {
      const state = await inspect(publisher, signal);
      const publishedPort = state?.State.Running && state.HostConfig.PortBindings?.[`${port}/tcp`]?.[0]?.HostPort;
      if (publishedPort) return Number(publishedPort);
      const target = `${to.network === DEFAULT_BRIDGE ? await addressOf(to, signal) : to.name}:${port}`;
      const config: BalancerConfig = {
        listeners: { [port]: { isTls: false, asksAll: true, targets: [target] } },
        targets: { [target]: { isTls: false, check: null } },
      };
      const body = { Labels: { [PUBLISHER_LABEL]: to.name }, ExposedPorts: { [`${port}/tcp`]: {} } };
      for (const hostPort of candidateHostPorts(port, publisher)) {
        const PortBindings = { [`${port}/tcp`]: [{ HostIp: '127.0.0.1', HostPort: String(hostPort) }] };
        await removeContainer(engine, publisher, signal);
        try {
          await start({ name: publisher, network: to.network }, config, signal, body, { PortBindings });
          return hostPort;
        } catch (error) {
          if (!isPortUnavailable(error)) throw error;
        }
      }
      await removeContainer(engine, publisher, signal);
      return null;
    },
    async publishersOf(balancer, signal) {
      const query = { all: true, filters: { label: [`${PUBLISHER_LABEL}=${balancer}`] } };
      const call = { method: 'GET', path: '/containers/json', query } as const;
      const rows = await engine.call<readonly { Names: readonly string[] }[]>(call, signal);
      return rows.map(({ Names }) => Names[0]?.slice(1) ?? '');
    },
    remove: (name, signal) => removeContainer(engine, name, signal),
  };
}
