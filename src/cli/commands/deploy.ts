import { resolve } from 'node:path';
import { Option } from 'commander';
import { badInput } from '../../base/exit.ts';
import type { AddCommand } from '../command.ts';
import type { StatusMirror } from '../context.ts';
import { withBusyLine } from '../deploy/busy-line.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { parsePositive, timeoutFlag } from '../flags.ts';
import { operatorOf } from '../operator.ts';

interface Flags extends PathFlags {
  readonly name?: string;
  readonly file?: readonly string[];
  readonly env?: string;
  readonly profile?: readonly string[];
  readonly data?: readonly string[];
  readonly open?: readonly number[];
  readonly route?: readonly string[];
  readonly removeRoute?: readonly string[];
  readonly acmeEmail?: string;
  readonly registryAuth?: true;
  readonly edition?: number;
  readonly build?: boolean;
  readonly push?: true;
  readonly empty?: true;
  readonly secret?: readonly string[];
  readonly replace?: true;
  readonly yes?: true;
  readonly force?: true;
  readonly timeout: number;
  /** No flag: `routeCommand` sets it. */
  readonly mirror?: StatusMirror;
}

const collect = (value: string, previous: readonly string[] = []): readonly string[] => [...previous, value];

function refuseEnvFile(file: string): never {
  throw badInput(`The option for a variables file is --env: pass --env ${file}`);
}

/** The error must not repeat the value. */
function secretsOf({ secret = [] }: Flags): readonly string[] {
  const name = secret.map((text) => /^(?:[^=]*:)?(\w+)=/.exec(text)?.[1]).find(Boolean);
  if (name)
    throw badInput(
      `--secret takes no value, which other processes could read. Export ${name}, and pass --secret ${name}.`,
    );
  return [...new Set(secret)];
}

function buildModeOf({ build, push }: Flags) {
  if (build === false && push) throw badInput('--push cannot be combined with --no-build');
  return push ? ('push' as const) : build === undefined ? undefined : build ? ('build' as const) : ('none' as const);
}

export const addDeploy: AddCommand = ({ register, context, action }) => {
  const command = register('deploy', { runs: 'onStatusCopy', editsFiles: true, needsCurrentStatus: 'toWait' })
    .description(
      "Run a Compose project on a cluster. Builds its images and sends them to the nodes, adds it to the cluster's spec, brings its files to the controller, and waits until it is healthy. Run it again to deploy changes. Never commits.",
    )
    .argument('[name]', 'the cluster (default: the only one that the specs declare)')
    .argument('[directory]', "the project's directory", '.')
    .option('--name <stack>', "the stack's name (default: Compose's project name)")
    .option('-f, --file <file>', "a Compose file, relative to the project's directory; may be repeated", collect)
    // Node.js takes --env-file for itself, wherever it is on the command line.
    .option('--env <file>', "the file with variables, relative to the project's directory (default: .env)")
    .addOption(new Option('--env-file <file>').hideHelp().argParser(refuseEnvFile))
    .option(
      '--secret <name>',
      "with released: true, replace production's version of this file, or set this variable from the shell or a prompt; FILE:VARIABLE chooses its env file; may be repeated",
      collect,
    )
    .option(
      '--profile <profile>',
      "enable a profile, now and in later runs, in place of COMPOSE_PROFILES; '' undoes that; may be repeated",
      collect,
    )
    .option('--data <path>', 'a relative bind that holds data, and becomes a volume; may be repeated', collect)
    .option('--build', 'also build the services that have both build and image, now and in later runs')
    .option('--no-build', 'build nothing, and keep the images of the last run')
    .option('--push', 'push built images to the registry in their image, now and in later runs')
    .option('--empty', 'start with empty volumes, although a data directory has files')
    .option(
      '--open <port>',
      'on AWS: open this published port to the internet; may be repeated',
      (port, previous: readonly number[] = []) => [...previous, parsePositive(port)],
    )
    .option(
      '--route <route>',
      'serve a domain over HTTPS, as HOST[/PATH]=SERVICE:PORT, or redirect it, as HOST=OTHER_HOST; may be repeated',
      collect,
    )
    .option('--remove-route <host>', 'stop serving a domain, a HOST/PATH or a redirect; may be repeated', collect)
    .option('--acme-email <address>', "order certificates from Let's Encrypt with this address, and accept its terms")
    .option('--registry-auth', "send the controller's registry login to the nodes, for private images")
    .option(
      '--edition <number>',
      "change the stack's edition, which selects translation rules and defaults",
      parsePositive,
    )
    .option('-y, --yes', 'do not ask for confirmation')
    .option(
      '--force',
      "accept a moved or renamed project, and the stored secrets of a removed stack; deploy without the Compose files, private files, mounted directories or credentials that the project lacks; remove production's ignored files that this checkout lacks; let --secret or a confirmed edit empty or delete a secret; let a service's name on a shared network also lead to another stack's database, cache or broker; with --yes, replace edited files of the copy",
    )
    .option(
      '--replace',
      "with released: true, undo another directory's release that this checkout does not have, and replace the stack's committed entry with yours",
    )
    .addOption(timeoutFlag('maximum time to wait for the stack'));
  // Commander suggests only options with a similar spelling.
  command.configureOutput({
    ...command.configureOutput(),
    outputError: (text, write) => write(text.includes("'--env-file") ? `${text}(Did you mean --env?)\n` : text),
  });
  // The cluster decides which controller the command talks to, so it must be known before the action is routed.
  command.hook('preAction', async () => {
    const { onlyCluster } = await import('../../operations/deploy/only-cluster.ts');
    command.processedArgs[0] ??= await onlyCluster(pathsOf(command.opts(), context).specs);
  });
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (cluster: string, directory: string, flags: Flags) => {
      const { name, file: files = [], env: envFile, profile: profiles = [], data = [], open = [] } = flags;
      const request = {
        cluster,
        directory: resolve(context.cwd, directory),
        name,
        files,
        envFile,
        profiles,
        data,
        open,
        buildMode: buildModeOf(flags),
        routes: flags.route,
        isPrompted: flags.yes !== true,
        removedRoutes: flags.removeRoute,
        acmeEmail: flags.acmeEmail,
        registryAuth: flags.registryAuth,
        edition: flags.edition,
        isEmptyAccepted: flags.empty === true,
        isForced: flags.force === true,
        secrets: secretsOf(flags),
        isReplacing: flags.replace === true,
        typedArguments: command.parent?.args.slice(1),
        releasedBy: operatorOf(context),
      };
      return withBusyLine(context, async (cli) => {
        const { deploy } = await import('../deploy/deploy.ts');
        return deploy(request, flags.timeout, pathsOf(flags, context), { ...cli, mirror: flags.mirror });
      });
    }),
  );
};
