import { badInput, EXIT } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import type { MachineId } from '../../model/ids.ts';
import { usesExistingMachines } from '../../model/provider-traits.ts';
import { REBOOT_REQUEST_TTL_MS } from '../../model/restart.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { describeDowntime } from '../../report/downtime.ts';
import { isAlive, readController, readStatus } from '../../report/status-files.ts';
import { dayAndTime } from '../../report/time.ts';
import { type AddCommand, print } from '../command.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';

interface Flags extends PathFlags {
  readonly yesIKnow?: string;
}

export const addReboot: AddCommand = ({ register, context, action }) => {
  const command = register('reboot', { runs: 'onLeader' })
    .description(
      'Drain and reboot your own servers one at a time, ignoring maintenance windows. Reboots the named servers, or all that need a reboot.',
    )
    .argument('<name>', 'the cluster')
    .argument('[server...]', 'server names (default: all that require a reboot)')
    .option('--yes-i-know <name>', 'skip the prompt by repeating the cluster name');
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (name: string, servers: readonly string[], flags: Flags) => {
      const paths = pathsOf(flags, context);
      const [{ confirmSteps }, { submitIntent, assertClusterKnown }] = await Promise.all([
        import('../confirm-steps.ts'),
        import('../intents/submit-intent.ts'),
      ]);
      await assertClusterKnown(name, paths);
      const status = (await readStatus(paths.status, name))?.status;
      if (!status) throw badInput(`${name} has no status yet, so skep does not know its servers`);
      if (!usesExistingMachines(status.provider))
        throw badInput(
          `${name} uses provider ${status.provider}, where skep replaces machines instead of rebooting them`,
        );
      const machines = selectServers(name, servers, status);
      if (machines.length === 0) {
        const controller = await readController(paths.status);
        const asOf = isAlive(controller, context.clock.now())
          ? 'at the last check, up to 15 minutes ago'
          : `as of ${controller ? dayAndTime(Date.parse(controller.beatAt)) : 'the last status'}`;
        print(
          context,
          `${name}: no server needed a reboot ${asOf}. To check again now: ${SKEP.retry(name, 'reboot')}. To reboot a server anyway, specify its name.`,
        );
        return EXIT.success;
      }
      const steps = machines.map((machine) => `drain ${machine}, reboot it, and set it to Active again`);
      const { members = 0, reachable = 0 } = status.managers ?? {};
      const preconditions =
        reachable < members ? [`wait until all managers are reachable (${reachable} of ${members} are)`] : [];
      const note = machines.flatMap((machine) => describeDowntime(machine, status)).join('\n');
      await confirmSteps({ name, steps: [...preconditions, ...steps], note, confirmation: flags.yesIKnow }, context);
      const until = context.clock.now() + REBOOT_REQUEST_TTL_MS;
      await submitIntent(name, { kind: 'reboot', reason: null, until, machines }, paths, context);
      print(context, `${name}: reboots requested. If a server does not come back, skep reboots no others.`);
      return EXIT.success;
    }),
  );
};

/** Returns the servers to reboot, in the order in which skep restarts them: workers first. */
function selectServers(name: string, servers: readonly string[], { nodes }: ClusterStatus): readonly MachineId[] {
  const unknown = servers.find((server) => nodes.every((node) => node.name !== server));
  if (unknown !== undefined)
    throw badInput(`${name} has no server ${unknown} (allowed: ${nodes.map((node) => node.name).join(', ')})`);
  const selected = nodes.filter(({ name: node, signs = [] }) =>
    servers.length > 0 ? servers.includes(node) : signs.includes('RebootNeeded'),
  );
  return [
    ...selected.filter(({ role }) => role === 'worker'),
    ...selected.filter(({ role }) => role === 'manager'),
  ].map((node) => node.name as MachineId);
}
