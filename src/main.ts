import { spawn } from 'node:child_process';
import { setMaxListeners } from 'node:events';
import { readFileSync } from 'node:fs';
import process from 'node:process';
import type { AgentTimes } from './agent/agent-options.ts';
import { systemClock } from './base/clock.ts';
import { EXIT, Interrupted } from './base/exit.ts';
import { armFailpoints, noFailpoint } from './base/failpoint.ts';
import { systemRandom } from './base/random.ts';
import type { CliContext } from './cli/context.ts';
import { LEASE_TIMES, type LeaseTimes } from './controller/loop/lease-times.ts';
import type { Installation } from './main/installed/environment.ts';
import { lossyLines, resultOutput } from './main/outputs.ts';
import { defaultOwner } from './main/owner.ts';
import { promptUser } from './main/prompt-user.ts';
import { buildConnector, buildProvider } from './main/providers.ts';
import type { Masters } from './providers/remote/ssh/log-in.ts';
import type { SharedLogins } from './providers/remote/ssh/shared-logins.ts';

/** Test-only settings: shorter timings, and failpoints at which the process kills itself. */
export interface Overrides {
  readonly lease?: Partial<LeaseTimes>;
  readonly agent?: Partial<AgentTimes>;
  /** See `base/failpoint.ts`. */
  readonly failpoints?: string | undefined;
}

/**
 * Commands that handle SIGHUP, to remove their sockets when the terminal closes. Others may outlive the terminal, as
 * `nohup` expects.
 */
const SIGHUP_COMMANDS: readonly string[] = ['connect', 'docker', 'exec', 'forward', 'logs'];

/**
 * The composition root: the only place that creates real clocks, clients and stores. Returns the exit code.
 * @param argv the arguments after the program name
 */
export async function main(argv: readonly string[], overrides: Overrides = {}): Promise<number> {
  const { version } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8')) as {
    version: string;
  };
  const stop = new AbortController();
  // Every pending sleep and request listens to this signal.
  setMaxListeners(0, stop.signal);
  const stopSignals: readonly NodeJS.Signals[] = [
    'SIGINT',
    'SIGTERM',
    ...(SIGHUP_COMMANDS.includes(argv[0] ?? '') ? ['SIGHUP' as const] : []),
  ];
  for (const name of stopSignals) process.once(name, () => stop.abort(new Interrupted(name)));
  const failpoint = overrides.failpoints ? armFailpoints(overrides.failpoints, dieAt) : noFailpoint;
  const { env } = process;
  const stdout = resultOutput(process.stdout);
  const log = lossyLines(process.stderr);
  const installation = env.SKEP_INSTALLED ? await enterInstallation(env.SKEP_INSTALLED, log) : undefined;
  if (installation === null) return EXIT.badInput;
  /** False for the controller, whose output is not a result and does not affect its exit code. */
  let outputIsResult = true;
  const deps = {
    version,
    table: env.SKEP_TABLE || undefined,
    variable: (name: string) => env[name],
    clock: systemClock,
    random: systemRandom,
    failpoint,
    log,
  };
  let logins: Promise<SharedLogins> | undefined;
  // On a manager, the provider chooses among keys and routes of its own.
  const masters: Masters | undefined = installation
    ? undefined
    : {
        async masterOf(target, isFirstContact) {
          logins ??= import('./providers/remote/ssh/shared-logins.ts').then(({ createSharedLogins }) =>
            createSharedLogins(systemClock),
          );
          return (await logins).masterOf(target, isFirstContact);
        },
      };
  const context: CliContext = {
    stdout,
    stderr: { write: log, isTTY: process.stderr.isTTY === true, columns: () => process.stderr.columns },
    isStdinTTY: process.stdin.isTTY === true,
    env,
    cwd: process.cwd(),
    clock: systemClock,
    random: systemRandom,
    version,
    pid: process.pid,
    signal: stop.signal,
    spawn,
    ask: (question, options) => promptUser(question, stop.signal, undefined, undefined, options?.isHidden),
    defaultOwner: ({ specs, status }) => defaultOwner(specs, status),
    async provider(kind, owner, paths) {
      const { state, specs, table: stateTable } = paths;
      const provider = await buildProvider(kind, {
        ...deps,
        ...paths.instances?.[owner],
        owner,
        state,
        stateTable,
        specs,
        masters,
      });
      const { ignoreState } = await import('./controller/store/ignore-in-git.ts');
      // A provider creates the state directory when it first stores how to reach a machine.
      return { ...provider, close: () => provider.close().finally(() => ignoreState(paths)) };
    },
    connector: (kind, owner, { state, specs, table: stateTable }) =>
      buildConnector(kind, { ...deps, owner, state, stateTable, specs, masters }),
    async servers(document) {
      const [{ createServers }, { sshOf }] = await Promise.all([
        import('./providers/hosts/servers.ts'),
        import('./providers/hosts/declare.ts'),
      ]);
      return createServers(
        document.spec.spec.hosts?.machines ?? [],
        sshOf(document, process.cwd()),
        systemClock,
        masters,
      );
    },
    resolveHost: async (...args) => (await import('./base/resolve-host.ts')).resolveHost(...args),
    servesHost: async (...args) => (await import('./base/serves-host.ts')).servesHost(...args),
    logOut: async () => (await logins)?.logOut(),
    async runController(options, signal, onPage) {
      outputIsResult = false;
      const lease = { ...LEASE_TIMES, ...overrides.lease };
      if (installation) {
        const { runInstalled } = await import('./main/installed/run-installed.ts');
        return runInstalled(options, { ...deps, ...installation, pid: process.pid, lease }, signal);
      }
      if (env.SKEP_CONTROLLER_OF) {
        const { runOnInstance } = await import('./main/run-on-instance.ts');
        return runOnInstance(options, { ...deps, pid: process.pid, lease }, signal);
      }
      const { runSkep } = await import('./main/run-skep.ts');
      return runSkep(options, { ...deps, pid: process.pid, lease }, signal, onPage);
    },
    async awsAccount(region) {
      const { openAwsAccount } = await import('./providers/aws/launcher/open-account.ts');
      return openAwsAccount(region, { ...deps, signal: stop.signal });
    },
    async runAgent(options, signal) {
      if (options.selfTest) {
        const { runInstanceSelfTest } = await import('./main/run-self-test.ts');
        stdout.write(
          `${JSON.stringify(await runInstanceSelfTest(options.selfTest, options, { ...deps, env }, signal))}\n`,
        );
        return EXIT.success;
      }
      const { runSkepAgent } = await import('./main/run-agent.ts');
      const { AGENT_TIMES } = await import('./agent/agent-options.ts');
      const times = { ...AGENT_TIMES, ...overrides.agent };
      const dockerHost = env.DOCKER_HOST || undefined;
      const metadataEndpoint = env.AWS_EC2_METADATA_SERVICE_ENDPOINT || undefined;
      return runSkepAgent(options, { ...deps, dockerHost, metadataEndpoint, times }, signal);
    },
    async sharedState(table, owner, region) {
      const { openTableState } = await import('./main/table-state.ts');
      return openTableState(table, owner, { ...deps, ...(region && { region }) });
    },
    async hostPreflight(paths) {
      const [{ createHostPreflight }, { findEngine }] = await Promise.all([
        import('./providers/local/doctor/preflight.ts'),
        import('./main/local-engine.ts'),
      ]);
      const onProgress = (text: string): void => log(`${text}\n`);
      const owner = env.SKEP_OWNER || defaultOwner(paths.specs, paths.status);
      const find = (signal: AbortSignal) => findEngine({ ...deps, owner, state: paths.state }, signal);
      return createHostPreflight({ find, clock: systemClock, random: systemRandom, onProgress });
    },
    async pluginTest(request) {
      const { createPluginTest } = await import('./providers/cloud/plugin-test/plugin-test.ts');
      return createPluginTest(request, { cwd: process.cwd(), env, clock: systemClock });
    },
    async openRegion(options) {
      const { findRegion } = await import('./main/find-region.ts');
      return findRegion(options, deps, stop.signal);
    },
    async simulate(request, onDone, signal) {
      const { simulateCluster } = await import('./simulation/fault-tolerance/simulate-cluster.ts');
      return simulateCluster(request, onDone, signal);
    },
  };
  const run =
    argv[0] === 'exec' ? (await import('./cli/run-exec.ts')).runExec : (await import('./cli/run-cli.ts')).runCli;
  const exitCode = await run(argv, context).finally(async () => (await logins)?.close());
  const writeError = await stdout.settle();
  if (writeError === null || !outputIsResult) return exitCode;
  log(`The result could not be written in full: ${writeError}\n`);
  return EXIT.failure;
}

/** Points this process at the files of the installed copy. Returns null, after reporting why, if that fails. */
async function enterInstallation(home: string, log: (line: string) => void): Promise<Installation | null> {
  const { environmentOf, readInstallation } = await import('./main/installed/environment.ts');
  try {
    const installation = readInstallation(home);
    Object.assign(process.env, environmentOf(installation));
    return installation;
  } catch (error) {
    log(`${(error as Error).message}\n`);
    return null;
  }
}

function dieAt(name: string): void {
  // Written synchronously, because the next line kills the process.
  process.stderr.write(`failpoint ${name}\n`);
  process.kill(process.pid, 'SIGKILL');
}
