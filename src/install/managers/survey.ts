import { CliError } from '../../base/exit.ts';
import { parseJson } from '../../base/parse-json.ts';
import type { HostEntry } from '../../model/cluster-spec/hosts-schema.ts';
import { type InstalledConfig, installedConfigSchema } from '../../model/installed/layout.ts';
import { routeSchema, type SshRoute } from '../../model/installed/routes.ts';
import { failuresOf, runOnServer, type ScriptOutput, type ServerAccess } from './server-scripts.ts';

/** What survey.sh found on a server. */
export interface ServerFacts {
  readonly name: string;
  readonly route: SshRoute;
  /** The address from which the server sees the SSH connection come. */
  readonly clientAddress?: string;
  readonly role: 'manager' | 'worker' | 'none' | 'unknown';
  /** The node IDs of the managers that its engine knows. Empty unless its role is `manager` or `worker`. */
  readonly swarmManagers: readonly string[];
  /** The release's target, such as `linux-x64`. Null for a processor that has no release. */
  readonly target: string | null;
  readonly processor: string;
  /** E.g. `glibc 2.36`. Empty for another C library. */
  readonly libc: string;
  readonly hasSystemd: boolean;
  readonly hasRoot: boolean;
  readonly missingPrograms: readonly string[];
  readonly freeBytes: number | null;
  /** The major version. Null if the docker client is missing. */
  readonly dockerClient: number | null;
  /** The version of a manager's engine. */
  readonly dockerEngine?: string;
  readonly isDockerSnap?: boolean;
  readonly socketGroup: string;
  /** The owner in the swarm's cluster record. Only from managers that have a quorum. */
  readonly recordOwner: string | null;
  /** Null if no part of an installation is there. */
  readonly copy: InstalledCopy | null;
}

interface InstalledCopy {
  readonly config: InstalledConfig | null;
  readonly publicKey: string | null;
  /** The ID of the release that the service runs. Null until the installation is complete. */
  readonly current: string | null;
  /** An upgrade to `current` was interrupted. */
  readonly isUnverified: boolean;
  /** The release is installed, but the settings or the SSH key are gone. */
  readonly isWiped?: boolean;
  readonly releases: readonly string[];
}

export interface ManagerSurvey {
  readonly reached: readonly ServerFacts[];
  /** `reason` starts with the server's name. */
  readonly unreachable: readonly { readonly name: string; readonly reason: string }[];
}

type Machine = Pick<HostEntry, 'name' | 'ssh' | 'address'>;

const TARGETS: Readonly<Record<string, string>> = { x86_64: 'linux-x64', aarch64: 'linux-arm64' };

/** The release's target for a value of `uname -m`. Null if there is no release. */
export const targetFor = (processor: string): string | null => TARGETS[processor] ?? null;

/** Changes nothing. The results are in the order of `machines`. */
export async function surveyServers(
  access: ServerAccess,
  machines: readonly Machine[],
  { withOwner = false } = {},
): Promise<ManagerSurvey> {
  const results = await Promise.all(
    machines.map(async (machine) => {
      const reached: ServerFacts[] = [];
      const failures = await failuresOf([machine], async ({ name }) => {
        const output = await runOnServer(access, name, 'survey', { RECORD_OWNER: withOwner ? 'yes' : '' });
        reached.push(factsOf(machine, output));
      });
      return { reached, unreachable: failures.map((reason) => ({ name: machine.name, reason })) };
    }),
  );
  return {
    reached: results.flatMap(({ reached }) => reached),
    unreachable: results.flatMap(({ unreachable }) => unreachable),
  };
}

function factsOf({ name, ssh, address }: Machine, { value, values }: ScriptOutput): ServerFacts {
  const [clientAddress = '', , ownAddress, port] = value('connection').split(' ');
  const route = routeSchema.safeParse({
    name,
    ssh,
    address: address ?? (value('nodeAddress') || ownAddress),
    port: Number(port),
    user: value('user'),
    hostKeys: values('hostKey'),
  });
  if (!route.success) throw new CliError(`${name}: the SSH session does not report the server's address and port`);
  const [, dockerClient] = /version (\d+)\./.exec(value('dockerClient')) ?? [];
  return {
    name,
    route: route.data,
    clientAddress,
    role: (['manager', 'worker', 'none'] as const).find((role) => role === value('role')) ?? 'unknown',
    swarmManagers: values('swarmManager'),
    target: targetFor(value('processor')),
    processor: value('processor'),
    libc: value('libc'),
    hasSystemd: value('systemd') === 'yes',
    hasRoot: value('root') === 'yes',
    missingPrograms: values('missing'),
    freeBytes: value('freeKb') === '' ? null : Number(value('freeKb')) * 1024,
    dockerClient: dockerClient === undefined ? null : Number(dockerClient),
    dockerEngine: value('dockerEngine'),
    isDockerSnap: value('snap') === 'yes',
    socketGroup: value('socketGroup'),
    recordOwner: value('owner') || null,
    copy:
      value('present') === ''
        ? null
        : {
            config: parseJson(installedConfigSchema, value('config')),
            publicKey: value('publicKey') || null,
            current: value('current') || null,
            isUnverified: value('unverified') === 'yes',
            isWiped: value('wiped') === 'yes',
            releases: values('release'),
          },
  };
}
