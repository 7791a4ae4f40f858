import { Option } from 'commander';
import { CLUSTER_RETRIES, JOB_RETRY, type RetrySubject, STACK_RETRY } from '../../model/retry.ts';
import type { AddCommand } from '../command.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { timeoutFlag } from '../flags.ts';

export const addRetry: AddCommand = ({ register, context, action }) => {
  const options = [
    new Option('--stack <stack>', STACK_RETRY),
    new Option('--job <service>', `${JOB_RETRY}, or runs a completed one-shot job again after a confirmation`),
    ...Object.entries(CLUSTER_RETRIES).map(([subject, effect]) => new Option(`--${subject}`, effect)),
  ];
  const command = register('retry', {
    runs: 'onLeader',
    // The other subjects can replace machines.
    mayOmitCluster: (args, _, given) => args.length === 0 && ['stack', 'job'].some((name) => given.includes(name)),
    service: { option: 'job', ifAmbiguous: 'refuse', staysInProject: true },
  })
    .description('Retry what has failed. Each option selects one subject; without one, all of them apply.')
    .argument('[name]', 'the cluster; with --stack or --job, by default the only one that the specs declare');
  for (const option of options)
    command.addOption(option.conflicts(options.flatMap((other) => (other === option ? [] : other.attributeName()))));
  command
    .option('--yes-i-know <name>', 'for a completed job: skip the prompt by repeating the cluster name')
    .addOption(timeoutFlag('for a completed job: stop waiting after this long; the job continues'));
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (cluster: string, flags: PathFlags & { readonly yesIKnow?: string; readonly timeout: number }) => {
      const [subject] = options.flatMap((option) => {
        const value: unknown = command.getOptionValue(option.attributeName());
        return value === undefined
          ? []
          : ((value === true ? option.name() : `${option.name()}/${value}`) as RetrySubject);
      });
      const { requestRetry } = await import('../intents/request-retry.ts');
      const rerun = { confirmation: flags.yesIKnow, timeoutMs: flags.timeout };
      return requestRetry(cluster, subject, pathsOf(flags, context), context, rerun);
    }),
  );
};
