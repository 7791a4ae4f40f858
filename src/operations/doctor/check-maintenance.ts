import { formatList } from '../../model/network/detect-faults.ts';
import { DEFAULT_DOCKER_SERIES, seriesOf, unmaintainedSeries } from '../../model/swarm/engine-releases.ts';

export const UPGRADE_UNMAINTAINED_ENGINE = `unless your distribution still provides security fixes for it, upgrade to Docker ${DEFAULT_DOCKER_SERIES}: see docs/guides/hosts.md#upgrade-docker`;

/** One message for each series of Docker on these servers that is no longer maintained. */
export const describeUnmaintainedEngines = (
  engines: readonly { readonly hostname: string; readonly version: string }[],
): readonly string[] =>
  unmaintainedSeries(engines.map(({ version }) => version)).map((series) => {
    const names = engines.flatMap(({ hostname, version }) => (seriesOf(version) === series ? hostname : []));
    return `Docker ${series} on ${formatList(names)} is no longer maintained by the Docker project`;
  });
