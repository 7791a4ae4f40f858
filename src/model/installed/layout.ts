import { z } from 'zod';
import type { ClusterSpec } from '../cluster-spec/schema.ts';
import type { ClusterName, MachineId } from '../ids.ts';

/** Names the home directory of a copy of skep that is installed on a manager. Unset everywhere else. */
export const INSTALLED_VARIABLE = 'SKEP_INSTALLED';
/** The home directory that `skep install` uses. It must be the same on all managers of a swarm. */
export const INSTALLED_HOME = '/var/lib/skep-controller';
/** The swarm config whose labels store the lease, the list of copies and the current file set's ID. */
export const LEASE_CONFIG_NAME = 'skep-lease';

/** A relative path that stays inside its directory. */
export const isContainedPath = (path: string): boolean =>
  !path.includes('\0') && path.split('/').every((part) => !['', '.', '..'].includes(part));

/** `installed.json`, which `skep install` writes. Unknown keys are ignored, so that a rollback can read it. */
export const installedConfigSchema = z.object({
  format: z.literal(1),
  cluster: z.string().transform((text) => text as ClusterName),
  owner: z.string().min(1),
  /** This server's name in `spec.hosts.machines`. */
  machine: z.string().transform((text) => text as MachineId),
  /** The specs directory, relative to the project root. */
  specs: z.string().refine((path) => path === '.' || isContainedPath(path)),
  git: z.exactOptional(z.object({ url: z.string(), branch: z.string() })),
});
export type InstalledConfig = Readonly<z.infer<typeof installedConfigSchema>>;

/** The paths in a file set that skep itself reads. */
export const FILE_SET_PATHS = {
  /** The directory with the cluster spec and the files that it refers to. */
  project: 'project',
  /** The directory with `STACK.json` for each stack with `released: true`. */
  releases: 'releases',
  notify: 'notify',
  sopsKey: 'sops-age-key',
  /** The directory with the Docker client's `config.json`, for registry logins. */
  dockerConfig: 'docker',
} as const;

/** The paths under a copy's home directory. */
export const installedLayout = (home: string = INSTALLED_HOME) =>
  ({
    home,
    config: `${home}/installed.json`,
    sshConfig: `${home}/.ssh/config`,
    sshKey: `${home}/.ssh/id_ed25519`,
    files: `${home}/files`,
    /** A symlink to the unpacked file set that is in effect. */
    currentFiles: `${home}/files/current`,
    status: `${home}/status`,
    state: `${home}/state`,
    /** Serves the API that the other copies and local commands use. */
    socket: `${home}/copy.sock`,
    /** Connects its stdin and stdout to `socket`, for SSH servers that forbid forwarding. */
    relay: `${home}/copy-relay`,
  }) as const;
export type InstalledLayout = ReturnType<typeof installedLayout>;

/** The comment that ends a manager's line in `authorized_keys`. */
export const keyComment = (cluster: string, machine: string): string => `skep:${cluster}:${machine}`;

/** The `keeper.place` of a record that an installed copy wrote. All copies of a cluster share it. */
export const SWARM_LEASE_PLACE = 'swarm';
export const isSwarmLeasePlace = (place: string | undefined): boolean => place === SWARM_LEASE_PLACE;

export const runsOnManagers = ({ spec }: ClusterSpec): boolean => spec.controller?.runsOn === 'Managers';
