import { join, relative } from 'node:path';
import { EXIT } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import type { RunOptions } from '../../model/run-options.ts';
import { writeDemo } from '../../operations/demo/demo.ts';
import { findExistingClusters } from '../../operations/demo/existing-clusters.ts';
import { printable } from '../../report/printable.ts';
import { readFleet } from '../../report/status-files.ts';
import { nameList } from '../../report/words.ts';
import { print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { drawLive } from '../live.ts';

/** `npm start`: reports which provider the demo uses, then runs the controller with a live view. */
export async function runDemo(options: RunOptions, context: CliContext): Promise<number> {
  const { stdout, env, clock, signal, cwd } = context;
  const { specs, status } = options.paths;
  const probe = async () => {
    const { chooseDemoEnvironment } = await import('../../operations/demo/choose-environment.ts');
    return chooseDemoEnvironment(options.paths, context);
  };
  const findExisting = () => findExistingClusters(options, context);
  const program = isInClone(env) ? 'node bin/skep.js' : 'skep';
  print(
    context,
    await writeDemo({ paths: options.paths, displayPath: relative(cwd, specs) || '.', probe, findExisting, program }),
  );
  const controller = new AbortController();
  let drawing: Promise<void> | null = null;
  /** The tree is redrawn in place, so all other output must come first. */
  const onWebUi = (link: string | null): void => {
    if (link !== null) print(context, `Web page: ${link}`);
    else if (options.web) {
      const { host, port } = options.web;
      const log = join(options.paths.state, 'skep.log');
      print(
        context,
        `No web page: ${host}:${port} is in use by another process or another skep. See ${log} for details`,
      );
    }
    print(context, 'Ctrl-C stops skep, not the clusters. To delete them, delete their spec files while skep runs.');
    drawing = drawLive({
      statusDir: status,
      stdout,
      env,
      clock,
      signal: controller.signal,
      isControllerInProcess: true,
    });
  };
  let code: number = EXIT.failure;
  try {
    code = await context.runController(options, signal, onWebUi);
    if (code !== EXIT.success)
      printStderr(context, `Ended with errors; see the log: ${join(options.paths.state, 'skep.log')}`);
  } finally {
    controller.abort();
    await drawing;
  }
  print(context, await exitHints(status, env));
  return code;
}

/** `npm start` runs in a clone, where skep is not on the PATH. */
const isInClone = (env: CliContext['env']): boolean => env.npm_lifecycle_event === 'start';

/** Clusters keep running after skep exits, so explain how to resume managing them and how to delete them. */
async function exitHints(statusDir: string, env: CliContext['env']): Promise<readonly string[]> {
  const { clusters } = await readFleet(statusDir);
  const running = clusters.filter((file) => file.status.phase !== 'Deleted').map((file) => file.metadata.name);
  const [first] = running;
  const summary = first
    ? [
        `skep has exited. Its clusters keep running: ${nameList(running)}.`,
        `  ${SKEP.run()}: resumes managing them`,
        `  ${SKEP.rm(first)} && ${SKEP.runOnce()}: deletes ${first}`,
      ]
    : ['skep has exited. No clusters remain.'];
  return [
    ...summary,
    `  ${SKEP.doctor('root@SERVER')}: checks an existing swarm without changing it`,
    ...(isInClone(env) ? ['In this clone, run node bin/skep.js instead of skep, or first run: npm link'] : []),
  ].map(printable);
}
