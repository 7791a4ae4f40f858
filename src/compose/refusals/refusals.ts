import { isNoClient, type RunProgram } from '../../base/run-program.ts';
import { locateInFiles, readCompose } from '../compose-text.ts';
import type { StackFile } from '../stack-file.ts';
import { dryRunErrors } from './dry-run.ts';
import type { StackFileError } from './refusal.ts';
import { stackErrors } from './stack-rules.ts';

/**
 * Finds everything that Docker would reject when deploying the stack. Docker itself stops at the first error and leaves
 * the stack partly updated. Without the Docker CLI, only server-side errors are found.
 * @param onService receives the spec that the CLI generates for each service
 * @param isUnchecked true if `docker stack config` has not seen the file
 */
export async function validateStack(
  stack: string,
  file: StackFile,
  sizes: ReadonlyMap<string, number | null>,
  run: RunProgram,
  signal: AbortSignal,
  onService?: (spec: unknown) => void,
  isUnchecked = false,
): Promise<readonly StackFileError[]> {
  const staticErrors = [...stackErrors(stack, file, sizes)];
  // Skip services that already have errors, which the CLI would only repeat.
  const invalidServices = new Set(staticErrors.flatMap(({ path: [kind, key] }) => (kind === 'services' ? key : [])));
  const services = Object.fromEntries(Object.entries(file.services).filter(([key]) => !invalidServices.has(key)));
  const cliErrors = await dryRunErrors(stack, { ...file, services }, run, signal, onService, isUnchecked).catch(
    (error) => {
      if (isNoClient(error)) return [];
      throw error;
    },
  );
  return [...staticErrors, ...cliErrors];
}

/** Formats the errors, each with its file and line if they can be found. */
export function describeStackFileErrors(
  errors: readonly StackFileError[],
  files: readonly { readonly shown: string; readonly text: string }[],
): string {
  const texts = files.map(({ shown, text }) => ({ shown, read: readCompose(text, shown) }));
  return [
    ...new Set(
      errors.map(({ path, word, hasColumn, message }) => `${locateInFiles(texts, path, word, hasColumn)}: ${message}`),
    ),
  ].join('; ');
}
