import type { Command } from 'commander';
import { badInput } from '../../base/exit.ts';
import { type AddCommand, type CommandSetup, print } from '../command.ts';
import { confirmSteps } from '../confirm-steps.ts';

interface Flags {
  readonly settings?: string;
  readonly zone?: string;
  readonly login: boolean;
  readonly yesIKnow?: string;
}

export const addProvider: AddCommand = (setup) => {
  const group = setup
    .register('provider', { runs: 'here' })
    .description('Tools for authors of plugins that create machines for provider: cloud.');
  addTest(group, setup);
};

function addTest(group: Command, { context, action }: CommandSetup): void {
  group
    .command('test')
    .description(
      'Run conformance tests on a provider plugin. Creates real machines, one or two at a time, and deletes them afterwards, even after Ctrl-C.',
    )
    .argument('<program>', 'plugin name as in spec.cloud.program, or a path such as ./mine')
    .option('--settings <file>', 'YAML or JSON file with the value of spec.cloud.machine; use the smallest machine')
    .option('--zone <name>', 'the zone for the machines (default: chosen by the plugin)')
    .option('--no-login', 'do not wait for SSH login to succeed')
    .option('--yes-i-know <program>', 'skip the prompt by repeating the plugin name')
    .action(
      action(async (program: string, flags: Flags) => {
        const [{ readSettings }, { testPlugin }] = await Promise.all([
          import('../provider/read-settings.ts'),
          import('../provider/try-program.ts'),
        ]);
        const settings = flags.settings === undefined ? {} : await readSettings(flags.settings, context.cwd);
        const { zone = null, login: logsIn, yesIKnow: confirmation } = flags;
        const suite = await context.pluginTest({ program, settings, zone, logsIn });
        if (suite === null)
          throw badInput(
            `${program}: the plugin was not found, or is not executable. A path must contain a /, as in ./mine`,
          );
        print(context, `Testing ${program} creates machines that may incur charges:`);
        await confirmSteps({ name: program, steps: await suite.steps(context.signal), confirmation }, context);
        return testPlugin(suite, context);
      }),
    );
}
