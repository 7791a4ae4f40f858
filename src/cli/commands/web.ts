import { InvalidArgumentError } from 'commander';
import { controllerStack, runsOnInstance } from '../../model/aws-controller.ts';
import type { AddCommand } from '../command.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { parseCount } from '../flags.ts';
import { pathsOnInstance } from '../remote/table-route.ts';

interface Flags extends PathFlags {
  readonly port?: number;
}

export const addWeb: AddCommand = ({ register, context, action }) => {
  const command = register('web', { runs: 'here' })
    .description(
      "Open an SSH tunnel to the web UI of the controller on a swarm's managers or on its own EC2 instance, and print its link. The tunnel follows the leader until Ctrl-C.",
    )
    .argument('[name]', 'the cluster (default: the only one whose spec sets controller.runsOn)')
    .option('--port <n>', 'local port on 127.0.0.1 (default 7537, or any free port)', parsePort);
  withPaths(command, 'specs').action(
    action(async (name: string | undefined, flags: Flags) => {
      const [{ withServers }, { openWebTunnel, webOnInstance, webOnManagers }, { installedClusters }] =
        await Promise.all([
          import('../install/open-servers.ts'),
          import('../remote/web-tunnel.ts'),
          import('../remote/installed-clusters.ts'),
        ]);
      const paths = pathsOf(flags, context);
      const named = (await installedClusters(paths.specs, context)).filter((each) => (name ?? each.name) === each.name);
      const document = named.length === 1 ? named[0]?.document : undefined;
      if (!document || !runsOnInstance(document.spec))
        return withServers(name, paths, context, async (opened) =>
          openWebTunnel(await webOnManagers(opened, context), flags.port, context),
        );
      await (await import('../aws/own-cluster.ts')).checkOwnCluster(document.spec, context);
      const owner = controllerStack(document.spec.metadata.name);
      const provider = await context.provider('aws', owner, pathsOnInstance(paths, document.spec));
      try {
        const instance = provider.controllerInstance?.(document);
        if (!instance) throw new Error('the provider has no controller instance');
        return await openWebTunnel(await webOnInstance(instance, context), flags.port, context);
      } finally {
        await provider.close();
      }
    }),
  );
};

function parsePort(text: string): number {
  const port = parseCount(text);
  if (port > 65_535) throw new InvalidArgumentError('Allowed: a port up to 65535.');
  return port;
}
