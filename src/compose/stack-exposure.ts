import { type ExposedPort, isDatabasePort, type StackExposure } from '../model/exposure/port-reach.ts';
import type { StackFile } from './stack-file.ts';

/** What a stack's files reveal about its exposure. Pure. */

export const publishedPortsOf = ({ services }: StackFile): readonly ExposedPort[] =>
  Object.entries(services).flatMap(([service, { ports = [], image }]) =>
    ports.map(({ published: port = 0, target = 0, protocol = 'tcp', mode }) => ({
      service,
      port,
      protocol,
      isHostMode: mode === 'host',
      isDatabase: isDatabasePort(target, image),
    })),
  );

const usedNetworksOf = ({ services }: StackFile): readonly string[] => [
  ...new Set(Object.values(services).flatMap(({ networks = { default: null } }) => Object.keys(networks))),
];

/** Whether the files encrypt every network that the services use. */
export const isEncrypted = (file: StackFile): boolean =>
  usedNetworksOf(file).every((key) => Object.hasOwn(file.networks?.[key]?.driver_opts ?? {}, 'encrypted'));

export function stackExposureOf(stack: string, file: StackFile): StackExposure {
  return {
    ports: publishedPortsOf(file).map((port) => ({ ...port, service: `${stack}_${port.service}` })),
    unencryptedNetworks: usedNetworksOf(file).flatMap((key) => {
      const {
        name = `${stack}_${key}`,
        external,
        driver = 'overlay',
        driver_opts: options,
      } = file.networks?.[key] ?? {};
      return external || driver !== 'overlay' || Object.hasOwn(options ?? {}, 'encrypted') ? [] : name;
    }),
  };
}
