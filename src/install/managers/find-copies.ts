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
import { decodeFile } from '../../spec-files/delivery/cluster-files.ts';
import { readFileSet } from './manager-files.ts';
import { routesIn } from './routes.ts';
import { runOnServer, type ScriptOutput, type ServerAccess } from './server-scripts.ts';

/** A cluster's servers. Those in the manager pool are asked first, or all if none is in that pool. */
export interface Managers extends ServerAccess {
  readonly machines: readonly { readonly name: string; readonly pool: string | null }[];
}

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

/** The leader's entry may just have been deleted from the spec. Every copy has the destinations of the last push. */
async function addUnlistedLeader(managers: Managers, standby: string, leader: string): Promise<void> {
  if (managers.machines.some(({ name }) => name === leader)) return;
  const fileSet = await readFileSet(managers, standby);
  const route = routesIn(fileSet?.pushed?.files ?? {}).find(({ name }) => name === leader);
  if (!route || !DESTINATION.test(route.ssh)) return;
  const hostKey = preferredHostKey(route.hostKeys);
  managers.servers.add({ name: leader, ssh: route.ssh, hostKey });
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

  async function ask(machine: string): Promise<void> {
    if (asked.has(machine)) return;
    asked.add(machine);
    try {
      const copy = await readCopy(access, machine, context, knownStatus);
      if (copy) copies.push(copy);
      else if (all) failures.push(`${machine}: skep is not installed`);
      if (copy?.report?.role === 'leader' && !all) found.abort();
      // The local spec may be ahead of the swarm, or behind it.
      else if (copy?.report?.leader && !all && !asked.has(copy.report.leader)) {
        await addUnlistedLeader(access, machine, copy.report.leader);
        await ask(copy.report.leader);
      }
    } catch (error) {
      if (error instanceof CliError && error.message.includes(KEY_REJECTED)) denied.push(machine);
      if (error instanceof CliError) failures.push(error.message);
      else if (!found.signal.aborted) throw error;
    }
  }
  await Promise.all(serversToAsk(managers).map(ask));

  const rank = ({ report }: ManagerCopy): number => ROLE_ORDER.indexOf(report?.role);
  const termOf = ({ report }: ManagerCopy): number => report?.term ?? 0;
  copies.sort((a, b) => rank(a) - rank(b) || termOf(b) - termOf(a) || (a.machine < b.machine ? -1 : 1));
  const [best = null] = copies;
  const leader = best?.report?.role === 'leader' ? { ...best, report: best.report } : null;
  const deniedLeader = denied.find((machine) => machine === best?.report?.leader);
  return { copies, failures: failures.sort(), leader, best, ...(deniedLeader && { deniedLeader }) };
}

/** Why no running copy was found. */
export function describeAbsence(
  { cluster, machines }: Pick<Managers, 'cluster' | 'machines'>,
  { copies, failures, deniedLeader }: Copies,
): string {
  if (deniedLeader)
    return [
      `${deniedLeader} leads ${cluster}, and does not accept your SSH key. Any manager can become the leader, so authorize the key on all of them.`,
      ...failures.map((failure) => withName(failure, cluster)),
    ].join('\n  ');
  if (copies.length === 0 && failures.length === 0)
    return `The spec of ${cluster} sets spec.controller.runsOn: Managers, but skep is not installed on any manager. To install it: ${SKEP.install(cluster)}`;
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
  const guide =
    machines.length === 1
      ? 'docs/guides/disaster-recovery.md#a-server-from-skep-init-is-lost'
      : 'docs/guides/disaster-recovery.md#if-skep-ran-on-the-managers';
  return `${reasons}\nIf a colleague has replaced the managers, pull the spec. Only if all managers are permanently lost, rebuild the cluster: see ${guide}`;
}
