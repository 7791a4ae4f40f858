import type { Paths } from '../../model/paths.ts';
import type { DeployContext } from '../../operations/deploy/deploy-context.ts';
import { printable } from '../../report/printable.ts';
import { print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { openNodes, openProvider } from '../swarm/open-cluster.ts';

/** Runs `use` with the context for the steps of `skep deploy`, and then closes the connections that they opened. */
export async function withDeployContext<T>(
  cluster: string,
  paths: Paths,
  context: CliContext,
  use: (context: DeployContext) => Promise<T>,
): Promise<T> {
  let nodes: ReturnType<typeof openNodes> | undefined;
  let provider: ReturnType<typeof openProvider> | undefined;
  const { cwd, env, signal, clock, stderr } = context;
  const cleanUps: (() => Promise<void>)[] = [];
  try {
    return await use({
      cwd,
      env,
      signal,
      clock,
      stderr,
      isTerminal: context.stderr.isTTY === true,
      print: (lines) => print(context, [lines].flat().map(printable)),
      warn(lines) {
        for (const line of [lines].flat()) printStderr(context, printable(line));
      },
      showProgress: stderr.showProgress,
      ask: (question) => context.ask(question),
      defer: (cleanUp) => void cleanUps.push(cleanUp),
      nodes: () => (nodes ??= openNodes(cluster, paths, context)),
      provider: () => (provider ??= openProvider(cluster, paths, context, { allowSimulated: true })),
    });
  } finally {
    for (const cleanUp of cleanUps) await cleanUp();
    for (const opened of [nodes, provider]) await (await opened?.catch(() => undefined))?.provider.close();
  }
}
