import { Option } from 'commander';
import { badInput, EXIT } from '../../base/exit.ts';
import { describeDuration } from '../../model/cluster-spec/duration.ts';
import { SKEP } from '../../model/commands.ts';
import type { Move } from '../../model/data/move.ts';
import type { ClusterView } from '../../model/observed.ts';
import type { Intent } from '../../model/record.ts';
import { isTerminating } from '../../model/terminating-machine.ts';
import type { ClusterSession } from '../../operations/cluster-session.ts';
import { type AddCommand, printStderr } from '../command.ts';
import { confirmSteps } from '../confirm-steps.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { parsePositiveDuration } from '../flags.ts';

interface Flags extends PathFlags {
  readonly maxDowntime: number;
  readonly away?: number;
  readonly yesIKnow?: string;
}

const DEFAULT_MAX_DOWNTIME_MS = 5 * 60_000;

/** The step of the prompt that cancels a move. */
function describeCancellation(
  service: string,
  { from, to, finalVersion, copied }: Move,
  { swarm, infrastructure }: ClusterView,
): string {
  const members = swarm.ok ? swarm.value?.members : undefined;
  const isUp = !members || members.some(({ hostname, state }) => hostname === from && state !== 'down');
  if (isUp && infrastructure.machines.some((machine) => machine.id === from && isTerminating(machine)))
    return `cancel the move, although ${from} is being terminated. ${service} then stays down, or goes down with that node. Without this cancellation, skep tries to start it on ${to} with its data`;
  if (isUp)
    return `cancel the move, and run ${service} on ${from} with its current data. If it has been switched to ${to} by then, move it back`;
  const snapshot =
    finalVersion !== undefined && copied
      ? `. If it is permanently lost, only the snapshot ${copied.id} has every write. Without this cancellation, skep starts ${service} on ${to} with that data`
      : '';
  return `cancel the move, which leaves ${service} down until ${from} is back${snapshot}`;
}

/** The step of the prompt for a request that a cancellation ends too. */
const describeDrop = ({ service, to }: Intent): string => `drop the queued move of ${service} to ${to}`;

export const addMove: AddCommand = ({ register, context, action }) => {
  const command = register('move', { runs: 'onLeader', service: { ifAmbiguous: 'refuse', staysInProject: true } })
    .description(
      'Move a service and its volumes to another node, and wait until it runs there. The data is copied through the repository in spec.backups; the service is stopped only for the final incremental copy.',
    )
    .argument('<name>', 'the cluster')
    .argument('<service>', 'the service, such as db or shop_db')
    .argument('<node>', 'the destination node. To cancel a move in progress, specify the source node')
    .addOption(
      new Option(
        '--max-downtime <duration>',
        'cancel the move and restart the service on the source node after this much downtime',
      )
        .argParser(parsePositiveDuration)
        .default(DEFAULT_MAX_DOWNTIME_MS, describeDuration(DEFAULT_MAX_DOWNTIME_MS)),
    )
    .addOption(
      new Option('--away <duration>', 'the former name of --max-downtime')
        .argParser(parsePositiveDuration)
        .conflicts('maxDowntime'),
    )
    .option('--yes-i-know <name>', 'skip the prompt by repeating the cluster name');
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (name: string, service: string, node: string, flags: Flags) => {
      const [
        { withCluster },
        { queueIntent },
        { hostnameOfService, mayMove },
        { describeLastMove, waitForMove },
        { lastRequestOf, servicesInMove },
      ] = await Promise.all([
        import('../intents/with-cluster.ts'),
        import('../intents/submit-intent.ts'),
        import('../../controller/plan/moves/may-move.ts'),
        import('../wait/wait-for-move.ts'),
        import('../../model/data/move.ts'),
      ]);
      const paths = pathsOf(flags, context);
      const limitMs = flags.away ?? flags.maxDowntime;
      const intent = { kind: 'move', reason: null, until: null, service, to: node, limitMs } as const;
      async function requestMove({ view, observe, status }: ClusterSession): Promise<number> {
        const { record } = view;
        const { move } = record.backups ?? {};
        const queued = record.intents.filter(({ kind, at }) => kind === 'move' && at > lastRequestOf(move));
        if (status.status.phase === 'Paused')
          printStderr(
            context,
            `${name} is paused, so a move or its cancellation waits. To resume: ${record.spec.spec.paused ? 'remove spec.paused' : SKEP.resume(name)}`,
          );
        const readMove = () =>
          observe().then(
            (latest) => latest.record.backups?.move,
            () => undefined,
          );
        const common = { name, service, to: node, statusDir: paths.status, readMove };
        /** Cancels a running or queued move. A request that arrives after the switch is a move back, and is followed too. */
        async function cancel(steps: readonly string[], awaited: typeof common & { since: number }): Promise<number> {
          await confirmSteps({ name, steps, confirmation: flags.yesIKnow }, context);
          const requestedAt = context.clock.now();
          await queueIntent(name, { ...intent, service: awaited.service }, paths, context);
          const code = await waitForMove({ ...awaited, requestedAt, isCancelled: true }, context);
          if (code === EXIT.success || context.signal.aborted) return code;
          const latest = await readMove();
          const hasSwitched = latest?.why === undefined && (latest?.phase === 'aside' || latest?.phase === 'over');
          if (latest?.to !== node && !(hasSwitched && lastRequestOf(latest) < requestedAt)) return code;
          printStderr(context, `${service} moves back to ${node}.`);
          return waitForMove({ ...awaited, since: requestedAt }, context);
        }
        const requests = queued.filter((one) => one.service === service);
        // A request may be queued behind the cleanup of a canceled move.
        const isSuperseded = move?.why !== undefined && requests.length > 0;
        if (move && move.phase !== 'over' && servicesInMove(move).includes(service) && !isSuperseded) {
          const { asked: since, why } = move;
          const awaited = { ...common, service: move.service, since };
          // A second request would run after this move, and replace its result.
          if (move.to === node && why === undefined) {
            const limit = describeDuration(move.limitMs);
            printStderr(context, `${service} is already moving to ${node}, with a downtime limit of ${limit}.`);
            return waitForMove(awaited, context);
          }
          if (move.from === node && move.phase !== 'aside') {
            if (why !== undefined) return waitForMove({ ...awaited, isCancelled: true }, context);
            const steps = [describeCancellation(service, move, view), ...queued.map(describeDrop)];
            return cancel(steps, awaited);
          }
        }
        if (!record.spec.spec.backups)
          throw badInput(
            `${name} has no spec.backups, and a move copies the data through that repository. To set one up, run ${SKEP.firstBackup(name, 'REPOSITORY')}. See docs/guides/moves.md`,
          );
        // A busy manager may have missed the first request.
        const { swarm } = view.swarm.ok ? view : await observe();
        if (!swarm.ok || !swarm.value) throw badInput(`the swarm of ${name} does not respond`);
        const { withRecordedDisplacements } = await import('../../model/data/recorded-displacements.ts');
        const { describeDisplacement } = await import('../../model/data/volume-locations.ts');
        const { withReportedDirectories } = await import('../../model/data/volatile-data.ts');
        const current = withRecordedDisplacements(swarm.value, record);
        const live = current.services.find((one) => one.name === service);
        const request = requests.at(-1);
        if (live && request) {
          const isCancelled = hostnameOfService(live, current) === node;
          const awaited = { ...common, since: request.at };
          if (request.to === node) {
            printStderr(context, `${service} already has a queued request for ${node}.`);
            return waitForMove({ ...awaited, isCancelled }, context);
          }
          const dropped = queued.slice(queued.findIndex((one) => one.service === service)).map(describeDrop);
          const ifLate = `if ${service} has been switched to ${request.to} by then, move it back`;
          if (isCancelled) return cancel([...dropped, ifLate], awaited);
        }
        const movable = mayMove(service, node, withReportedDirectories(current, record.backups));
        if (!movable.ok) throw badInput(movable.problem);
        const { from, sources } = movable.value;
        const names = servicesInMove(movable.value);
        const serviceList = names.join(' and ');
        const [verb, pronoun] = names.length === 1 ? ['runs', 'it'] : ['run', 'them'];
        const undoable = names.filter((one) => record.backups?.services[one]?.aside?.node === from);
        const steps = [
          `copy ${sources.join(', ')} from ${from} to ${node} through the backup repository while ${serviceList} ${verb}`,
          `stop ${serviceList}, copy the remaining changes, and start ${pronoun} on ${node}. If the downtime reaches ${describeDuration(limitMs)}, restart ${pronoun} on ${from} instead`,
          `keep the old data on ${from} as replaced data, outside the volume`,
          ...current.services.flatMap(({ name: one, displaced }) =>
            displaced && names.includes(one)
              ? `treat the copy on ${from} as the current data, and move no other: ${describeDisplacement(one, displaced)}`
              : [],
          ),
          ...undoable.map(
            (one) =>
              `leave on ${from} what the last restore or upgrade of ${one} replaced, so that it cannot be undone on ${node}`,
          ),
        ];
        await confirmSteps({ name, steps, confirmation: flags.yesIKnow }, context);
        printStderr(context, `To cancel: ${SKEP.move(name, service, from)}`);
        const since = context.clock.now();
        const agreed = current.services.flatMap((one) => (one.displaced && names.includes(one.name) ? one.name : []));
        await queueIntent(name, { ...intent, ...(agreed.length > 0 && { agreed }) }, paths, context);
        return waitForMove({ ...common, since }, context);
      }
      return withCluster(name, paths, context, requestMove, {
        lastKnownState: (status) => describeLastMove(service, status),
      });
    }),
  );
};
