import { createReadStream, existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { Command, Option } from 'commander';
import { badInput, CliError, EXIT } from '../../base/exit.ts';
import { parseJson } from '../../base/parse-json.ts';
import { shellQuote } from '../../base/shell-quote.ts';
import { isNewerMinor } from '../../base/versions.ts';
import { onServer, WRAPPER } from '../../install/managers/server-scripts.ts';
import { SKEP } from '../../model/commands.ts';
import { INSTALLED_HOME } from '../../model/installed/layout.ts';
import { isoTime } from '../../model/iso-time.ts';
import type { Paths } from '../../model/paths.ts';
import type { StatusFile } from '../../model/status/status.ts';
import type { Servers } from '../../providers/servers.ts';
import { olderControllerHint } from '../../report/older-controller.ts';
import { printable } from '../../report/printable.ts';
import { print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { resolveService } from '../names/resolve-service.ts';
import { operatorOf } from '../operator.ts';
import { waitForCopy } from './find-leader.ts';
import type { InstalledCluster } from './installed-clusters.ts';

/** A command line for the leader, and the files on this computer that it names. */
export interface RemoteCommand {
  readonly args: readonly string[];
  /** Uploaded to `path` before the command runs. */
  readonly inputs: readonly { readonly local: string; readonly path: string }[];
  /** Downloaded from `path` after the command has succeeded. */
  readonly output: { readonly local: string; readonly path: string } | null;
}

/** The temporary directories of one command on the leader. */
interface RemoteDirectories {
  /** Under /run, so that a key never reaches the manager's disk. */
  readonly memory: string;
  /** For swarm backups, which are encrypted. They could fill /run, which Docker needs. */
  readonly disk: string;
}

const BACKUP_OPTIONS = ['--output', '--from'];
/** The leader has its own directories. */
const PATH_OPTIONS = ['--specs', '--status', '--state'];
/** A swarm backup of a few hundred MB over a slow connection. */
const TRANSFER_TIMEOUT_MS = 30 * 60_000;

/**
 * Rewrites a command line for the leader. An option whose value is `<file>` names an input, except for `--output`.
 */
export function remoteCommandOf(
  command: Command,
  argv: readonly string[],
  { memory, disk }: RemoteDirectories,
): RemoteCommand {
  const args: string[] = [];
  const inputs: { local: string; path: string }[] = [];
  let output: RemoteCommand['output'] = null;
  const rest = [...argv];
  for (let arg = rest.shift(); arg !== undefined; arg = rest.shift()) {
    if (arg === '--') return { args: [...args, arg, ...rest], inputs, output };
    const { option, attached } = optionIn(arg, command.options);
    if (!option?.required) {
      args.push(arg);
      continue;
    }
    const { long = '', flags } = option;
    const value = attached ?? rest.shift() ?? '';
    const file = { local: value, path: `${BACKUP_OPTIONS.includes(long) ? disk : memory}/${option.name()}` };
    if (PATH_OPTIONS.includes(long)) continue;
    if (!flags.endsWith('<file>')) args.push(`${long}=${value}`);
    else if (long === '--output') output = file;
    else {
      inputs.push(file);
      args.push(`${long}=${file.path}`);
    }
  }
  return { args, inputs, output };
}

/** Recognizes `--name`, `--name=value`, `-n` and `-nvalue`. */
function optionIn(arg: string, options: readonly Option[]): { option?: Option | undefined; attached?: string } {
  const [, flag, attached] = /^(--[^=]+)(?:=(.*))?$/s.exec(arg) ?? /^(-[^-])(.+)?$/s.exec(arg) ?? [];
  if (flag === undefined) return {};
  const option = options.find(({ long, short }) => flag === long || flag === short);
  return { option, ...(attached !== undefined && { attached }) };
}

/**
 * Runs a command on the leader, and returns its exit code. It is never repeated: if the connection breaks, the leader
 * may already have accepted the request.
 */
export async function forwardCommand(
  { name: cluster, document }: InstalledCluster,
  command: Command,
  argv: readonly string[],
  paths: Paths,
  context: CliContext,
): Promise<number> {
  const { signal, cwd, stdout, stderr } = context;
  const name = `skep-command.${context.random.id(12)}`;
  const memory = `/run/${name}`;
  const disk = `${INSTALLED_HOME}/${name}`;
  const { inputs, ...remote } = remoteCommandOf(command, argv, { memory, disk });
  const output = remote.output ?? defaultOutput(command, cluster, disk, context);
  for (const { local } of inputs) if (!existsSync(resolve(cwd, local))) throw badInput(`${local}: no such file`);
  if (output && existsSync(resolve(cwd, output.local))) throw badInput(`${output.local} already exists`);

  const servers = await context.servers(document);
  try {
    const managers = { cluster, servers, signal, machines: document.spec.spec.hosts?.machines ?? [], paths };
    const { machine, report, files } = await waitForCopy(
      managers,
      context,
      command.opts<{ survivor?: string }>().survivor,
    );
    const statusOf = async () =>
      parseJson({ parse: (value) => (value as StatusFile).status }, files[`${cluster}.json`] ?? '') ?? undefined;
    const backupsOf = () => listBackupsOn(machine, cluster, servers, context);
    const resolved = await resolveService(command, argv, { statusOf, backupsOf }, context);
    const { args } = remoteCommandOf(command, resolved, { memory, disk });
    const run = (script: string, more = {}, until = signal): Promise<string> =>
      onServer(machine, until, servers.run(machine, { script, limitMs: TRANSFER_TIMEOUT_MS, ...more }, until));
    const hasFiles = inputs.length > 0 || output !== null;
    try {
      if (hasFiles) await run(`install -d -m 700 -o skep-controller ${memory} ${disk}`);
      for (const { local, path } of inputs) await run(`cat >${path}`, { input: createReadStream(resolve(cwd, local)) });
      const uploaded = inputs.map(({ path }) => path).join(' ');
      if (inputs.length > 0) await run(`chown skep-controller ${uploaded} && chmod 600 ${uploaded}`);
      const hasTerminal = context.isStdinTTY && stdout.isTTY;
      const script = scriptOf([...args, ...(output ? [`--output=${output.path}`] : [])], hasTerminal, context);
      const streams = {
        // The command prints the path of its output, which is meaningless here.
        stdout: (text: string) => (output ? stderr : stdout).write(text),
        stderr: (text: string) => stderr.write(text),
      };
      const session = servers.attach(machine, { script, output: hasTerminal ? null : streams }, signal);
      const code = await onServer(machine, signal, session);
      if (code === null)
        throw new CliError(
          `The connection to ${machine} was lost, so the result is unknown. Before you repeat the command, check: ${SKEP.events(cluster)}`,
        );
      // A command or an option that the controller lacks is bad input there.
      if (code === EXIT.badInput && report && isNewerMinor(context.version, report.version))
        printStderr(context, printable(olderControllerHint(cluster, report.version)));
      if (code !== EXIT.success || !output) return code;
      const local = resolve(cwd, output.local);
      const bytes = Buffer.from(await run(`base64 ${output.path}`), 'base64');
      await writeFile(local, bytes, { flag: 'wx', mode: 0o600, flush: true });
      print(context, local);
      return code;
    } finally {
      // Also after Ctrl-C. If the server is gone, so is the key in its memory.
      if (hasFiles) await run(`rm -rf ${memory} ${disk}`, {}, AbortSignal.timeout(10_000)).catch(() => {});
    }
  } finally {
    await servers.close();
  }
}

/** Only the leader may have the repository's credentials. Its error keeps its exit code. */
async function listBackupsOn(machine: string, cluster: string, servers: Servers, context: CliContext) {
  const json: string[] = [];
  const errors: string[] = [];
  const script = scriptOf(['backups', cluster, '--output=json'], false, context);
  const output = { stdout: (text: string) => json.push(text), stderr: (text: string) => errors.push(text) };
  const code = await onServer(machine, context.signal, servers.attach(machine, { script, output }, context.signal));
  const items = parseJson({ parse: (list) => (list as { items?: { service: string }[] }).items }, json.join(''));
  if (code === EXIT.success && items) return items;
  throw new CliError(
    errors.join('').trim() || `${machine} did not list the backups of ${cluster}.`,
    code || EXIT.failure,
  );
}

/** A swarm backup is the only command that writes a file without being given its name. */
function defaultOutput(command: Command, cluster: string, directory: string, { clock }: CliContext) {
  if (command.name() !== 'backup' || command.processedArgs[1] !== undefined || command.opts().to) return null;
  const time = isoTime(clock.now()).replaceAll(/[-:]|\.\d+/g, '');
  return { local: `${cluster}-${time}.skepbackup`, path: `${directory}/output` };
}

function scriptOf(args: readonly string[], hasTerminal: boolean, context: CliContext): string {
  const { NO_COLOR, COLUMNS } = context.env;
  const TZ = Intl.DateTimeFormat().resolvedOptions().timeZone;
  const variables = Object.entries({ SKEP_OPERATOR: operatorOf(context), TZ, NO_COLOR, COLUMNS });
  const assignments = variables.flatMap(([name, value]) => (value ? [`${name}=${value}`] : []));
  const line = ['env', ...assignments, WRAPPER, ...args].map(shellQuote).join(' ');
  if (hasTerminal) return `exec ${line}`;
  // Without a terminal, sshd sends no signal when the connection closes, but stdin ends.
  return `exec 3<&0; ${line} </dev/null 3<&- & pid=$!; { cat <&3; kill $pid; } >/dev/null 2>&1 & exec 3<&-; wait $pid; code=$?; kill $! 2>/dev/null; exit $code`;
}
