import { describeDuration } from '../../model/cluster-spec/duration.ts';
import { ON_CONTROLLER_HOST, ON_SERVER } from '../../model/commands.ts';
import type { Finding } from '../../model/finding.ts';
import type { EngineAnswer, EngineFacts } from '../../model/hosts/host-facts.ts';
import { plural } from '../../report/words.ts';
import { type LocalCluster, ok, trouble, warning } from './local-cluster.ts';

/** Clock skew that causes a warning, because timestamps in logs and statuses no longer line up. */
const CLOCK_WARNING_MS = 5_000;
/**
 * swarmkit backdates certificates by an hour (CertBackdate in ca/certificates.go), so a larger skew makes new
 * certificates invalid.
 */
const CLOCK_ERROR_MS = 3_600_000;

/** Checks that the engine is reachable and compatible with skep. */
export function checkEngine(answer: EngineAnswer, wanted: readonly LocalCluster[]): readonly Finding[] {
  if (!answer.answers) return [unreachableFinding(answer)];
  const { facts } = answer;
  return [
    engineFinding(facts),
    checkApiVersion(facts),
    checkRootless(facts),
    ...checkCgroup(facts, wanted),
    checkClock(facts),
  ];
}

function engineFinding({ operatingSystem, version, place, swarm }: EngineFacts): Finding {
  const name = operatingSystem === '' ? '' : ` (${operatingSystem})`;
  const saw = `Docker ${version} is running${name} at ${place}`;
  return swarm === null
    ? ok('engine', saw)
    : warning(
        'engine',
        `${saw}, and ${describeMembership(swarm)}: local clusters compete with the swarm's services for memory and disk`,
        'use an engine that is not part of a swarm',
      );
}

export const describeMembership = ({ nodes }: NonNullable<EngineFacts['swarm']>): string =>
  `is part of a swarm${nodes === null ? '' : ` of ${plural(nodes, 'node')}`}`;

const NO_ENGINE_HINT =
  'only local clusters need an engine; provider simulated, validate and plan --observed work without one';

function unreachableFinding({ why, refusesOurVersion }: Extract<EngineAnswer, { answers: false }>): Finding {
  if (refusesOurVersion)
    return trouble('api', `the Docker engine rejects every API version that skep supports (${why})`, 'upgrade skep');
  const cure = /EACCES|permission denied/i.test(why)
    ? `grant this user access to the socket (${ON_SERVER.allowDocker('$USER')}, then log in again)`
    : 'start Docker, or set DOCKER_HOST to the unix:// socket of an engine';
  return trouble('engine', `no Docker engine is reachable (${why})`, `${cure}; ${NO_ENGINE_HINT}`);
}

/** All API versions are 1.x. */
const minor = (version: string): number => Number(version.split('.')[1] ?? 0);

function checkApiVersion({ api: theirs, ourApi: ours }: EngineFacts): Finding {
  const ranges = `the engine supports ${theirs.lowest} to ${theirs.highest}, skep ${ours.lowest} to ${ours.highest}`;
  if (minor(theirs.highest) < minor(ours.lowest))
    return trouble('api', `the engine is too old: ${ranges}`, 'use Docker 20.10 or later');
  if (minor(theirs.lowest) > minor(ours.highest))
    return trouble('api', `the engine is too new: ${ranges}`, 'upgrade skep');
  const spoken = minor(theirs.highest) < minor(ours.highest) ? theirs.highest : ours.highest;
  return ok('api', `skep uses API ${spoken} (${ranges})`);
}

function checkRootless({ rootless: is }: EngineFacts): Finding {
  if (!is) return ok('rootless', 'the engine runs as root');
  return warning(
    'rootless',
    "the engine is rootless: nodes have only its user's permissions, and ports below 1024 cannot be published",
    'if nodes do not run, or overlay networks do not work: use an engine that runs as root',
  );
}

/** moby issue 40788: on cgroup v1, Docker rejects `privileged` with a private cgroup namespace. */
function checkCgroup(
  { cgroupVersion, cgroupDriver }: EngineFacts,
  wanted: readonly LocalCluster[],
): readonly Finding[] {
  if (cgroupVersion === null)
    return [
      warning(
        'cgroup',
        'cannot determine the cgroup version',
        `${ON_CONTROLLER_HOST.showCgroup()} prints cgroup2fs for version 2`,
      ),
    ];
  const host = `cgroup v${cgroupVersion}, driver ${cgroupDriver}`;
  return wanted.map(({ cluster, local }) =>
    cgroupVersion === 1 && local.privileged && local.cgroup === 'private'
      ? trouble(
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

function checkClock({ clockAheadMs, clockErrorMs }: EngineFacts): Finding {
  if (clockAheadMs === null)
    return warning(
      'clock',
      "cannot read the engine's clock",
      'compare the output of date on this host and in a container',
    );
  const off = Math.max(0, Math.abs(clockAheadMs) - clockErrorMs);
  const which = clockAheadMs > 0 ? 'ahead of' : 'behind';
  const saw = `the engine's clock is ${describeDuration(Math.round(off / 1_000) * 1_000)} ${which} the local clock`;
  const cure = 'synchronize both clocks with NTP (timedatectl; a VM may need a restart after sleep)';
  if (off >= CLOCK_ERROR_MS) return trouble('clock', `${saw}: swarm certificates will be rejected`, cure);
  if (off >= CLOCK_WARNING_MS) return warning('clock', saw, cure);
  return ok('clock', "the engine's clock matches the local clock");
}
