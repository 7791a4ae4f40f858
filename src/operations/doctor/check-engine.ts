import { isNewerMinor } from '../../base/versions.ts';
import { describeDuration } from '../../model/cluster-spec/duration.ts';
import { ON_CONTROLLER_HOST, ON_SERVER } from '../../model/commands.ts';
import type { DoctorFinding } from '../../model/finding.ts';
import type { EngineFacts, EngineProbeResult } from '../../model/hosts/host-facts.ts';
import { plural } from '../../report/words.ts';
import { errorFinding, type LocalCluster, ok, warning } from './local-cluster.ts';

/** Clock skew that causes a warning, because timestamps in logs and statuses no longer line up. */
const CLOCK_WARNING_MS = 5_000;
/**
 * swarmkit backdates certificates by an hour (CertBackdate in ca/certificates.go), so a larger skew makes new
 * certificates invalid.
 */
const CLOCK_ERROR_MS = 3_600_000;

/** Checks that the engine is reachable and compatible with skep. */
export function checkEngine(probe: EngineProbeResult, clusters: readonly LocalCluster[]): readonly DoctorFinding[] {
  if (!probe.answers) return [unreachableFinding(probe)];
  const { facts } = probe;
  return [
    engineFinding(facts),
    checkApiVersion(facts),
    checkRootless(facts),
    ...checkCgroup(facts, clusters),
    checkClock(facts),
  ];
}

function engineFinding({ operatingSystem, version, location, swarm }: EngineFacts): DoctorFinding {
  const name = operatingSystem === '' ? '' : ` (${operatingSystem})`;
  const message = `Docker ${version} is running${name} at ${location}`;
  return swarm === null
    ? ok('engine', message)
    : warning(
        'engine',
        `${message}, and ${describeMembership(swarm)}: local clusters compete with the swarm's services for memory and disk`,
        'use an engine that is not part of a swarm',
      );
}

export const describeMembership = ({ nodes }: NonNullable<EngineFacts['swarm']>): string =>
  `is part of a swarm${nodes === null ? '' : ` of ${plural(nodes, 'node')}`}`;

const NO_ENGINE_HINT =
  'only local clusters need an engine; provider simulated, validate and plan --observed work without one';

function unreachableFinding({ why, isApiIncompatible }: Extract<EngineProbeResult, { answers: false }>): DoctorFinding {
  if (isApiIncompatible)
    return errorFinding(
      'api',
      `the Docker engine rejects every API version that skep supports (${why})`,
      'upgrade skep',
    );
  const remediation = /EACCES|permission denied/i.test(why)
    ? `grant this user access to the socket (${ON_SERVER.allowDocker('$USER')}, then log in again)`
    : 'start Docker, or set DOCKER_HOST to the unix:// socket of an engine';
  return errorFinding('engine', `no Docker engine is reachable (${why})`, `${remediation}; ${NO_ENGINE_HINT}`);
}

function checkApiVersion({ api: engineApi, clientApi: skepApi }: EngineFacts): DoctorFinding {
  const ranges = `the engine supports ${engineApi.lowest} to ${engineApi.highest}, skep ${skepApi.lowest} to ${skepApi.highest}`;
  if (isNewerMinor(skepApi.lowest, engineApi.highest))
    return errorFinding('api', `the engine is too old: ${ranges}`, 'use Docker 20.10 or later');
  if (isNewerMinor(engineApi.lowest, skepApi.highest))
    return errorFinding('api', `the engine is too new: ${ranges}`, 'upgrade skep');
  const negotiated = isNewerMinor(skepApi.highest, engineApi.highest) ? engineApi.highest : skepApi.highest;
  return ok('api', `skep uses API ${negotiated} (${ranges})`);
}

function checkRootless({ rootless: isRootless }: EngineFacts): DoctorFinding {
  if (!isRootless) return ok('rootless', 'the engine runs as root');
  return warning(
    'rootless',
    "the engine is rootless: nodes have only its user's permissions, and ports below 1024 cannot be published",
    'if nodes do not run, or overlay networks do not work: use an engine that runs as root',
  );
}

/** moby issue 40788: on cgroup v1, Docker rejects `privileged` with a private cgroup namespace. */
function checkCgroup(
  { cgroupVersion, cgroupDriver }: EngineFacts,
  clusters: readonly LocalCluster[],
): readonly DoctorFinding[] {
  if (cgroupVersion === null)
    return [
      warning(
        'cgroup',
        'cannot determine the cgroup version',
        `${ON_CONTROLLER_HOST.showCgroup()} prints cgroup2fs for version 2`,
      ),
    ];
  const host = `cgroup v${cgroupVersion}, driver ${cgroupDriver}`;
  return clusters.map(({ cluster, local }) =>
    cgroupVersion === 1 && local.privileged && local.cgroup === 'private'
      ? errorFinding(
          'cgroup',
          `${host}: privileged nodes cannot have a private cgroup namespace`,
          'set spec.local.cgroup to host',
          cluster,
        )
      : ok(
          'cgroup',
          `${host}; nodes have ${NAMESPACE[local.privileged && cgroupVersion === 2 ? 'private' : local.cgroup]}`,
          cluster,
        ),
  );
}

const NAMESPACE = { host: "the host's cgroup namespace", private: 'a private cgroup namespace' } as const;

function checkClock({ clockAheadMs, clockErrorMs }: EngineFacts): DoctorFinding {
  if (clockAheadMs === null)
    return warning(
      'clock',
      "cannot read the engine's clock",
      'compare the output of date on this host and in a container',
    );
  const skewMs = Math.max(0, Math.abs(clockAheadMs) - clockErrorMs);
  const direction = clockAheadMs > 0 ? 'ahead of' : 'behind';
  const message = `the engine's clock is ${describeDuration(Math.round(skewMs / 1_000) * 1_000)} ${direction} the local clock`;
  const remediation = 'synchronize both clocks with NTP (timedatectl; a VM may need a restart after sleep)';
  if (skewMs >= CLOCK_ERROR_MS)
    return errorFinding('clock', `${message}: swarm certificates will be rejected`, remediation);
  if (skewMs >= CLOCK_WARNING_MS) return warning('clock', message, remediation);
  return ok('clock', "the engine's clock matches the local clock");
}
