import { isIP } from 'node:net';
import type { ComposeFile, StackFile } from '../stack-file.ts';
import type { Refusal } from './refusal.ts';
import { scheduleRefusals } from './schedule-rules.ts';
import { serviceRefusals } from './service-rules.ts';

/**
 * Errors in a stack's files that the swarm would reject. Pure.
 * @param sizes the sizes of config and secret files by path, or null for a missing file. Excludes encrypted files.
 */
export function* stackRefusals(
  stack: string,
  file: StackFile,
  sizes: ReadonlyMap<string, number | null>,
): Generator<Refusal> {
  for (const [key, service] of Object.entries(file.services)) {
    yield* serviceRefusals(stack, key, service);
    yield* scheduleRefusals(key, service);
  }
  yield* portRefusals(file);
  yield* networkRefusals(file);
  yield* contentRefusals('config', file.configs, sizes);
  yield* contentRefusals('secret', file.secrets, sizes);
}

/** A routing mesh port belongs to one service. Several services may share a host-mode port. */
function* portRefusals({ services }: StackFile): Generator<Refusal> {
  const all = Object.entries(services).flatMap(([key, { ports = [] }]) =>
    ports.flatMap(({ published, protocol = 'tcp', mode }) =>
      published ? [{ key, port: `${published}/${protocol}`, published, isMesh: mode !== 'host' }] : [],
    ),
  );
  const first = new Map<string, (typeof all)[number]>();
  for (const one of all) {
    const other = first.get(one.port);
    if (other && other.key !== one.key && (other.isMesh || one.isMesh))
      yield {
        path: ['services', one.key, 'ports'],
        word: String(one.published),
        why: `service ${one.key} publishes port ${one.port}, which ${other.key} also publishes`,
      };
    if (!other || one.isMesh) first.set(one.port, one);
  }
}

/** Docker's built-in network drivers with local scope. */
const LOCAL_DRIVERS = ['bridge', 'host', 'ipvlan', 'macvlan', 'null'];

function* networkRefusals({ networks = {}, services }: StackFile): Generator<Refusal> {
  for (const [key, network] of Object.entries(networks)) {
    if (!network || network.external) continue;
    const isUsed = Object.values(services).some((service) => Object.hasOwn(service.networks ?? {}, key));
    if (isUsed && LOCAL_DRIVERS.includes(network.driver ?? ''))
      yield {
        path: ['networks', key, 'driver'],
        why: `network ${key} uses driver ${network.driver}, which is local to one node: Swarm services require overlay`,
      };
    for (const { subnet } of network.ipam?.config ?? []) {
      const [address = '', bits = ''] = (subnet ?? '').split('/');
      const most = { 4: 32, 6: 128 }[isIP(address)] ?? -1;
      if (subnet !== undefined && !(/^\d+$/.test(bits) && Number(bits) <= most))
        yield {
          path: ['networks', key, 'ipam'],
          word: subnet,
          why: `network ${key} has invalid subnet ${subnet}`,
        };
    }
    if (network.name !== undefined && !/^[a-z\d]([-_]*[a-z\d]+)*$/i.test(network.name))
      yield { path: ['networks', key, 'name'], why: `network ${key} has an invalid name: ${network.name}` };
  }
}

/** Exclusive size limits in bytes: swarmkit's `MaxConfigSize` and `MaxSecretSize`. */
const SIZE_LIMIT_BYTES = { config: 1000 * 1024, secret: 500 * 1024 } as const;

function* contentRefusals(
  kind: keyof typeof SIZE_LIMIT_BYTES,
  all: Readonly<Record<string, ComposeFile>> = {},
  sizes: ReadonlyMap<string, number | null>,
): Generator<Refusal> {
  for (const [key, { file = '', name }] of Object.entries(all)) {
    const path = [`${kind}s`, key];
    const size = sizes.get(file);
    if (size === null) yield { path: [...path, 'file'], why: `the file ${file} does not exist` };
    if (size === 0)
      yield { path: [...path, 'file'], why: `the file for ${kind} ${key} is empty, which Docker does not allow` };
    if (size && size >= SIZE_LIMIT_BYTES[kind])
      yield {
        path: [...path, 'file'],
        why: `the file for ${kind} ${key} is ${Math.ceil(size / 1024)} KiB, but Docker requires less than ${SIZE_LIMIT_BYTES[kind] / 1024} KiB`,
      };
    if (name !== undefined && !/^[a-z\d]([\w.-]{0,62}[a-z\d])?$/i.test(name))
      yield { path: [...path, 'name'], why: `${kind} ${key} has an invalid name: ${name}` };
  }
}
