import { CliError, EXIT } from '../../base/exit.ts';
import { tableWidthOf } from '../../report/paint.ts';
import { printableDeep, printableJson } from '../../report/printable.ts';
import { ago } from '../../report/time.ts';
import { describeUsers } from '../../report/volumes.ts';
import { type AddCommand, print } from '../command.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { outputOption } from '../flags.ts';

export const addVolumes: AddCommand = ({ register, context, action }) => {
  const command = register('volumes', { runs: 'onLeader' })
    .description("List a cluster's volumes with their node, state, services, contents and last backup.")
    .argument('<name>', 'the cluster')
    .addOption(outputOption('table', 'json'));
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (cluster: string, flags: PathFlags & { readonly output: string }) => {
      const { expectStatus } = await import('../swarm/open-cluster.ts');
      const { drawTable } = await import('../render/table.ts');
      const { explainOlderController } = await import('../../report/older-controller.ts');
      const paths = pathsOf(flags, context);
      const { volumes = [] } = (await expectStatus(cluster, paths)).status;
      const older = volumes.length === 0 && (await explainOlderController('0.8', cluster, paths.status));
      if (older) throw new CliError(older);
      const rows = printableDeep(volumes).map((volume) => [
        volume.name,
        volume.node ?? '(network)',
        volume.state,
        describeUsers(volume),
        volume.contents,
        volume.lastBackupAt === null ? 'none' : ago(Date.parse(volume.lastBackupAt), context.clock.now()),
      ]);
      const header = ['VOLUME', 'NODE', 'STATE', 'USERS', 'CONTENTS', 'LAST BACKUP'];
      if (flags.output === 'json') print(context, printableJson({ kind: 'VolumeList', items: volumes }));
      else if (rows.length === 0) print(context, 'No service has a volume that skep tracks.');
      else print(context, drawTable(header, rows, tableWidthOf(context.stdout, context.env)));
      return EXIT.success;
    }),
  );
};
