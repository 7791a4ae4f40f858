import { SKEP } from '../../model/commands.ts';
import { paintFor, widthOf } from '../../report/paint.ts';
import { isAlive, readController, readStatus } from '../../report/status-files.ts';
import { type AddCommand, print } from '../command.ts';
import { badInput, EXIT } from '../exit.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { readSpecDirectory, specsNamed } from '../files/spec-files.ts';
import { explainText } from '../render/explain.ts';

export const addExplain: AddCommand = ({ program, context, action }) => {
  const command = program
    .command('explain')
    .description("Explain a cluster's state, its cause, the next steps and what you can do.")
    .argument('<name>', 'the cluster');
  withPaths(command, 'specs', 'status').action(
    action(async (name: string, flags: PathFlags) => {
      const { stdout, env, clock } = context;
      const { specs, status } = pathsOf(flags, context);
      const file = await readStatus(status, name);
      if (file === null) {
        const isDeclared = specsNamed(await readSpecDirectory(specs), name).length > 0;
        throw badInput(
          isDeclared
            ? `${name} is declared, but no controller has observed it yet. Start one: ${SKEP.run()}`
            : `cluster ${name} not found: no spec in ${specs}, no status in ${status}`,
        );
      }
      const alive = isAlive(await readController(status), clock.now());
      print(context, explainText(file, { now: clock.now(), alive }, widthOf(stdout, env), paintFor(stdout, env)));
      return EXIT.asWanted;
    }),
  );
};
