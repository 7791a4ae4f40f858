import { EXIT } from '../../base/exit.ts';
import { printableJson } from '../../report/printable.ts';
import { formatValidationErrors, readSpecArgument, validationErrorsIn } from '../../spec-files/spec-files.ts';
import { print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';

/** Prints every valid cluster spec with all defaults filled in, as YAML or JSON. */
export async function showSpecs(paths: readonly string[], output: string, context: CliContext): Promise<number> {
  const specs: unknown[] = [];
  const errors: string[] = [];
  for (const path of paths) {
    for (const file of await readSpecArgument(path, context.cwd)) {
      errors.push(...formatValidationErrors(validationErrorsIn(file)));
      for (const { spec } of file.documents) if (spec !== null) specs.push(spec);
    }
  }
  for (const line of errors) printStderr(context, line);
  const { stringify } = await import('yaml');
  if (output === 'json') print(context, printableJson(specs));
  else print(context, specs.map((spec) => stringify(spec, { lineWidth: 0 })).join('---\n'));
  return errors.length > 0 ? EXIT.badInput : EXIT.success;
}
