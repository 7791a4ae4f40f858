import { readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { dirname, relative, resolve } from 'node:path';
import { badInput, CliError } from '../../base/exit.ts';
import { isSopsEncrypted } from '../../compose/sops.ts';
import { parseBackupEnv } from '../../controller/backup-env.ts';
import type { ServerAccess } from '../../install/managers/server-scripts.ts';
import type { HostEntry } from '../../model/cluster-spec/hosts-schema.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { parseDestination } from '../../model/cluster-spec/ssh-destination.ts';
import { SKEP } from '../../model/commands.ts';
import { isSameHostKey } from '../../model/hosts/host-key.ts';
import { describeUnreachableServers, type UnreachableServer } from '../../model/hosts/unreachable-cause.ts';
import { MANAGERS } from '../../model/ids.ts';
import { routesOf } from '../../model/sites/route.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { collectClusterFiles, specsPath, usesSops } from '../../spec-files/delivery/cluster-files.ts';
import { projectFilesToPush } from '../../spec-files/delivery/push.ts';
import { formatValidationErrors, type LocatedSpec } from '../../spec-files/spec-files.ts';
import { describeExchange } from './exchange-steps.ts';
import { assertNone, type Replacement, refusal } from './facts.ts';
import { readController } from './installed-controller.ts';
import { REBUILD_ADVICE } from './judge-lost-server.ts';
import { readLastStatus, readLostServer } from './lost-swarm-state.ts';
import { confirmHostKey, type Inspection, scanKeys, tryLogin } from './probe-lost-server.ts';

/**
 * Decides whether `--replace` may give up a cluster's only manager. No swarm can testify to that loss, and a mistake starts a
 * second copy of the site, so this accepts less evidence than `reasonNotLost`. Changes nothing.
 */

interface OnlyManager extends Inspection {
  readonly located: LocatedSpec;
  readonly spec: ClusterSpec;
  readonly access: ServerAccess;
  /** The lost server's entry. */
  readonly entry: HostEntry;
  /** That entry is no longer in the spec. */
  readonly isResumed: boolean;
}

/** Null unless `--replace` names the only manager, or one whose entry an earlier run has exchanged. */
export async function inspectOnlyManager(inspection: Inspection, access: ServerAccess): Promise<Replacement | null> {
  const { cluster, name, destination, paths } = inspection;
  const { located } = cluster;
  const spec = located?.document.spec;
  const declared = spec?.spec.hosts?.machines ?? [];
  const [manager, ...moreManagers] = declared.filter(({ pool }) => pool === MANAGERS);
  if (!located || !spec || !manager || moreManagers.length > 0) return null;
  const earlier = declared.length === 1 ? await readLostServer(cluster.name, paths) : null;
  const isEarlier = earlier?.entry.name === name && earlier.destination === destination && manager.ssh === destination;
  if (manager.name !== name && !isEarlier) return null;

  access.servers.add(manager);
  const failure = await tryLogin(access, manager.name);
  // With the same name and destination, only the login tells the new server from the lost one.
  const isNewServer = manager.ssh === destination && (failure === null || manager.name !== name);
  const isResumed = isNewServer && isEarlier;
  const only = { ...inspection, located, spec, access, isResumed, entry: isResumed ? earlier.entry : manager };
  const pending = isNewServer ? null : await assertLost(only, failure);
  if (declared.length > 1)
    throw refusal([
      `${name} is the only manager, and --replace cannot bring the other servers into a new swarm. If it is permanently lost, ${REBUILD_ADVICE}`,
    ]);
  if (isResumed && only.entry.ssh !== destination) {
    // The new server may have its name.
    const id = `the lost ${name}`;
    access.servers.add({ ...only.entry, name: id });
    const again = await tryLogin(access, id);
    await assertLost(only, again && { ...again, id: name });
  }
  const isEncrypted = await assertFiles(only);
  if (pending?.newKey) await confirmHostKey(inspection, pending.newKey, manager.hostKey);
  const lastStatus = await readLastStatus(cluster.name, isResumed, paths);
  return {
    name,
    destination,
    unreachable: [],
    status: null,
    pending: pending && { ...pending, entry: manager, labels: {} },
    rebuild: {
      lost: isNewServer && !isResumed ? null : only.entry,
      isResumed,
      lastStatus,
      usesSops: isEncrypted,
      warnings: await signsOfLife(only, lastStatus),
    },
  };
}

/** Rejects unless the server is silent or another one has its address, and its sites are down there. */
async function assertLost(only: OnlyManager, failure: UnreachableServer | null) {
  const { cluster, name, destination, entry } = only;
  const kind = failure?.silence?.kind;
  const mayHaveOtherKey = kind === 'host-key-changed' || kind === 'login-refused';
  const [presented = null, ofNewServer = null] = mayHaveOtherKey ? await scanKeys(only, entry) : [];
  const isPresented = (key: string | null): boolean => Boolean(key && presented && isSameHostKey(key, presented));
  const isNewServer = isPresented(ofNewServer) && !isPresented(entry.hostKey);
  const hasOwnKey = kind === 'login-refused' && presented !== null && isPresented(entry.hostKey ?? presented);
  if (failure === null || hasOwnKey) throw await describeRunning(only, failure);
  const { why, cure } = describeUnreachableServers([failure], cluster.name);
  const { host } = parseDestination(entry.ssh);
  if (kind !== 'no-answer' && kind !== 'host-key-changed')
    throw refusal([
      `there is no evidence that ${name} is off: ${why}. First ${cure}.`,
      ...(kind === 'ssh-not-started' && isIP(host) === 0
        ? [`If you have deleted the DNS record of ${host}, create it again, and run this command again.`]
        : []),
      'If it is permanently lost, power it off at its provider, and run this command again. If it is off already, see docs/guides/disaster-recovery.md#rebuild-without---replace',
    ]);
  if (!isNewServer && entry.ssh === destination) throw refusal([`${destination}: ${failure.detail}`]);
  // After an earlier run, the new server may serve the site at the same address.
  if (!(only.isResumed && isNewServer)) await assertSitesDown(only, failure);
  return { newKey: isNewServer ? presented : null, doubt: kind === 'host-key-changed' && !isNewServer ? why : null };
}

async function describeRunning(only: OnlyManager, failure: UnreachableServer | null): Promise<CliError> {
  const { cluster, name, destination, entry, spec, located, access, context } = only;
  const responds = `${name} responds with its recorded host key, so it is not lost`;
  const powerOff = `To give it up instead, with every write since its last backup, power it off and run this command again`;
  const file = relative(context.cwd, located.file.path);
  if (only.isResumed)
    return refusal([
      `${name} is running again, and must not run beside its replacement. If it has the newest data, restore its entry in ${file}, and delete the new server. Otherwise power it off, and run this command again`,
    ]);
  const controller = failure
    ? undefined
    : await readController({ ...access, machines: [entry] }, context).catch((error: unknown) => {
        if (!(error instanceof CliError)) throw error;
      });
  if (controller === null)
    return refusal([
      `${responds}, but it has no controller. If a colleague has moved the cluster, pull the spec. If it was reinstalled, run ${SKEP.replaceServer(entry.ssh, name, cluster.name)}. Otherwise run ${SKEP.install(cluster.name)}`,
    ]);
  return refusal([
    failure ? `${responds}, but the login fails: ${failure.detail}` : `${responds}.`,
    ...describeExchange({ spec, file, old: name, destination, controller: controller ?? null }),
    `${powerOff}.`,
  ]);
}

const hostsOf = (spec: ClusterSpec): readonly string[] => [...new Set(routesOf(spec).map(({ host }) => host))];

/** A firewall or a VPN may hide only SSH. */
async function assertSitesDown({ name, entry, spec, context }: OnlyManager, failure: UnreachableServer): Promise<void> {
  // ssh names the address behind an alias of its configuration.
  const [, dialed] = /connect to host (\S+) port/.exec(failure.detail ?? '') ?? [];
  const addresses = new Set([dialed ?? parseDestination(entry.ssh).host, ...(entry.address ? [entry.address] : [])]);
  const probes = [...addresses].flatMap((address) =>
    hostsOf(spec).map(async (host) =>
      (await context.servesHost(address, host, context.signal)) ? [`${host} at ${address}`] : [],
    ),
  );
  const [served] = (await Promise.all(probes)).flat();
  if (served)
    throw refusal([
      `${name} still serves ${served}, so it is not lost. Restore SSH access to it (${failure.detail}). To give it up instead, with every write since its last backup, power it off and run this command again`,
    ]);
}

/** Rejects unless the controller can be installed from this directory, and will wait for the data. True if a file needs sops. */
async function assertFiles({ located, spec: { spec }, paths, context }: OnlyManager): Promise<boolean> {
  const { files, missing } = collectClusterFiles(located, paths.specs);
  const credentials = spec.backups && resolve(dirname(located.file.path), spec.backups.env);
  const show = (path: string): string => relative(context.cwd, path);
  assertNone([
    ...missing
      .map((path) => resolve(paths.specs, specsPath(path)))
      .map((path) =>
        path === credentials
          ? `${show(path)} is missing, and the backups cannot be read without it. Put the saved copy there`
          : `${show(path)} is missing, and a stack needs it. Put production's version there`,
      ),
    ...(spec.backups?.restoreBeforeStart === false
      ? [
          `spec.backups.restoreBeforeStart is false, so the services would start empty, and accept writes before their restore. Remove that line from ${show(located.file.path)}`,
        ]
      : []),
  ]);
  const bytes = credentials && (await readFile(credentials));
  const parsed = bytes && !isSopsEncrypted(bytes) && parseBackupEnv(bytes, show(credentials));
  if (parsed && !parsed.ok) throw badInput(formatValidationErrors([parsed.problem]).join('\n'));
  await projectFilesToPush(located, {}, false, paths, context);
  return usesSops(files);
}

/** These are no proof, because a CDN or a maintenance page may have the certificate, and the status may be old. */
async function signsOfLife({ name, spec, context }: OnlyManager, status: ClusterStatus | null): Promise<string[]> {
  const probes = hostsOf(spec).map(async (host) => {
    const [address] = (await context.resolveHost?.(host, spec.spec.https?.acme?.nameserver)) ?? [];
    return address && (await context.servesHost(address, host, context.signal)) ? [`${host} at ${address}`] : [];
  });
  const [served] = (await Promise.all(probes)).flat();
  const others = (status?.nodes ?? []).map((node) => node.name).filter((other) => other !== name);
  const pull = 'a colleague has changed the servers: answer no, and pull the spec';
  return [
    ...(served
      ? [
          `Something still serves ${served}. Unless that is a CDN or a maintenance page, ${name} is running, or ${pull}.`,
        ]
      : []),
    ...(others.length > 0
      ? [`The last status in this directory also lists ${others.join(', ')}. Unless they have been retired, ${pull}.`]
      : []),
  ];
}
