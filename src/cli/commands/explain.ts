import { badInput, EXIT } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { paintFor, widthOf } from '../../report/paint.ts';
import { isAlive, readController, readStatus } from '../../report/status-files.ts';
import { readSpecDirectory, specsNamed } from '../../spec-files/spec-files.ts';
import { type AddCommand, print } from '../command.ts';
import type { CliContext } from '../context.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { OPTIONAL_CLUSTER } from '../registration.ts';
import { explainText } from '../render/explain.ts';

export const addExplain: AddCommand = ({ register, context, action }) => {
  const command = register('explain', {
    runs: 'onLeader',
    mayOmitCluster: (args) => args.length <= 1,
    service: { ifAmbiguous: 'useProjectName' },
  })
    .description(
      "Explain a cluster's state, its cause, the next steps and what you can do. For a service: why it fails, with the last log lines of the failed task.",
    )
    .argument('[name]', OPTIONAL_CLUSTER)
    .argument('[service]', 'the service to diagnose, e.g. web or shop_web');
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (name: string, service: string | undefined, flags: PathFlags) => {
      if (service !== undefined) return diagnoseService(name, service, pathsOf(flags, context), context);
      const { stdout, env, clock } = context;
      const { specs, status } = pathsOf(flags, context);
      const file = await readStatus(status, name);
      if (file === null) {
        const isDeclared = specsNamed(await readSpecDirectory(specs), name).length > 0;
        throw badInput(
          isDeclared
            ? `${name} is declared, but no controller has observed it yet. Start one: ${SKEP.run()}`
            : `cluster ${name} not found: no spec in ${specs}, no status in ${status}`,
        );
      }
      const alive = isAlive(await readController(status), clock.now());
      print(context, explainText(file, { now: clock.now(), alive }, widthOf(stdout, env), paintFor(stdout, env)));
      return EXIT.success;
    }),
  );
};

async function diagnoseService(cluster: string, service: string, paths: Paths, context: CliContext): Promise<number> {
  const [
    { withService },
    { explainService },
    { readFailureOutput, readStartingOutput },
    { redactOutput },
    { blamedTaskOf },
  ] = await Promise.all([
    import('../services/with-service.ts'),
    import('../services/explain-service.ts'),
    import('../../operations/services/logs.ts'),
    import('../services/redact-output.ts'),
    import('../../operations/services/details.ts'),
  ]);
  const { stdout, env, clock, signal } = context;
  return withService({ cluster, service, paths }, context, async (details, access) => {
    const task = blamedTaskOf(details);
    const log = task
      ? await readFailureOutput(access, task, signal)
      : { lines: [], hint: null, healthCheckOutput: null };
    // A task that never became healthy has not failed, but the output of its health check says why.
    const hasFailed = details.failingTask || task?.state === 'failed';
    const raw = hasFailed ? log : { ...log, healthCheckOutput: await readStartingOutput(access, details, signal) };
    const output = await redactOutput(raw, { cluster, service: details, paths }, context);
    const layout = { now: clock.now(), width: widthOf(stdout, env), paint: paintFor(stdout, env) };
    print(context, explainService(cluster, details, output, layout, access.file.status.imageLabels));
    return details.unavailable === null ? EXIT.success : EXIT.failure;
  });
}
