import { badInput } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import {
  allLocatedSpecs,
  formatValidationErrors,
  readSpecArgument,
  validationErrorsIn,
} from '../../spec-files/spec-files.ts';

/** The name of the one cluster that the specs directory declares. Throws unless there is exactly one. */
export async function onlyCluster(specs: string): Promise<string> {
  const files = await readSpecArgument(specs, specs);
  const names = allLocatedSpecs(files).map(({ document }) => document.name);
  // A spec with a syntax error may declare another cluster.
  const errors = formatValidationErrors(
    files.filter(({ text }) => text.includes('ClusterSpec')).flatMap(validationErrorsIn),
  );
  if (errors.length > 0) throw badInput(['Name the cluster, or correct these errors:', ...errors].join('\n'));
  const [name] = names;
  if (!name) throw badInput(`${specs} declares no cluster. To set one up, run: ${SKEP.init('root@SERVER')}`);
  if (names.length > 1) throw badInput(`Name the cluster. ${specs} declares ${names.join(', ')}.`);
  return name;
}
