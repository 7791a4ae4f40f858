import { type AddCommand, type CommandSetup, print } from '../command.ts';
import { confirmSteps } from '../confirm-steps.ts';
import { badInput } from '../exit.ts';

interface Flags {
  readonly settings?: string;
  readonly zone?: string;
  readonly login: boolean;
  readonly yesIKnow?: string;
}

export const addProvider: AddCommand = (setup) => {
  const group = setup.program
    .command('provider')
    .description('For people who write programs that make machines for provider: cloud.');
  addTest(group, setup);
};

function addTest(group: CommandSetup['program'], { context, action }: CommandSetup): void {
  group
    .command('test')
    .description(
      'Try whether a program does what skep needs. It makes real machines, one or two at a time, and removes them again, also after ^C.',
    )
    .argument('<program>', 'its name as in spec.cloud.program, or the path of its file, such as ./mine')
    .option('--settings <file>', 'what spec.cloud.machine would have, in YAML or JSON: choose the smallest machine')
    .option('--zone <name>', 'the zone for the machines (default: the program chooses)')
    .option('--no-login', 'do not wait until a machine lets skep in by ssh')
    .option('--yes-i-know <program>', 'for scripts: the program again, to agree')
    .action(
      action(async (program: string, flags: Flags) => {
        const [{ readSettings }, { testPlugin }] = await Promise.all([
          import('../provider/read-settings.ts'),
          import('../provider/try-program.ts'),
        ]);
        const settings = flags.settings === undefined ? {} : await readSettings(flags.settings, context.cwd);
        const { zone = null, login: logsIn, yesIKnow: said } = flags;
        const trial = await context.programTrial({ program, settings, zone, logsIn });
        if (trial === null)
          throw badInput(
            `${program}: there is no such program, or it is not executable. A path needs a /, as in ./mine`,
          );
        print(context, `A trial of ${program} makes machines that may cost money:`);
        await confirmSteps({ name: program, steps: await trial.steps(context.signal), said }, context);
        return testPlugin(trial, context);
      }),
    );
}
