import type { Command } from 'commander';
import { EXIT } from '../base/exit.ts';
import { type AddCommand, type CommandSetup, print } from './command.ts';
import { addAdopt } from './commands/adopt.ts';
import { addAgent } from './commands/agent.ts';
import { addBackup } from './commands/backup.ts';
import { addBackups } from './commands/backups.ts';
import { addCloudFormation } from './commands/cloudformation.ts';
import { addCompletion } from './commands/completion.ts';
import { addConnect } from './commands/connect.ts';
import { addCrash } from './commands/crash.ts';
import { addCreate } from './commands/create.ts';
import { addDeploy } from './commands/deploy.ts';
import { addDeployments } from './commands/deployments.ts';
import { addDocker } from './commands/docker.ts';
import { addDoctor } from './commands/doctor.ts';
import { addEvents } from './commands/events.ts';
import { addExec } from './commands/exec.ts';
import { addExplain } from './commands/explain.ts';
import { addForward } from './commands/forward.ts';
import { addInit } from './commands/init.ts';
import { addInstall } from './commands/install.ts';
import { addInstalled } from './commands/installed.ts';
import { addLogs } from './commands/logs.ts';
import { addLs } from './commands/ls.ts';
import { addMove } from './commands/move.ts';
import { addPlan } from './commands/plan.ts';
import { addProvider } from './commands/provider.ts';
import { addPs } from './commands/ps.ts';
import { addPush } from './commands/push.ts';
import { addReboot } from './commands/reboot.ts';
import { addRecover } from './commands/recover.ts';
import { addRelease } from './commands/release.ts';
import { addReplaced } from './commands/replaced.ts';
import { addRequests } from './commands/requests.ts';
import { addRestart } from './commands/restart.ts';
import { addRestore } from './commands/restore.ts';
import { addRetry } from './commands/retry.ts';
import { addRm } from './commands/rm.ts';
import { addRollback } from './commands/rollback.ts';
import { addRun } from './commands/run.ts';
import { addScale } from './commands/scale.ts';
import { addSchema } from './commands/schema.ts';
import { addSecrets } from './commands/secrets.ts';
import { addSetImage } from './commands/set-image.ts';
import { addSimulate } from './commands/simulate.ts';
import { addStatus } from './commands/status.ts';
import { addTrust } from './commands/trust.ts';
import { addUninstall } from './commands/uninstall.ts';
import { addUp } from './commands/up.ts';
import { addUpdate } from './commands/update.ts';
import { addValidate } from './commands/validate.ts';
import { addVolumes } from './commands/volumes.ts';
import { addWait } from './commands/wait.ts';
import { addWeb } from './commands/web.ts';
import type { CliContext } from './context.ts';
import { withFirstStep } from './first-step.ts';
import { allCommandsHelp, assertNoForeignCommand, commonHelp } from './help.ts';
import { withDefaultCluster } from './names/default-cluster.ts';
import { createProgram, exitCodeHelp, exitCodeOf } from './program.ts';
import { registerIn } from './registration.ts';
import { guardAccount } from './remote/account-guard.ts';
import { routeCommand, withFleetStatuses } from './remote/route-command.ts';
import { refuseRepeatedItems } from './repeated-flags.ts';
import { separateCommand } from './separate-command.ts';

const COMMANDS: readonly AddCommand[] = [
  addRun,
  addValidate,
  addSchema,
  addPlan,
  addSimulate,
  addCrash,
  addStatus,
  addPs,
  addExplain,
  addEvents,
  addWait,
  addLs,
  addCreate,
  addUp,
  addInit,
  addAdopt,
  addInstall,
  addDeploy,
  addPush,
  addWeb,
  addUninstall,
  addRelease,
  addTrust,
  addRestart,
  addReboot,
  addScale,
  addUpdate,
  addSetImage,
  addRollback,
  addDeployments,
  addVolumes,
  addRm,
  addRequests,
  addRetry,
  addExec,
  addLogs,
  addForward,
  addDocker,
  addConnect,
  addDoctor,
  addBackup,
  addBackups,
  addReplaced,
  addSecrets,
  addRestore,
  addMove,
  addRecover,
  addCloudFormation,
  addProvider,
  addAgent,
  addCompletion,
  addInstalled,
];

/**
 * Runs one command line and returns its exit code without exiting the process. Rejects only on a bug in skep.
 * @param argv the arguments after the program name
 */
export async function runCli(argv: readonly string[], unguarded: CliContext): Promise<number> {
  const { context, select } = guardAccount(unguarded);
  let exitCode: number = EXIT.success;
  let fullArgv = argv;
  const program = buildProgram(context, (run) => async (...args) => {
    // Commander passes the command itself after its arguments and options.
    const command = args.at(-1) as Command;
    select(command);
    exitCode = await routeCommand(command, fullArgv, context, run).catch(async (error: unknown) => {
      throw await withFirstStep(error, command, context);
    });
  });
  if (argv.length === 0 && !context.stdout.isTTY) {
    context.stderr.write(program.helpInformation());
    return EXIT.badInput;
  }
  try {
    if (argv.length === 0) {
      const { overview } = await import('./overview.ts');
      return await withFleetStatuses(context, async (status) => {
        print(context, await overview({ ...context, env: { ...context.env, SKEP_STATUS: status } }));
        return EXIT.success;
      });
    }
    if (argv.length === 2 && ['help', '--help', '-h'].includes(argv[0] ?? '') && argv[1] === '--all') {
      print(context, allCommandsHelp(program));
      return EXIT.success;
    }
    if (argv[0] === '__complete') {
      const { complete } = await import('./completion/complete.ts');
      print(context, await complete(argv.slice(1), program, context));
      return EXIT.success;
    }
    assertNoForeignCommand(argv[0]);
    fullArgv = await withDefaultCluster(argv, program, context);
    await program.parseAsync(separateCommand(fullArgv, program), { from: 'user' });
    return exitCode;
  } catch (error) {
    return exitCodeOf(error, context);
  }
}

/** Builds the commander program with all commands registered. */
export function buildProgram(context: CliContext, action: CommandSetup['action']): Command {
  const program = createProgram(context);
  for (const add of COMMANDS) add({ register: registerIn(program), context, action });
  for (const command of program.commands.flatMap((parent) => [parent, ...parent.commands])) {
    command.addHelpText('after', `\n${exitCodeHelp(command.name())}`);
    refuseRepeatedItems(command);
  }
  // Set last, because commands inherit the settings that exist when they are added.
  return program.configureHelp({ formatHelp: commonHelp });
}
