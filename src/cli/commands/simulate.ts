import { EXIT } from '../../base/exit.ts';
import { type AddCommand, print } from '../command.ts';
import type { CliContext } from '../context.ts';
import { outputOption, parseCount, parsePositive } from '../flags.ts';

interface Flags {
  readonly schedules: number;
  readonly seed: number;
  readonly output: 'text' | 'json';
}

export const addSimulate: AddCommand = ({ register, context, action }) => {
  register('simulate', { runs: 'here' })
    .description(
      "Test a cluster's fault tolerance by simulating machine, API and controller failures. " +
        'Two specs with the same name simulate an upgrade from the first to the second: skep simulate now.yaml next.yaml',
    )
    .argument('<file...>', 'spec files or directories, earlier versions first')
    .option('--schedules <n>', 'number of fault schedules to run', parsePositive, 20)
    .option('--seed <n>', 'seed of the first schedule, incremented for each further schedule', parseCount, 1)
    .addOption(outputOption('text', 'json'))
    .addHelpText('after', '\nExits 1 and prints the trace if skep violates an invariant. A hold is not a violation.')
    .action(
      action(async (files: readonly string[], { schedules, seed, output }: Flags) => {
        const { simulateAll } = await import('../simulate/simulate-all.ts');
        const report = await simulateAll(files, { schedules, seed }, context);
        if (report === null) return EXIT.badInput;
        await printReport(report, output, context);
        return report.clusters.some(({ broken }) => broken.length > 0) ? EXIT.failure : EXIT.success;
      }),
    );
};

type Report = NonNullable<Awaited<ReturnType<typeof import('../simulate/simulate-all.ts').simulateAll>>>;

async function printReport(report: Report, output: Flags['output'], context: CliContext): Promise<void> {
  const { stdout, env } = context;
  if (output === 'json') {
    const { printableJson } = await import('../../report/printable.ts');
    return print(context, printableJson(report));
  }
  const [{ simulationText }, { paintFor, widthOf }] = await Promise.all([
    import('../render/simulation-text.ts'),
    import('../../report/paint.ts'),
  ]);
  print(context, simulationText(report, widthOf(stdout, env), paintFor(stdout, env)));
}
