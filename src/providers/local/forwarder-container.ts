import { createContainer, putFiles, removeContainer, startContainer } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import { createFrameSplitter } from '../../docker/exec-stream.ts';
import { oneLine, tryEngineCall } from '../../docker/problems.ts';
import type { Problem } from '../../model/problem.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { ClusterRef } from '../refs.ts';
import { FORWARDER_SCRIPT, forwarderLabel, parsePublishedPorts, parseTargets } from './forwarder-rules.ts';
import { type Labels, networkName } from './names.ts';
import type { ContainerRow } from './resources.ts';

/** A container that forwards connections from host ports to nodes. */
interface ForwarderOptions {
  readonly name: string;
  readonly labels: Labels;
  /** As in `local.publish`. If empty, there must be no forwarder. */
  readonly publish: readonly string[];
  readonly address: string;
}

function containerOptions(
  { cluster, spec }: ClusterRef,
  { labels, publish, address }: ForwarderOptions,
): Readonly<Record<string, unknown>> {
  const ports = parsePublishedPorts(publish);
  const network = networkName(cluster);
  return {
    Image: spec.spec.local.image,
    Entrypoint: ['sh', '-c', FORWARDER_SCRIPT, 'forwarder'],
    Cmd: ports.map(({ port, nodePort }) => `${port}:${nodePort}`),
    Labels: { ...labels, [LABEL.forwards]: forwarderLabel(publish) },
    ExposedPorts: Object.fromEntries(ports.map(({ port }) => [`${port}/tcp`, {}])),
    HostConfig: {
      CapAdd: ['NET_ADMIN'],
      Sysctls: { 'net.ipv4.ip_forward': '1' },
      RestartPolicy: { Name: 'no' },
      LogConfig: { Type: 'json-file', Config: { 'max-size': '1m', 'max-file': '2' } },
      NetworkMode: network,
      PortBindings: Object.fromEntries(
        ports.map(({ ip, hostPort, port }) => [`${port}/tcp`, [{ HostIp: ip, HostPort: String(hostPort) }]]),
      ),
    },
    NetworkingConfig: { EndpointsConfig: { [network]: { IPAMConfig: { IPv4Address: address } } } },
  };
}

/**
 * Creates, updates or removes the container, and routes new connections to `targets`. Rejects with the engine's error.
 * @param found the existing container, if any
 */
export async function reconcileForwarder(
  host: Engine,
  ref: ClusterRef,
  request: ForwarderOptions,
  { found, targets }: { readonly found: ContainerRow | undefined; readonly targets: readonly string[] },
  signal: AbortSignal,
): Promise<void> {
  const { name, publish } = request;
  const isReusable = publish.length > 0 && found?.Labels?.[LABEL.forwards] === forwarderLabel(publish);
  if (found && !isReusable) await removeContainer(host, name, signal);
  if (publish.length === 0) return;
  if (!isReusable) await createContainer(host, name, containerOptions(ref, request), signal);
  await putFiles(host, name, { '/skep/targets': targets.join(' ') }, signal);
  if (!isReusable || found.State !== 'running') return startContainer(host, name, signal);
  await host.call({ method: 'POST', path: `/containers/${name}/kill`, query: { signal: 'HUP' } }, signal);
}

/** Reads a forwarder's current targets from its log. Null if it is not working. */
export async function targetsOf(
  host: Engine,
  row: ContainerRow,
  signal: AbortSignal,
): Promise<readonly string[] | null> {
  if (row.State !== 'running') return null;
  const query = { stdout: true, tail: 1 };
  const logs = await tryEngineCall(row.Id, signal, () =>
    host.call<Buffer | string>({ method: 'GET', path: `/containers/${row.Id}/logs`, query }, signal),
  );
  return logs.ok && Buffer.isBuffer(logs.value) ? parseTargets(demuxLog(logs.value)) : null;
}

function demuxLog(bytes: Buffer): string {
  let text = '';
  createFrameSplitter((_, payload) => {
    text += payload.toString('utf8');
  })(bytes);
  return text;
}

export const refused = (field: string | null, error: unknown): Problem => ({
  kind: 'refused',
  field,
  detail: oneLine((error as Error).message),
});

export const nameTaken = (name: string): Problem =>
  refused(null, new Error(`the name ${name} is already in use by a container outside this cluster`));
