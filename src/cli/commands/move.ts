import { Option } from 'commander';
import { describeDuration } from '../../model/cluster-spec/duration.ts';
import { SKEP } from '../../model/commands.ts';
import { agree } from '../agree.ts';
import { type AddCommand, print, say } from '../command.ts';
import { badInput, EXIT } from '../exit.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { parsePause } from '../flags.ts';

interface Flags extends PathFlags {
  readonly away: number;
  readonly yesIKnow?: string;
}

/** Our choice: most databases are away for some seconds. */
const AWAY_MS = 5 * 60_000;

export const addMove: AddCommand = ({ program, context, action }) => {
  const command = program
    .command('move')
    .description(
      'Move a service to another node with its volumes, and wait until it runs there. They are copied through the store of spec.backups, first while the service runs.',
    )
    .argument('<name>', 'the cluster')
    .argument('<service>', 'the service, such as shop_db')
    .argument('<node>', 'the node that gets it. While it moves, the node that it comes from calls it off')
    .addOption(
      new Option('--away <duration>', 'how long it may be away; then it goes on where it was')
        .argParser(parsePause)
        .default(AWAY_MS, describeDuration(AWAY_MS)),
    )
    .option('--yes-i-know <name>', 'for scripts: the name again, to agree in advance');
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (name: string, service: string, node: string, flags: Flags) => {
      const [{ withCluster }, { askController }, { mayMove }, { waitForMove }, { movingWith }] = await Promise.all([
        import('../intents/with-cluster.ts'),
        import('../intents/ask-controller.ts'),
        import('../../controller/plan/moves/may-move.ts'),
        import('../wait/wait-for-move.ts'),
        import('../../model/data/move.ts'),
      ]);
      const paths = pathsOf(flags, context);
      const ask = { kind: 'move', reason: null, until: null, service, to: node, limitMs: flags.away } as const;
      return withCluster(name, paths, context, async ({ seen, look, provider, status }) => {
        const { record } = seen;
        const { move } = status.status;
        const isUnderWay = move && [move.service, ...(move.with ?? [])].includes(service);
        if (isUnderWay && move.from === node && ['Copying', 'Away'].includes(move.state)) {
          await agree(
            { name, steps: [`let ${service} go on on ${node}, with all that it has written`], said: flags.yesIKnow },
            context,
          );
          await askController(name, { ...ask, service: move.service }, paths, context);
          print(context, `${name}: ${service} stays on ${node}. How it goes: ${SKEP.status(name)}`);
          return EXIT.asWanted;
        }
        if (!provider.data || !provider.swarm.place)
          throw badInput(`skep moves no data in ${name}: it does not reach the engines of all its machines`);
        if (!record.spec.spec.backups)
          throw badInput(`${name} has no spec.backups, and data moves through that store: docs/guides/backups.md`);
        // A busy manager may have been silent for a moment.
        const { swarm } = seen.swarm.ok ? seen : await look();
        if (!swarm.ok || !swarm.value) throw badInput(`the swarm of ${name} does not answer`);
        const movable = mayMove(service, node, swarm.value);
        if (!movable.ok) throw badInput(movable.problem);
        const { from, sources } = movable.value;
        const names = movingWith(movable.value);
        const all = names.join(' and ');
        const [runs, it, is, goes] =
          names.length === 1 ? ['runs', 'it', 'it is', 'it goes'] : ['run', 'them', 'they are', 'they go'];
        const steps = [
          `copy ${sources.join(', ')} from ${from} to ${node}, through the store of the backups, while ${all} ${runs}`,
          `stop ${all}, copy what is new, and start ${it} on ${node}: mostly ${is} away for some seconds. After ${describeDuration(flags.away)} ${goes} on on ${from}`,
          `put the old data on ${from} aside, into a folder .skep_moved_… of its volume: skep removes nothing`,
        ];
        await agree({ name, steps, said: flags.yesIKnow }, context);
        say(context, `To call it off: ${SKEP.move(name, service, from)}`);
        const since = context.clock.now();
        await askController(name, ask, paths, context);
        return waitForMove({ name, service, since, statusDir: paths.status }, context);
      });
    }),
  );
};
