import { Option } from 'commander';
import type { AddCommand } from '../command.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { timeoutFlag } from '../flags.ts';

interface Flags extends PathFlags {
  readonly to?: string;
  readonly service?: readonly string[];
  readonly cancel?: true;
  readonly yesIKnow?: string;
  readonly timeout: number;
}

export const addRollback: AddCommand = ({ register, context, action }) => {
  const command = register('rollback', {
    runs: 'onLeader',
    // A rollback without a risk asks nothing, so the command alone must not start one.
    mayOmitCluster: (args) => args.length === 1,
  })
    .description(
      'Return a stack to its last healthy deployment, and wait until its services run. Shows the changes first, and in a terminal asks if they have a risk. The stack stays there until its files change. Jobs do not run again.',
    )
    .argument('[name]', 'the cluster; with a stack, by default the only one that the specs declare')
    .argument('[stack]', 'the stack; by default, the only one, or the only one that is failing')
    .option('--to <deployment>', 'one of the last five healthy deployments, by its commit or its ID')
    .option(
      '--service <service>',
      'roll back only this service; may be repeated',
      (name: string, earlier: readonly string[] = []) => [...earlier, name],
    )
    .addOption(new Option('--cancel', 'end the rollback, and deploy the files again').conflicts(['to', 'service']))
    .option('--yes-i-know <name>', 'accept the risks by repeating the cluster name')
    .addOption(timeoutFlag('stop waiting after this long; the rollback continues'));
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (cluster: string, stack: string | undefined, flags: Flags) => {
      const { runRollback } = await import('../releases/run-rollback.ts');
      const { to, service: services, cancel: isCancel = false, yesIKnow: confirmation, timeout: timeoutMs } = flags;
      const request = { cluster, stack, to, services, isCancel, confirmation, timeoutMs };
      return runRollback(request, pathsOf(flags, context), context);
    }),
  );
};
