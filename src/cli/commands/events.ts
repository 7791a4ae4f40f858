import { Option } from 'commander';
import { EXIT } from '../../base/exit.ts';
import { printable, printableJson } from '../../report/printable.ts';
import { dayAndTime } from '../../report/time.ts';
import { type AddCommand, print } from '../command.ts';
import { readLog } from '../events/read-log.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { outputOption, parsePositive } from '../flags.ts';

interface Flags extends PathFlags {
  readonly output: 'text' | 'json';
  readonly limit: number;
  readonly level: 'debug' | 'info' | 'warn' | 'error';
}

export const addEvents: AddCommand = ({ register, context, action }) => {
  const command = register('events', { runs: 'onLeader', coversAllClusters: true })
    .description(
      'Show events, oldest first. Reads the history in --state or, if there is none, the recent changes in each status file.',
    )
    .argument('[name]', 'one cluster (default: all)')
    .option('--limit <n>', 'show only the latest n', parsePositive, 100)
    .addOption(
      new Option('--level <level>', 'lowest level to show').choices(['debug', 'info', 'warn', 'error']).default('info'),
    )
    .addOption(outputOption('text', 'json'));
  withPaths(command, 'status', 'state').action(
    action(async (name: string | undefined, flags: Flags) => {
      const { level, limit } = flags;
      const paths = pathsOf(flags, context);
      const events = await readLog({ cluster: name ?? null, level, limit }, paths, context);
      if (name !== undefined && events.length === 0) {
        // A deleted cluster is known only from its history, which may have no event at this level.
        const anyLevelEvents = await readLog({ cluster: name, level: 'debug', limit: 1 }, paths, context);
        if (anyLevelEvents.length === 0)
          await (await import('../intents/submit-intent.ts')).assertClusterKnown(name, paths);
      }
      if (flags.output === 'json') {
        const items = events.map(({ at, ...rest }) => ({ at: new Date(at).toISOString(), ...rest }));
        print(context, printableJson({ apiVersion: 'skep/v1alpha1', kind: 'EventList', items }));
      } else {
        const lines = events.map(
          ({ at, cluster, code, text }) => `${dayAndTime(at)} ${cluster ?? '-'}  ${text}  ${code}`,
        );
        print(
          context,
          lines.map((line) => printable(line.trimEnd())),
        );
      }
      return EXIT.success;
    }),
  );
};
