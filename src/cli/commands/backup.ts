import { resolve } from 'node:path';
import { badInput, CliError, EXIT } from '../../base/exit.ts';
import { isSimulated } from '../../model/provider-traits.ts';
import { type WaitFlags, withWaitOptions } from '../backup/wait-flags.ts';
import { type AddCommand, print } from '../command.ts';
import { confirmSteps } from '../confirm-steps.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { OPTIONAL_CLUSTER } from '../registration.ts';

interface Flags extends PathFlags, WaitFlags {
  readonly keyFile?: string;
  readonly output?: string;
  readonly to?: string;
  readonly backupPasswordSaved?: true;
  readonly yesIKnow?: string;
}

export const addBackup: AddCommand = ({ register, context, action }) => {
  const command = register('backup', (flags) =>
    // The first backup adds its repository to the spec.
    flags.to === undefined
      ? { runs: 'onLeader', mayOmitCluster: (args) => args.length <= 1, service: { ifAmbiguous: 'refuse' } }
      : { runs: 'onStatusCopy', editsFiles: true, needsCurrentStatus: 'toWait' },
  )
    .description(
      "Write an encrypted backup of a swarm. skep stops the engine of a manager that is not the leader, reads its swarm state and restarts it. The backup contains the swarm's keys and secrets. With a service: back up the service's data to the repository now, and wait for the result. With --to: set up the repository, and back up every service.",
    )
    .argument('[name]', OPTIONAL_CLUSTER)
    .argument('[service]', 'a service whose data is backed up, such as db or shop_db')
    .option(
      '--to <repository>',
      "add this restic repository to the spec, generate its password, and take the first backup. Reads the repository's credentials from the environment",
    )
    .option('--backup-password-saved', 'with --to: confirm that the password is also stored elsewhere')
    .option(
      '--key-file <file>',
      'required without a service: the 32-byte AES-256 key (raw, hex or base64). Store it separately from the backup',
    )
    .option('-o, --output <file>', 'output file (default NAME-DATE.skepbackup). Existing files are never overwritten')
    .option(
      '--yes-i-know <name>',
      'repeat the cluster name to confirm stopping the only manager for a few seconds, or accepting a much smaller backup',
    );
  withPaths(withWaitOptions(command), 'specs', 'status', 'state').action(
    action(async (name: string, service: string | undefined, flags: Flags) => {
      if (flags.to !== undefined) {
        if (service !== undefined || flags.keyFile || flags.output || !flags.wait)
          throw badInput('--to backs up every service and waits: omit the service, --key-file, --output and --no-wait');
        const { takeFirstBackup } = await import('../backup/first-backup.ts');
        const request = { name, repository: flags.to, isPasswordSaved: flags.backupPasswordSaved === true };
        return takeFirstBackup({ ...request, timeoutMs: flags.timeout, command }, pathsOf(flags, context), context);
      }
      if (service !== undefined) {
        const { saveService } = await import('../backup/save-service.ts');
        return saveService(name, service, flags, pathsOf(flags, context), context);
      }
      if (flags.timeout !== undefined || !flags.wait) throw badInput('--timeout and --no-wait require a service');
      const { keyFile } = flags;
      if (keyFile === undefined) {
        const { describeServiceChoice } = await import('../backup/save-service.ts');
        throw badInput(
          `name a service to back up its data, or pass --key-file <file> to back up the state of the swarm. ${await describeServiceChoice(name, pathsOf(flags, context))}`,
        );
      }
      const [{ withCluster }, { chooseManager, assertCanStop }, { readKey }, { takeBackup }, { isoTime }] =
        await Promise.all([
          import('../intents/with-cluster.ts'),
          import('../../operations/swarm-backup/choose-manager.ts'),
          import('../../operations/swarm-backup/key.ts'),
          import('../backup/take.ts'),
          import('../../model/iso-time.ts'),
        ]);
      const key = await readKey(resolve(context.cwd, keyFile));
      const timestamp = isoTime(context.clock.now()).replaceAll(/[-:]|\.\d+/g, '');
      const path = resolve(context.cwd, flags.output ?? `${name}-${timestamp}.skepbackup`);
      return withCluster(name, pathsOf(flags, context), context, async (session) => {
        if (isSimulated(session.provider.kind))
          throw new CliError(`${name} is simulated: there is no swarm state to archive.`);
        const chosen = chooseManager(session.view);
        const { id } = chosen.machine;
        await assertCanStop(session, id, context);
        if (chosen.isOutage) {
          const steps = [
            `skep stops the engine of ${id}, the only manager. For a few seconds, everything on ${id} is down, and the swarm cannot update or restart any task`,
            `skep copies its swarm state to ${path}`,
            'skep starts the engine again',
          ];
          await confirmSteps({ name, steps, confirmation: flags.yesIKnow }, context);
        }
        await takeBackup(session, chosen, { path, key }, context);
        print(context, path);
        return EXIT.success;
      });
    }),
  );
};
