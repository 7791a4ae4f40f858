import { resolve } from 'node:path';
import { Argument, InvalidArgumentError } from 'commander';
import { SKEP } from '../../model/commands.ts';
import type { AddCommand } from '../command.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { timeoutFlag } from '../flags.ts';
import { parseServer, type SshFlags, sshSettingsOf, withSshOptions } from '../ssh-options.ts';

interface Flags extends PathFlags, SshFlags {
  readonly name?: string;
  readonly replace?: string;
  readonly dockerVersion?: string;
  readonly archive?: readonly string[];
  readonly publicNetwork?: true;
  readonly yesIKnow?: string;
  readonly timeout: number;
}

export const addInit: AddCommand = ({ register, context, action }) => {
  const command = register('init', { runs: 'here', editsFiles: true, needsNoSpec: true })
    .showHelpAfterError(`For example: ${SKEP.init('root@203.0.113.11')}`)
    .description(
      'Turn your own servers into a managed cluster. After you confirm its plan, skep installs Docker where it is missing, creates or adopts the swarm, writes the cluster spec and installs the controller. Running containers keep running. Run it again to finish an interrupted setup, to add servers, or to replace a lost one.',
    )
    .addArgument(
      new Argument('<servers...>', 'SSH destinations, with root or passwordless sudo').argParser(
        (text, before: readonly string[] = []) => [...before, parseServer(text)],
      ),
    )
    .option('--name <name>', 'the cluster (default: the one that the specs declare, or prod)')
    .option(
      '--replace <name>',
      'a permanently lost server, whose place the new one takes, in a new swarm if it was the only one. No data is restored or discarded',
    );
  withSshOptions(command)
    .option('--docker-version <version>', 'the version to install if no server has Docker', parseVersion)
    .option(
      '--archive <file>',
      'install this release instead of the running skep. Repeat for each processor',
      (file: string, before: readonly string[] = []) => [...before, file],
    )
    .option('--public-network', "confirm that you limit the swarm's ports on servers with a public address")
    .option('--yes-i-know <name>', 'skip the prompt by repeating the cluster name')
    .addOption(timeoutFlag('maximum time to wait for the nodes'));
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (destinations: readonly string[], flags: Flags) => {
      const { init } = await import('../init/init.ts');
      const request = {
        destinations,
        name: flags.name,
        replace: flags.replace,
        ssh: sshSettingsOf(flags, context.cwd),
        dockerVersion: flags.dockerVersion,
        archives: (flags.archive ?? []).map((file) => resolve(context.cwd, file)),
      };
      const options = {
        isPublicNetworkAccepted: flags.publicNetwork === true,
        yesIKnow: flags.yesIKnow,
        timeoutMs: flags.timeout,
      };
      return init(request, options, pathsOf(flags, context), context);
    }),
  );
};

function parseVersion(text: string): string {
  if (/^\d+\.\d+(\.\d+)?$/.test(text)) return text;
  throw new InvalidArgumentError('Allowed: a version such as 29.8.1.');
}
