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

export function stackExposureOf(stack: string, file: StackFile): StackExposure {
  const used = Object.values(file.services).flatMap(({ networks = { default: null } }) => Object.keys(networks));
  return {
    ports: publishedPortsOf(file).map((port) => ({ ...port, service: `${stack}_${port.service}` })),
    unencryptedNetworks: [...new Set(used)].flatMap((key) => {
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
