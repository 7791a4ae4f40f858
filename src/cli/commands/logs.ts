import { badInput } from '../../base/exit.ts';
import { isSimulated } from '../../model/provider-traits.ts';
import type { AddCommand } from '../command.ts';
import type { StatusMirror } from '../context.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { OPTIONAL_CLUSTER } from '../registration.ts';
import { dockerFlags } from '../tasks/docker-flags.ts';
import { parseLogTime } from '../tasks/log-time.ts';

interface Flags extends PathFlags {
  readonly node?: string;
  readonly previous?: true;
  readonly follow?: true;
  readonly since?: string;
  readonly until?: string;
  readonly tail?: string;
  readonly timestamps?: true;
  /** No flag: `routeCommand` sets it. */
  readonly mirror?: StatusMirror;
}

export const addLogs: AddCommand = ({ register, context, action }) => {
  const command = register('logs', {
    runs: 'onStatusCopy',
    usesEngines: true,
    mayOmitCluster: (args) => args.length === 1,
    service: { ifAmbiguous: 'useProjectName' },
  })
    .description(
      'Show the logs of all replicas of a service, or of one task, like docker logs, e.g. skep logs web --follow. With --since or --until, the logs include the earlier containers that the servers still have. If several replicas match, each line starts with its task and node.',
    )
    .argument('[name]', OPTIONAL_CLUSTER)
    .argument('<task>', 'a service, or one of its tasks: web.2 or shop_web.2')
    .option('--node <name>', 'only tasks on this node')
    .option('-p, --previous', 'show the last task of each replica that exited, even if a new one is running')
    .option('--details', 'show extra details that the logging driver keeps')
    .option('-f, --follow', 'keep printing new output, also of the tasks that replace these')
    .option(
      '--since <time>',
      'only lines after this timestamp or relative time, e.g. 2026-12-21T13:23:37Z, 42m or 2d',
      parseLogTime,
    )
    .option('-n, --tail <lines>', 'only the last lines of each replica')
    .option('-t, --timestamps', 'show timestamps')
    .option('--until <time>', 'only lines before this timestamp or relative time', parseLogTime);
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (name: string, task: string, flags: Flags) => {
      const [{ expectStatus, openNodes, openProvider }, { showLogs }] = await Promise.all([
        import('../swarm/open-cluster.ts'),
        import('../tasks/show-logs.ts'),
      ]);
      const { node, since, until, tail, previous = false, follow = false } = flags;
      const options = dockerFlags(command, ['--node', '--previous', '--specs', '--status', '--state']);
      const paths = pathsOf(flags, context);
      async function readStatus() {
        await flags.mirror?.refresh();
        return expectStatus(name, paths).catch(() => null);
      }
      const request = { task, node, previous, follow, since, until, tail, options, readStatus };
      if (!isSimulated((await expectStatus(name, paths)).status.provider)) {
        const nodes = await openNodes(name, paths, context);
        return showLogs(request, nodes, context).finally(() => nodes.provider.close());
      }
      const connection = await openProvider(name, paths, context, { allowSimulated: true });
      try {
        const { services } = connection.provider;
        if (!services) return await showLogs(request, connection, context);
        const isPlain = node === undefined && !previous && (since ?? until) === undefined;
        if (!isPlain) throw badInput(`${name} is simulated: its logs support only --tail, --follow and --timestamps.`);
        const { showSimulatedLogs } = await import('../services/simulated-logs.ts');
        return await showSimulatedLogs({ services, file: connection.file, clock: context.clock }, task, flags, context);
      } finally {
        await connection.provider.close();
      }
    }),
  );
};
