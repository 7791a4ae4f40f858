import { badInput, type CliError } from '../../base/exit.ts';
import type { Paths } from '../../model/paths.ts';
import { suggestService } from '../../model/service/suggest-service.ts';
import type { StatusFile } from '../../model/status/status.ts';
import { openServices, type ServiceAccess } from '../../operations/services/access.ts';
import { readServiceDetails, type ServiceDetails, serviceNamesOf } from '../../operations/services/details.ts';
import type { CliContext } from '../context.ts';
import { openProvider } from '../swarm/open-cluster.ts';

/** Connects to a real or simulated cluster, reads one service's details, and closes the connections after `use`. */
export async function withService(
  { cluster, service, paths }: { readonly cluster: string; readonly service: string; readonly paths: Paths },
  context: CliContext,
  use: (details: ServiceDetails, access: ServiceAccess) => Promise<number>,
): Promise<number> {
  const { provider, file } = await openProvider(cluster, paths, context, { allowSimulated: true });
  const services = openServices(provider, context.clock);
  try {
    const access = { services, file, clock: context.clock };
    const details = await readServiceDetails(access, service, context.signal);
    if (details === null) throw unknownService(service, file);
    return await use(details, access);
  } finally {
    services.close();
    await provider.close();
  }
}

function unknownService(service: string, { metadata, status }: StatusFile): CliError {
  const known = serviceNamesOf(status).filter((name) => name !== service);
  return badInput(`${metadata.name} has no service ${service}: ${suggestService(service, known)}`);
}
