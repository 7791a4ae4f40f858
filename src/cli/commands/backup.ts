import { resolve } from 'node:path';
import { isSimulated } from '../../model/provider-traits.ts';
import { type WaitFlags, withWaitOptions } from '../backup/wait-flags.ts';
import { type AddCommand, print } from '../command.ts';
import { confirmSteps } from '../confirm-steps.ts';
import { badInput, EXIT, Refusal } from '../exit.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';

interface Flags extends PathFlags, WaitFlags {
  readonly keyFile?: string;
  readonly output?: string;
  readonly yesIKnow?: string;
}

export const addBackup: AddCommand = ({ program, context, action }) => {
  const command = program
    .command('backup')
    .description(
      "Write an encrypted backup of a swarm. skep stops the engine of a manager that does not lead, reads its swarm state and starts it again. The backup holds the swarm's keys and secrets. With a service: back up the service's data to the repository now, and wait for the result.",
    )
    .argument('<name>', 'the cluster')
    .argument('[service]', 'a service whose data is backed up, such as shop_db')
    .option(
      '--key-file <file>',
      'required without a service: the AES-256 key, 32 bytes, also in hex or base64. Keep it apart from the backup',
    )
    .option('-o, --output <file>', 'the backup to write (default NAME-DATE.skepbackup). skep never replaces a file')
    .option(
      '--yes-i-know <name>',
      'for scripts: the name again, to agree that the only manager stops for some seconds, or that a backup is much smaller',
    );
  withPaths(withWaitOptions(command), 'specs', 'status', 'state').action(
    action(async (name: string, service: string | undefined, flags: Flags) => {
      if (service !== undefined) {
        const { saveService } = await import('../backup/save-service.ts');
        return saveService(name, service, flags, pathsOf(flags, context), context);
      }
      if (flags.timeout !== undefined || !flags.wait) throw badInput('--timeout and --no-wait require a service');
      const { keyFile } = flags;
      if (keyFile === undefined) throw badInput("required option '--key-file <file>' not specified");
      const [{ withCluster }, { chooseManager, assertCanStop }, { readKey }, { takeBackup }, { isoTime }] =
        await Promise.all([
          import('../intents/with-cluster.ts'),
          import('../backup/choose-manager.ts'),
          import('../backup/key.ts'),
          import('../backup/take.ts'),
          import('../../model/iso-time.ts'),
        ]);
      const key = await readKey(resolve(context.cwd, keyFile));
      const day = isoTime(context.clock.now()).replaceAll(/[-:]|\.\d+/g, '');
      const path = resolve(context.cwd, flags.output ?? `${name}-${day}.skepbackup`);
      return withCluster(name, pathsOf(flags, context), context, async (opened) => {
        if (isSimulated(opened.provider.kind))
          throw new Refusal(`${name} is simulated: there is no swarm state to archive.`);
        const chosen = chooseManager(opened.seen);
        const { id } = chosen.machine;
        await assertCanStop(opened, id, context);
        if (chosen.isOutage) {
          const steps = [
            `skep stops the engine of ${id}, the only manager. For some seconds everything on ${id} is down, and the whole swarm can neither change nor restart anything`,
            `skep reads its swarm state into ${path}`,
            'skep starts the engine again',
          ];
          await confirmSteps({ name, steps, said: flags.yesIKnow }, context);
        }
        await takeBackup(opened, chosen, { path, key }, context);
        print(context, path);
        return EXIT.asWanted;
      });
    }),
  );
};
