import { isIP } from 'node:net';
import type { ComposeConfigOrSecret, StackFile } from '../stack-file.ts';
import { migrationErrors } from './migration-rules.ts';
import type { StackFileError } from './refusal.ts';
import { oneShotErrors, scheduleErrors } from './schedule-rules.ts';
import { serviceErrors } from './service-rules.ts';

/**
 * Errors in a stack's files that the swarm would reject. Pure.
 * @param sizes the sizes of config and secret files by path, or null for a missing file. Excludes encrypted files.
 */
export function* stackErrors(
  stack: string,
  file: StackFile,
  sizes: ReadonlyMap<string, number | null>,
): Generator<StackFileError> {
  for (const [key, service] of Object.entries(file.services)) {
    yield* serviceErrors(stack, key, service);
    yield* scheduleErrors(key, service);
    yield* oneShotErrors(key, service);
  }
  yield* migrationErrors(file);
  yield* portErrors(file);
  yield* networkErrors(file);
  yield* contentErrors('config', file.configs, sizes);
  yield* contentErrors('secret', file.secrets, sizes);
}

/** A routing mesh port belongs to one service. Several services may share a host-mode port. */
function* portErrors({ services }: StackFile): Generator<StackFileError> {
  const publications = Object.entries(services).flatMap(([key, { ports = [] }]) =>
    ports.flatMap(({ published, protocol = 'tcp', mode }) =>
      published ? [{ key, port: `${published}/${protocol}`, published, isMesh: mode !== 'host' }] : [],
    ),
  );
  const ownerByPort = new Map<string, (typeof publications)[number]>();
  for (const publication of publications) {
    const owner = ownerByPort.get(publication.port);
    if (owner && owner.key !== publication.key && (owner.isMesh || publication.isMesh))
      yield {
        path: ['services', publication.key, 'ports'],
        word: String(publication.published),
        message: `service ${publication.key} publishes port ${publication.port}, which ${owner.key} also publishes: choose another port for one of them`,
      };
    if (!owner || publication.isMesh) ownerByPort.set(publication.port, publication);
  }
}

/** Docker's built-in network drivers with local scope. */
const LOCAL_DRIVERS = ['bridge', 'host', 'ipvlan', 'macvlan', 'null'];

function* networkErrors({ networks = {}, services }: StackFile): Generator<StackFileError> {
  for (const [key, network] of Object.entries(networks)) {
    if (!network || network.external) continue;
    const isUsed = Object.values(services).some((service) => Object.hasOwn(service.networks ?? {}, key));
    if (isUsed && LOCAL_DRIVERS.includes(network.driver ?? ''))
      yield {
        path: ['networks', key, 'driver'],
        message: `network ${key} uses driver ${network.driver}, which is local to one node: Swarm services require overlay, so remove the driver`,
      };
    for (const { subnet } of network.ipam?.config ?? []) {
      const [address = '', bits = ''] = (subnet ?? '').split('/');
      const maxBits = { 4: 32, 6: 128 }[isIP(address)] ?? -1;
      if (subnet !== undefined && !(/^\d+$/.test(bits) && Number(bits) <= maxBits))
        yield {
          path: ['networks', key, 'ipam'],
          word: subnet,
          message: `network ${key} has invalid subnet ${subnet}: write it as ADDRESS/BITS, such as 10.5.0.0/24`,
        };
    }
    if (network.name !== undefined && !/^[a-z\d]([-_]*[a-z\d]+)*$/i.test(network.name))
      yield {
        path: ['networks', key, 'name'],
        message: `network ${key} has an invalid name: ${network.name} (use only letters, digits, - and _, with a letter or digit at each end)`,
      };
  }
}

/** Exclusive size limits in bytes: swarmkit's `MaxConfigSize` and `MaxSecretSize`. */
const SIZE_LIMIT_BYTES = { config: 1000 * 1024, secret: 500 * 1024 } as const;

function* contentErrors(
  kind: keyof typeof SIZE_LIMIT_BYTES,
  resources: Readonly<Record<string, ComposeConfigOrSecret>> = {},
  sizes: ReadonlyMap<string, number | null>,
): Generator<StackFileError> {
  for (const [key, { file = '', name }] of Object.entries(resources)) {
    const path = [`${kind}s`, key];
    const size = sizes.get(file);
    if (size === null)
      yield { path: [...path, 'file'], message: `the file ${file} does not exist: create it, or correct the path` };
    if (size === 0)
      yield {
        path: [...path, 'file'],
        message: `the file for ${kind} ${key} is empty, which Docker does not allow: give it content, or remove the ${kind}`,
      };
    if (size && size >= SIZE_LIMIT_BYTES[kind])
      yield {
        path: [...path, 'file'],
        message: `the file for ${kind} ${key} is ${Math.ceil(size / 1024)} KiB, but Docker requires less than ${SIZE_LIMIT_BYTES[kind] / 1024} KiB: put it on the nodes, and bind its absolute path`,
      };
    if (name !== undefined && !/^[a-z\d]([\w.-]{0,62}[a-z\d])?$/i.test(name))
      yield {
        path: [...path, 'name'],
        message: `${kind} ${key} has an invalid name: ${name} (use at most 64 letters, digits, ., - and _, with a letter or digit at each end)`,
      };
  }
}
