import { badInput, EXIT } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import { isPending, type Planned, refusalOf } from '../../operations/preview/planned.ts';
import { printable, printableJson } from '../../report/printable.ts';
import type { ControllerFiles } from '../../spec-files/delivery/release-store.ts';
import { formatValidationErrors, type LocatedSpec } from '../../spec-files/spec-files.ts';
import { type AddCommand, print, printStderr } from '../command.ts';
import type { CliContext, StatusMirror } from '../context.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { outputOption } from '../flags.ts';

interface Flags extends PathFlags {
  readonly output: 'text' | 'json' | 'markdown';
  readonly detailedExitcode?: true;
  readonly showSpec?: true;
  readonly observed?: string;
  readonly changeSets?: true;
  /** Not a flag: `routeCommand` sets it. */
  readonly mirror?: StatusMirror;
}

export const addPlan: AddCommand = ({ register, context, action }) => {
  const command = register('plan', { runs: 'onStatusCopy', coversAllClusters: true })
    .description('Show what the controller would do, step by step, and why. Changes no cluster.')
    .argument('[file...]', 'spec files, directories or cluster names (default: all of --specs)')
    .addOption(outputOption('text', 'json', 'markdown'))
    .option('--detailed-exitcode', 'exit 3 when changes are pending (terraform uses 2 there; here 2 is bad input)')
    .option('--show-spec', 'print the specs with all defaults filled in, without planning')
    .option(
      '--observed <path>',
      'plan from a status file or a directory of them instead of observing the cluster; needs no controller or credentials',
    )
    .option('--change-sets', 'also preview CloudFormation changes, by creating and then deleting change sets');
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (files: readonly string[], flags: Flags) => {
      const paths = pathsOf(flags, context);
      if (flags.showSpec) {
        const { showSpecs } = await import('../plan/show-spec.ts');
        return showSpecs(files.length === 0 ? [paths.specs] : files, paths.specs, flags.output, context);
      }
      const { collectPlans } = await import('../../operations/preview/collect.ts');
      const { observed = null, changeSets = false } = flags;
      if (observed !== null && changeSets)
        throw badInput('--change-sets cannot be used with --observed, which does not query the provider');
      const { readExpectedSpec } = await import('../remote/expected-spec.ts');
      const planned: LocatedSpec[] = [];
      const downloaded = new Map<LocatedSpec, ControllerFiles>();
      function merge(located: LocatedSpec) {
        planned.push(located);
        return readExpectedSpec(located, 'push', paths, context, { onRead: (read) => downloaded.set(located, read) });
      }
      const { plans, errors, uncompared } = await collectPlans({ files, observed, changeSets, merge }, paths, context);
      const errorLines = formatValidationErrors(errors);
      for (const line of errorLines) printStderr(context, line);
      await printPlans(plans, errorLines, flags.output, context);
      if (planned.some(({ document }) => document.spec?.spec.controller)) {
        const { reportUnsentEdits } = await import('../remote/unsent-edits.ts');
        await reportUnsentEdits(planned, 'plan', paths, { ...context, mirror: flags.mirror }, downloaded);
      }
      for (const name of uncompared)
        printStderr(
          context,
          `${name}: The spec's files were not compared with the controller's, because --observed reads only a status. To compare them: ${SKEP.status(name)}`,
        );
      const refused = plans.filter((plan) => refusalOf(plan) !== null);
      for (const plan of refused)
        printStderr(context, printable(`${plan.location}: the controller would refuse this spec: ${refusalOf(plan)}`));
      if (errors.length > 0 || refused.length > 0) return EXIT.badInput;
      if (plans.some(({ observationErrors }) => observationErrors.length > 0)) {
        printStderr(
          context,
          flags.observed === undefined
            ? 'skep could not observe everything, so the plan may be inaccurate. To plan from a saved status: --observed STATUS.json'
            : 'skep could not observe everything when it wrote that status, so the plan may be inaccurate. Use a newer status file.',
        );
        return EXIT.failure;
      }
      return flags.detailedExitcode && plans.some(isPending) ? EXIT.pending : EXIT.success;
    }),
  );
};

async function printPlans(
  plans: readonly Planned[],
  errorLines: readonly string[],
  output: Flags['output'],
  context: CliContext,
): Promise<void> {
  const { stdout, env } = context;
  if (output === 'json') {
    const { planJson } = await import('../render/plan-json.ts');
    return print(context, printableJson(planJson(plans)));
  }
  if (output === 'markdown') {
    const { planMarkdown } = await import('../render/plan-markdown.ts');
    return print(context, planMarkdown(plans, errorLines));
  }
  const [{ planText }, { paintFor, widthOf }] = await Promise.all([
    import('../render/plan-text.ts'),
    import('../../report/paint.ts'),
  ]);
  print(context, planText(plans, widthOf(stdout, env), paintFor(stdout, env), errorLines.length > 0));
}
