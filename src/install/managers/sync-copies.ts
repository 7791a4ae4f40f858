import { CliError } from '../../base/exit.ts';
import type { InstalledConfig } from '../../model/installed/layout.ts';
import type { SshRoute } from '../../model/installed/routes.ts';
import {
  authorizeKeys,
  type ManagerKey,
  probeReachability,
  removeKeys,
  unreachedTargets,
  verifyLogins,
} from './access.ts';
import { setUpCopy, uploadRelease } from './add-copies.ts';
import { missingPrerequisites, type Needs, otherProcessor } from './prerequisites.ts';
import type { SkepRelease } from './release-source.ts';
import { failuresOf, runOnServer, type ServerAccess } from './server-scripts.ts';
import { type ManagerSurvey, type ServerFacts, surveyServers } from './survey.ts';

/** The leader's work: a copy of skep on every manager and on no other server, and only their keys authorized. */

export interface CopiesState {
  readonly config: InstalledConfig;
  readonly routes: readonly SshRoute[];
  /** Managers that were declared lost. A recovery owns their copies and keys. */
  readonly lost: readonly string[];
  /** The servers that the accepted spec lists, or that skep is still removing from the swarm. */
  readonly inUse: readonly string[];
}

export interface CopiesPlan {
  readonly managers: readonly ServerFacts[];
  /** Managers without a complete installation, or with a wiped one. */
  readonly install: readonly ServerFacts[];
  /** Servers with a copy that are certainly not managers. */
  readonly remove: readonly ServerFacts[];
  /** The machines whose keys must not be authorized anywhere. */
  readonly revoke: readonly string[];
  /** Servers that have left the cluster, from which all keys are removed. */
  readonly retire: readonly ServerFacts[];
  /** The other servers that responded. */
  readonly targets: readonly SshRoute[];
}

/** Pure. A server whose role is unknown keeps what it has. */
export function planCopies({ config, routes, lost, inUse }: CopiesState, { reached }: ManagerSurvey): CopiesPlan {
  const servers = reached.filter(({ name }) => !lost.includes(name));
  const hasLeft = (name: string): boolean =>
    !inUse.includes(name) && routes.some((route) => route.name === name && route.removedAt !== undefined);
  const isOurs = ({ copy }: ServerFacts): boolean => (copy?.config?.cluster ?? config.cluster) === config.cluster;
  const demoted = servers.filter(({ name, role }) => name !== config.machine && ['worker', 'none'].includes(role));
  const managers = servers.filter(({ name, role }) => role === 'manager' && !hasLeft(name));
  const ownManagers = managers.flatMap(({ swarmManagers }) => swarmManagers);
  const gone = routes.filter(({ name }) => hasLeft(name) && !lost.includes(name));
  return {
    managers,
    install: managers.filter(({ copy }) => !copy?.current || copy.isWiped),
    remove: demoted.filter((server) => server.copy !== null && isOurs(server)),
    revoke: [...new Set([...demoted, ...gone].map(({ name }) => name))],
    retire: servers.filter((server) => hasLeft(server.name) && !mayStillBeMember(server, ownManagers)),
    targets: routes.filter(({ name }) => !hasLeft(name) && servers.some((server) => server.name === name)),
  };
}

/**
 * A server that returns after its removal runs its old tasks until it leaves the swarm. Without its key there, the leader
 * could neither report that nor make it leave.
 */
function mayStillBeMember({ role, swarmManagers, dockerClient }: ServerFacts, ownManagers: readonly string[]): boolean {
  if (role === 'none' || dockerClient === null) return false;
  const isSwarmUnknown = swarmManagers.length === 0 || ownManagers.length === 0;
  return isSwarmUnknown || swarmManagers.some((id) => ownManagers.includes(id));
}

export interface SyncOptions extends CopiesState {
  /** The servers in the manager pool. Their promotion may still be pending. */
  readonly declaredManagers: readonly string[];
  readonly needs: Needs;
  /** The leader's own release, and the kind of server that it is for. */
  readonly release: SkepRelease;
  readonly target: string;
}

export interface CopySyncResult {
  readonly installed: readonly string[];
  /** Why the installation failed, by manager. */
  readonly notInstalled: Readonly<Record<string, string>>;
  readonly removed: readonly string[];
  /** Servers that no longer accept the managers' keys, and need no further cleanup. */
  readonly retired: readonly string[];
  readonly failures: readonly string[];
  /** False if a server did not respond, or its role is unknown or about to change, so that a retry is due soon. */
  readonly isComplete: boolean;
}

export async function syncCopies(access: ServerAccess, options: SyncOptions): Promise<CopySyncResult> {
  const { routes, config, release } = options;
  // A new server at a removed one's address would respond under both names, and lose its keys as the removed one.
  const isTakenOver = ({ address, port, removedAt }: SshRoute): boolean =>
    removedAt !== undefined &&
    routes.some((other) => other.removedAt === undefined && other.address === address && other.port === port);
  const survey = await surveyServers(
    access,
    routes.filter((route) => !isTakenOver(route)),
  );
  const plan = planCopies(options, survey);
  const routeOf = (name: string): SshRoute => routes.find((route) => route.name === name) as SshRoute;
  const [installed, removed, retired, failures] = [[], [], [], []] as [string[], string[], string[], string[]];
  async function forEach<T>(items: readonly T[], step: (item: T) => Promise<unknown>): Promise<void> {
    failures.push(...(await failuresOf(items, step)));
  }
  const notInstalled: Record<string, string> = {};
  const recordingFailure = (name: string, step: Promise<void>): Promise<void> =>
    step.catch((error: Error) => {
      notInstalled[name] = error.message.replaceAll(`${name}: `, '').replaceAll('\n', '; ');
      throw error;
    });

  await forEach(plan.remove, async ({ name }) => {
    await runOnServer(access, name, 'remove', { UNLESS_MANAGER: 'yes' });
    removed.push(name);
  });
  await forEach(plan.targets, ({ name }) => removeKeys(access, name, plan.revoke));
  // Without the keys, the leader could never retry a removal that failed.
  const clean = plan.retire.filter((server) => !plan.remove.includes(server) || removed.includes(server.name));
  await forEach(clean, async ({ name }) => {
    await removeKeys(access, name, 'all');
    retired.push(name);
  });

  const keys: ManagerKey[] = plan.managers.flatMap(({ name, copy }) =>
    copy?.current && !copy.isWiped && copy.publicKey ? [{ route: routeOf(name), publicKey: copy.publicKey }] : [],
  );
  const prepared: string[] = [];
  async function prepare(server: ServerFacts): Promise<void> {
    if (!server.copy?.current) {
      const problems = [...missingPrerequisites(server, options.needs), ...otherProcessor(server, options.target)];
      if (problems.length > 0) throw new CliError(problems.join('; '));
      await uploadRelease(access, server, release);
    }
    keys.push(await setUpCopy(access, { ...server, route: routeOf(server.name) }, config, routes));
    prepared.push(server.name);
  }
  await forEach(plan.install, (server) => recordingFailure(server.name, prepare(server)));
  let isFullyConnected = true;
  // Also for existing copies: a server may have been down when a key was added.
  await forEach([keys], async () => {
    const names = keys.map(({ route }) => route.name);
    const others = names.filter((name) => name !== config.machine);
    // The survey has shown what the leader reaches. A probe would cost a connection, which `ufw limit ssh` counts.
    const fromLeader = new Map(survey.reached.map(({ name, clientAddress = '' }) => [name, clientAddress]));
    const reachability = new Map([
      ...(await probeReachability(access, others, plan.targets)),
      [config.machine, fromLeader],
    ]);
    isFullyConnected = unreachedTargets(reachability, plan.targets).length === 0;
    failures.push(...(await authorizeKeys(access, keys, plan.targets, reachability)));
  });
  async function start(name: string): Promise<void> {
    await verifyLogins(access, [name], plan.targets);
    await runOnServer(access, name, 'start', { RELEASE: release.id });
    installed.push(name);
  }
  await forEach(prepared, (name) => recordingFailure(name, start(name)));

  const unreachable = survey.unreachable.filter(({ name }) => options.inUse.includes(name));
  const refusing = survey.unreachable.filter(
    ({ name, reason }) => !options.inUse.includes(name) && reason.includes('Permission denied'),
  );
  return {
    installed,
    notInstalled,
    removed,
    retired: [...retired, ...refusing.map(({ name }) => name).filter((name) => plan.revoke.includes(name))],
    failures,
    isComplete:
      isFullyConnected && unreachable.length === 0 && survey.reached.every((server) => hasSettledRole(server, options)),
  };
}

/** An engine reports a promotion or demotion later than the swarm does, and no event follows when it has caught up. */
function hasSettledRole({ name, role, copy }: ServerFacts, { declaredManagers, lost, inUse }: SyncOptions): boolean {
  if (role === 'unknown' && (copy || !inUse.includes(name))) return false;
  return lost.includes(name) || (role === 'manager') === declaredManagers.includes(name);
}
