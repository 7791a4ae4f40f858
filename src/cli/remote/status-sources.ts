import { describeError } from '../../base/events.ts';
import { CliError } from '../../base/exit.ts';
import { parseJson } from '../../base/parse-json.ts';
import { describeAbsence, findCopies, type ManagerCopy, serversToAsk } from '../../install/managers/find-copies.ts';
import { controllerStack, runsOnInstance, tableOf } from '../../model/aws-controller.ts';
import { withName } from '../../model/commands.ts';
import { isoTime } from '../../model/iso-time.ts';
import type { Paths } from '../../model/paths.ts';
import type { ControllerFile } from '../../model/status/fleet-status.ts';
import { parseStatusText } from '../../model/status/parse-status.ts';
import type { StatusFile } from '../../model/status/status.ts';
import { startControllerAdvice } from '../../report/start-controller.ts';
import { isAlive } from '../../report/status-files.ts';
import type { CliContext, TableStateAccess } from '../context.ts';
import type { InstalledCluster } from './installed-clusters.ts';

/** The status directory of a controller that runs elsewhere. */
interface RemoteStatuses {
  /** The files' text, by name. */
  readonly files: Readonly<Record<string, string>>;
  /** The heartbeat, on this computer's clock where the difference is known. */
  readonly controller: ControllerFile | null;
  /** What the operator should know although the files could be read. */
  readonly warning?: string;
  /** The manager that the files are from, if it leads. */
  readonly leader?: string;
}

export interface StatusSource {
  /** The only cluster that this controller manages. Null if it may manage any. */
  readonly cluster: string | null;
  /** Returns a string with the reason if the statuses cannot be read. */
  fetch(): Promise<RemoteStatuses | string>;
  close(): Promise<void>;
}

/**
 * Reads from the copies on the cluster's managers, or from the table if the controller has its own instance.
 * @param usesEngines see `Registration`
 */
export async function statusSourceOf(
  { name, document }: InstalledCluster,
  paths: Paths,
  context: CliContext,
  signal: AbortSignal,
  usesEngines = false,
): Promise<StatusSource> {
  if (runsOnInstance(document.spec)) {
    const { table, region } = tableOf(document.spec);
    const { checkOwnCluster } = await import('../aws/own-cluster.ts');
    const refusal = await checkOwnCluster(document.spec, context).then(
      () => null,
      (error: unknown) => (error instanceof CliError ? error.message : Promise.reject(error)),
    );
    if (refusal !== null) return { cluster: name, fetch: async () => refusal, close: async () => {} };
    const shared = await context.sharedState(table, controllerStack(name), region);
    const source = tableSource(shared, `${table} in ${region}`);
    return {
      ...source,
      cluster: name,
      async fetch() {
        const stored = await source.fetch();
        if (typeof stored === 'string') return `${stored}. Check that your credentials are for the cluster's account.`;
        const fetched = {
          ...stored,
          controller: stored.controller && shifted(stored.controller, shared.clockLeadMs?.() ?? 0),
        };
        if (isAlive(fetched.controller, context.clock.now())) return fetched;
        const warning = fetched.controller
          ? `The controller of ${name} is not running, so nothing heals the cluster. ${startControllerAdvice(fetched.controller)}`
          : `The controller of ${name} has not written to the table ${table} in ${region} yet. Check that your credentials are for the cluster's account, and that its creation has finished.`;
        return { ...fetched, warning };
      },
    };
  }
  const servers = await context.servers(document);
  const managers = { cluster: name, machines: document.spec.spec.hosts?.machines ?? [], signal, servers, paths };
  if (usesEngines) for (const machine of serversToAsk(managers)) servers.prepareEngine(machine);
  let wasReached = false;
  let knownStatus: string | undefined;
  return {
    cluster: name,
    async fetch() {
      const found = await findCopies(managers, context, { knownStatus });
      const { best, failures } = found;
      knownStatus = best?.files[`${name}.json`];
      if (wasReached && !best && failures.length > 0) {
        const summary = `Cannot reach the controller of ${name} any more. skep keeps trying, and a lost connection stops no release:`;
        return [summary, ...failures.map((failure) => withName(failure, name))].join('\n  ');
      }
      if (!best?.report || best.report.role === 'excluded') return describeAbsence(managers, found);
      wasReached = true;
      const controller = controllerOf(best);
      const { role, diskProblem } = best.report;
      if (role === 'leader' && diskProblem && !isAlive(controller, context.clock.now()))
        return `The status of ${name} is not available: skep leads on ${best.machine}, but ${diskProblem}. Free space there, or make the file system writable. The web UI has the current state.`;
      const files = withCurrentLeader(name, best);
      if (role === 'observer') return { files, controller };
      if (found.deniedLeader)
        return { files, controller, warning: `This is the last known state. ${describeAbsence(managers, found)}` };
      if (role !== 'leader') {
        const warning = [`No leader of ${name} responds, so this is the last known state.`, ...found.failures];
        return { files, controller, warning: warning.join('\n  ') };
      }
      // Until a new leader writes its first heartbeat, it has the one of its predecessor.
      const { term } = best.report;
      const isInherited = controller !== null && controller.term < term;
      return {
        files,
        leader: best.machine,
        controller: isInherited ? { ...controller, term, beatAt: isoTime(context.clock.now()) } : controller,
      };
    },
    close: () => servers.close(),
  };
}

/** The statuses that an owner's controller writes to a DynamoDB table. */
export const tableSource = (shared: TableStateAccess, table: string): StatusSource => ({
  cluster: null,
  async fetch() {
    try {
      const files = Object.fromEntries(await shared.statuses());
      const controller = parseJson({ parse: (value) => value as ControllerFile }, files['_controller.json'] ?? '');
      return { files, controller };
    } catch (error) {
      return `The statuses in the DynamoDB table ${table} cannot be read: ${describeError(error)}`;
    }
  },
  close: () => shared.close(),
});

/** Until a new leader has reconciled the cluster, its status is the predecessor's, which names the wrong leader. */
function withCurrentLeader(cluster: string, { files, report }: ManagerCopy): ManagerCopy['files'] {
  const name = `${cluster}.json`;
  const file = parseJson({ parse: (value) => value as StatusFile }, files[name] ?? '', parseStatusText);
  const listed = file?.status.controllers;
  const leader = report?.leader ?? null;
  if (!file || !listed || (listed.find(({ role }) => role === 'leader')?.node ?? null) === leader) return files;
  const controllers = [
    ...(leader === null ? [] : [{ node: leader, role: 'leader' }]),
    ...listed.flatMap(({ node, role }) =>
      node === leader ? [] : { node, role: role === 'leader' ? 'unavailable' : role },
    ),
  ];
  return { ...files, [name]: JSON.stringify({ ...file, status: { ...file.status, controllers } }, null, 2) };
}

/** The copy's heartbeat, on this computer's clock. */
function controllerOf({ files, clockLagMs }: ManagerCopy): ControllerFile | null {
  return parseJson({ parse: (value) => shifted(value as ControllerFile, clockLagMs) }, files['_controller.json'] ?? '');
}

const shifted = (file: ControllerFile, ms: number): ControllerFile =>
  ms === 0 ? file : { ...file, beatAt: isoTime(Date.parse(file.beatAt) + ms) };
