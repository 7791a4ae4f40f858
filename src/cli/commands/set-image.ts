import { EXIT } from '../../base/exit.ts';
import { printable } from '../../report/printable.ts';
import { type AddCommand, print } from '../command.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { OPTIONAL_CLUSTER } from '../registration.ts';

interface Flags extends PathFlags {
  readonly shared?: true;
  readonly requireTracked?: true;
}

export const addSetImage: AddCommand = ({ register, context, action }) => {
  const command = register('set-image', {
    runs: 'here',
    editsFiles: true,
    mayOmitCluster: (args) => args.length === 2,
    service: { ifAmbiguous: 'refuse', staysInProject: true },
  })
    .description(
      "Set a service's image in its compose file, or in the env file if the image uses a variable. Preserves comments and layout, and does not commit.",
    )
    .argument('[name]', OPTIONAL_CLUSTER)
    .argument('<service>', 'the service, e.g. web or shop_web')
    .argument('<image>', 'the whole image reference, e.g. registry.example.com/shop/web:1.4.2')
    .option('--shared', 'edit the file even if other clusters or stacks use it too')
    .option(
      '--require-tracked',
      'refuse to edit a file that git does not track, because a commit would omit the change',
    );
  withPaths(command, 'specs').action(
    action(async (cluster: string, service: string, image: string, flags: Flags) => {
      const { setImage } = await import('../../spec-files/set-image/set-image.ts');
      const request = {
        cluster,
        service,
        image,
        shared: flags.shared ?? false,
        requireTracked: flags.requireTracked ?? false,
      };
      print(context, (await setImage(request, pathsOf(flags, context), context)).map(printable));
      return EXIT.success;
    }),
  );
};
