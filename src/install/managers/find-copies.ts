import { gunzipSync } from 'node:zlib';
import { z } from 'zod';
import type { Clock } from '../../base/clock.ts';
import { CliError } from '../../base/exit.ts';
import { parseJson } from '../../base/parse-json.ts';
import { DESTINATION } from '../../model/cluster-spec/ssh-destination.ts';
import { ON_SERVER, SKEP, withName } from '../../model/commands.ts';
import { sha256 } from '../../model/hash.ts';
import { preferredHostKey } from '../../model/hosts/host-key.ts';
import { MANAGERS } from '../../model/ids.ts';
import { type CopyReport, copyReportSchema } from '../../model/installed/copy-report.ts';
import { parseStatusText } from '../../model/status/parse-status.ts';
import type { ServerEntry } from '../../providers/servers.ts';
import { decodeFile } from '../../spec-files/delivery/cluster-files.ts';
import { formerManagers, type KnownServers, readLastManagers, saveLastManagers } from './last-managers.ts';
import { readFileSet } from './manager-files.ts';
import { routesIn } from './routes.ts';
import { runOnServer, type ScriptOutput, type ServerAccess } from './server-scripts.ts';

/** A cluster's servers. Those in the manager pool are asked first, or all if none is in that pool. */
export type Managers = KnownServers;

/** The skep that is installed on one manager. */
export interface ManagerCopy {
  readonly machine: string;
  /** Null unless the process is running. */
  readonly report: CopyReport | null;
  /** The text of its status files, by file name. */
  readonly files: Readonly<Record<string, string>>;
  /** True if the cluster's status was written in the current term. A new leader starts with its predecessor's. */
  readonly hasCurrentStatus: boolean;
  /** How far the server's clock is behind this computer's, to within a second. */
  readonly clockLagMs: number;
}

export interface Copies {
  readonly copies: readonly ManagerCopy[];
  /** One line for each server that did not respond. */
  readonly failures: readonly string[];
  /** The server that the standbys name as their leader, if it rejects this user's SSH key. */
  readonly deniedLeader?: string;
  /** The managers that have left the spec, may still run the controller, and did not respond. */
  readonly unreachableFormer?: readonly string[];
  /** True if a declared manager responded, and has no copy. */
  readonly hasEmptyManager?: boolean;
  readonly leader: (ManagerCopy & { readonly report: CopyReport }) | null;
  /** The leader, or else the copy whose status is the most current. Null if none was found. */
  readonly best: ManagerCopy | null;
}

const REPORT_FILE = '_copy.json';
/** A running copy rewrites its report every five seconds. */
const MAX_REPORT_AGE_MS = 20_000;
/** Longer than a login through a bastion. */
const REQUEST_TIMEOUT_MS = 20_000;

/** From OpenSSH, which lists the server's authentication methods next. */
const KEY_REJECTED = 'Permission denied (';

const reportFileSchema = copyReportSchema.extend({ at: z.number() });
const responseSchema = z.object({ value: copyReportSchema });
const statusTermSchema = z.object({ status: z.object({ controller: z.object({ term: z.number() }) }) });
const ROLE_ORDER = ['leader', 'observer', 'standby', 'starting', undefined, 'excluded'];

/** The status files in the output of report.sh. gzip shrinks a status to a tenth. */
function filesIn(value: ScriptOutput['value'], names: readonly string[]): Record<string, string> {
  const textOf = (name: string): string =>
    value(`${name}.gz`) ? gunzipSync(Buffer.from(value(`${name}.gz`), 'base64')).toString() : decodeFile(value(name));
  return Object.fromEntries(names.map((name) => [name, textOf(name)]).filter(([, text]) => text !== ''));
}

async function readCopy(
  access: ServerAccess,
  machine: string,
  { clock }: { readonly clock: Clock },
  knownStatus: string | undefined,
): Promise<ManagerCopy | null> {
  const status = `${access.cluster}.json`;
  const names = [REPORT_FILE, status, '_controller.json', '_source.json'];
  const options = { limitMs: REQUEST_TIMEOUT_MS };
  const known = { KNOWN_FILE: knownStatus ? status : '', KNOWN_DIGEST: sha256(knownStatus ?? '') };
  const { value } = await runOnServer(access, machine, 'report', { FILES: names.join(' '), ...known }, options);
  if (value('installed') === '') return null;
  const now = Number(value('now')) * 1_000;
  const files = filesIn(value, names);
  if (knownStatus && value('unchanged') === 'yes') files[status] = knownStatus;
  const response = parseJson(responseSchema, decodeFile(value('response')));
  const report = response ? { ...response.value, at: now } : parseJson(reportFileSchema, files[REPORT_FILE] ?? '');
  if (report !== null && report.cluster !== access.cluster) return null;
  const isRunning = report !== null && value('active') === 'yes' && now - report.at < MAX_REPORT_AGE_MS;
  const statusTerm = parseJson(statusTermSchema, files[status] ?? '', parseStatusText)?.status.controller.term;
  return {
    machine,
    report: isRunning ? report : null,
    files,
    hasCurrentStatus: statusTerm !== undefined && statusTerm === report?.term,
    clockLagMs: clock.now() - now,
  };
}

/**
 * For a leader that this directory has never reached, as in a pipeline's new clone. Every copy has the destinations and
 * host keys of the last push.
 */
async function entryFromRoutes(managers: Managers, standby: string, leader: string): Promise<ServerEntry | null> {
  const fileSet = await readFileSet(managers, standby);
  const route = routesIn(fileSet?.pushed?.files ?? {}).find(({ name }) => name === leader);
  if (!route || !DESTINATION.test(route.ssh)) return null;
  return { name: leader, ssh: route.ssh, hostKey: preferredHostKey(route.hostKeys) };
}

/** A dead leader is replaced within one lease time plus a Raft election. */
export const FAILOVER = { timeoutMs: 75_000, pollMs: 1_000 } as const;

/** The servers that `findCopies` logs in to first. */
export function serversToAsk({ machines }: Managers): readonly string[] {
  const inPool = machines.filter(({ pool }) => pool === MANAGERS);
  return (inPool.length > 0 ? inPool : machines).map(({ name }) => name);
}

/**
 * Asks the managers at once. Unless `all` is set, returns as soon as the leader responds, so a dead server costs no time.
 * Without a leader among them, the spec may be ahead of the swarm, so the other declared servers and the managers that
 * this directory last reached are asked too. With `all`, they are not.
 * A manager whose status of the cluster equals `knownStatus` does not send it again.
 */
export async function findCopies(
  managers: Managers,
  context: { readonly clock: Clock },
  { all = false, knownStatus }: { readonly all?: boolean; readonly knownStatus?: string | undefined } = {},
): Promise<Copies> {
  const found = new AbortController();
  const access = { ...managers, signal: AbortSignal.any([managers.signal, found.signal]) };
  const copies: ManagerCopy[] = [];
  const failures: string[] = [];
  const asked = new Set<string>();
  const denied: string[] = [];
  const empty: string[] = [];
  const former = all ? [] : await formerManagers(managers);
  const entries = new Map<string, ServerEntry>(former.map((entry) => [entry.name, entry]));
  for (const { name, ssh, hostKey = null } of managers.machines) if (ssh) entries.set(name, { name, ssh, hostKey });
  const isKnown = (name: string): boolean => entries.has(name) || managers.machines.some((each) => each.name === name);

  async function askLeader(standby: string, leader: string): Promise<void> {
    const entry = isKnown(leader) ? null : await entryFromRoutes(access, standby, leader);
    if (entry) {
      entries.set(leader, entry);
      managers.servers.add({ ...entry, isFormer: true });
    }
    await ask(leader);
  }

  /** @param isUnlikely nothing suggests that the server has a copy, so a failure explains nothing */
  async function ask(machine: string, isUnlikely = false): Promise<void> {
    if (asked.has(machine)) return;
    asked.add(machine);
    try {
      const copy = await readCopy(access, machine, context, knownStatus);
      if (copy) copies.push(copy);
      else if (all) failures.push(`${machine}: skep is not installed`);
      else empty.push(machine);
      if (copy?.report?.role === 'leader' && !all) found.abort();
      // The local spec may be ahead of the swarm, or behind it.
      else if (copy?.report?.leader && !all && !asked.has(copy.report.leader))
        await askLeader(machine, copy.report.leader);
    } catch (error) {
      if (error instanceof CliError && error.message.includes(KEY_REJECTED)) denied.push(machine);
      if (!(error instanceof CliError) && !found.signal.aborted) throw error;
      if (error instanceof CliError && !isUnlikely) failures.push(error.message);
    }
  }
  const first = serversToAsk(managers);
  await Promise.all(first.map((machine) => ask(machine)));
  if (!all && !found.signal.aborted) {
    // A copy that runs knows the others.
    const registered = copies.flatMap(({ report }) => report?.copies.map(({ machine }) => machine) ?? []);
    const others = [...managers.machines, ...former].map(({ name }) => name);
    const last = managers.paths
      ? (await readLastManagers(managers.cluster, managers.paths)).map(({ name }) => name)
      : [];
    const candidates = registered.length > 0 ? others.filter((name) => registered.includes(name)) : others;
    await Promise.all(candidates.map((name) => ask(name, ![...registered, ...last].includes(name))));
  }

  const rank = ({ report }: ManagerCopy): number => ROLE_ORDER.indexOf(report?.role);
  const termOf = ({ report }: ManagerCopy): number => report?.term ?? 0;
  copies.sort((a, b) => rank(a) - rank(b) || termOf(b) - termOf(a) || (a.machine < b.machine ? -1 : 1));
  const [best = null] = copies;
  const leader = best?.report?.role === 'leader' ? { ...best, report: best.report } : null;
  const deniedLeader = denied.find((machine) => machine === best?.report?.leader);
  if (leader && managers.paths) {
    const names = new Set([leader.machine, ...leader.report.copies.map(({ machine }) => machine)].sort());
    // With `all`, the former managers are not among the entries.
    const current = [...names].flatMap((name) => entries.get(name) ?? []);
    if (!all && current.length > 0) await saveLastManagers(managers.cluster, current, managers.paths);
  }
  const hasResponded = (name: string): boolean =>
    empty.includes(name) || copies.some(({ machine }) => machine === name);
  return {
    copies,
    failures: failures.sort(),
    leader,
    best,
    ...(deniedLeader && { deniedLeader }),
    unreachableFormer: leader ? [] : former.flatMap(({ name }) => (asked.has(name) && !hasResponded(name) ? name : [])),
    hasEmptyManager: first.some((name) => empty.includes(name)),
  };
}

/** For a directory that has not reached the controller since it ran on the managers that the spec no longer lists. */
export const restoreEntryAdvice = (cluster: string): string =>
  `If you have deleted the entry of the manager that runs the controller, restore it, run ${SKEP.status(cluster)} so that this directory records that manager, and then repeat the edit.`;

/** Why no running copy was found. */
export function describeAbsence(
  { cluster, machines }: Pick<Managers, 'cluster' | 'machines'>,
  { copies, failures, deniedLeader, unreachableFormer = [], hasEmptyManager }: Copies,
): string {
  if (deniedLeader)
    return [
      `${deniedLeader} leads ${cluster}, and does not accept your SSH key. Any manager can become the leader, so authorize the key on all of them.`,
      ...failures.map((failure) => withName(failure, cluster)),
    ].join('\n  ');
  if (copies.length === 0 && failures.length === 0)
    return `The spec of ${cluster} sets spec.controller.runsOn: Managers, but skep is not installed on any server that it lists.\nIf a colleague has moved the cluster to another server, pull the spec.\n${restoreEntryAdvice(cluster)}\nOtherwise, install skep: ${SKEP.install(cluster)}`;
  const stopped = copies.map(({ machine, report }) =>
    report
      ? `${machine}: ${report.problem ?? `skep has the role ${report.role}`}`
      : `${machine}: skep is not running. For details, run there: ${ON_SERVER.showControllerLog()}`,
  );
  const reasons = [
    `Cannot reach the controller of ${cluster}:`,
    ...[...failures, ...stopped].sort().map((reason) => withName(reason, cluster)),
  ].join('\n  ');
  if (copies.length > 0) return reasons;
  if (hasEmptyManager && unreachableFormer.length > 0)
    return `${reasons}\nThe controller last ran on ${unreachableFormer.join(', ')}, and the new managers do not have it yet. Start the old ones, and the handover continues. Only if they are permanently lost, see docs/guides/managers.md#if-the-old-manager-is-lost-during-a-handover`;
  const guide =
    machines.length === 1
      ? 'docs/guides/disaster-recovery.md#a-server-from-skep-init-is-lost'
      : 'docs/guides/disaster-recovery.md#if-skep-ran-on-the-managers';
  return `${reasons}\nIf a colleague has replaced the managers, pull the spec. Only if all managers are permanently lost, rebuild the cluster: see ${guide}`;
}
