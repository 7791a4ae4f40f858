import { SKEP } from '../../model/commands.ts';
import { timeInWords } from '../../model/iso-time.ts';
import { readStatus } from '../../report/status-files.ts';
import { span } from '../../report/time.ts';
import { agree } from '../agree.ts';
import { type AddCommand, print } from '../command.ts';
import { badInput, EXIT } from '../exit.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';

interface Flags extends PathFlags {
  readonly at?: string;
  readonly to?: string;
  readonly undo?: boolean;
  readonly yesIKnow?: string;
}

const STOP = 'stop the service for some seconds';
const keptWhere = (isFiles: boolean): string =>
  isFiles ? 'in a folder .skep_before_ of the volume' : 'under names that end with _before_ and the time';

export const addRestore: AddCommand = ({ program, context, action }) => {
  const command = program
    .command('restore')
    .description('Restore the databases or files of a service from a backup. What is there is put aside.')
    .argument('<name>', 'the cluster')
    .argument('<service>', 'the service, such as shop_db')
    .option('--at <time>', 'the last backup before this time, e.g. 2026-12-20T18:00Z (default: the last good one)')
    .option('--to <node>', 'where the service is to run from then on, such as when its node is lost')
    .option('--undo', 'take the last restore back')
    .option('--yes-i-know <name>', 'for scripts: the name again, to agree in advance');
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (name: string, service: string, flags: Flags) => {
      const paths = pathsOf(flags, context);
      const { askController, expectKnown } = await import('../intents/ask-controller.ts');
      await expectKnown(name, paths);
      const status = await readStatus(paths.status, name);
      const backups = status?.status.backups ?? [];
      const one = backups.find((each) => each.service === service);
      const { restorable: times = [], restored, way } = one ?? {};
      const ask = async (steps: readonly string[], more: { readonly from?: number; readonly to?: string }) => {
        await agree({ name, steps, said: flags.yesIKnow }, context);
        await askController(name, { kind: 'restore', reason: null, until: null, service, ...more }, paths, context);
        print(context, `${name}: restore of ${service} requested. How it goes: ${SKEP.status(name)}`);
        return EXIT.asWanted;
      };
      if (times.length === 0) {
        const allowed = backups.flatMap((each) => (each.restorable ? [each.service] : [])).join(', ') || 'none';
        throw badInput(`${name} has no backups of ${service} (allowed: ${allowed})`);
      }
      const isFiles = way === 'files';
      const what = isFiles ? 'files' : 'databases';
      if (flags.undo) {
        if (flags.at !== undefined || flags.to !== undefined)
          throw badInput('--undo takes the last restore back, and needs neither --at nor --to');
        if (!restored) throw badInput(`no restore of ${service} went well, so there is none to take back`);
        const kept = `keep those that are there now, with all that was written since, ${keptWhere(isFiles)}`;
        const back = `bring back the ${what} of ${service} that the restore of ${timeInWords(Date.parse(restored))} has put aside`;
        return ask([...(isFiles ? [STOP] : []), back, kept], {});
      }
      // Newer ones are much smaller: they were made after the mishap.
      const until = flags.at ?? one?.lastGoodAt ?? null;
      const before = until === null ? Number.POSITIVE_INFINITY : Date.parse(until);
      if (Number.isNaN(before)) throw badInput(`--at ${flags.at} is no time (allowed: such as 2026-12-20T18:00Z)`);
      const from = times.map((time) => Date.parse(time)).find((time) => time <= before);
      if (from === undefined)
        throw badInput(`the oldest backup of ${service} is of ${timeInWords(Date.parse(times.at(-1) ?? ''))}`);
      const { to } = flags;
      const nodes = status?.status.nodes.map((node) => node.name) ?? [];
      if (to !== undefined && !nodes.includes(to))
        throw badInput(`there is no node ${to} (allowed: ${nodes.join(', ')})`);
      const lost = `what was written in the ${span(from, context.clock.now())} since the backup is then only in the old ones`;
      const where = to === undefined ? '' : ` on ${to}`;
      const there = `let ${service} run only on ${to} from now on. What it has on another node stays there`;
      const steps = [
        ...(to !== undefined && !isFiles ? [there] : []),
        `restore the backup of ${timeInWords(from)} beside the ${what} of ${service}${where}, while programs go on`,
        isFiles
          ? `${STOP}, and put the new files in their place: ${lost}`
          : `put the new databases in their place and end all connections: ${lost}`,
        ...(to !== undefined && isFiles ? [there] : []),
        `keep the old ones ${keptWhere(isFiles)}. ${SKEP.undoRestore(name, service)} brings them back`,
      ];
      return ask(steps, { from, ...(to !== undefined && { to }) });
    }),
  );
};
