import { isNoClient, type RunProgram } from '../../../base/run-program.ts';
import { placeIn, readCompose } from '../compose-text.ts';
import type { StackFile } from '../stack-file.ts';
import { clientRefusals } from './dry-run.ts';
import type { Refusal } from './refusal.ts';
import { stackRefusals } from './stack-rules.ts';

/**
 * Finds everything that Docker would reject when deploying the stack. Docker itself stops at the first error and leaves
 * the stack partly updated. Without the Docker CLI, only server-side errors are found.
 * @param onService receives the spec that the CLI generates for each service
 */
export async function refusalsOf(
  stack: string,
  file: StackFile,
  sizes: ReadonlyMap<string, number | null>,
  run: RunProgram,
  signal: AbortSignal,
  onService?: (spec: unknown) => void,
): Promise<readonly Refusal[]> {
  const found = [...stackRefusals(stack, file, sizes)];
  // Skip services that already have errors, which the CLI would only repeat.
  const judged = new Set(found.flatMap(({ path: [kind, key] }) => (kind === 'services' ? key : [])));
  const services = Object.fromEntries(Object.entries(file.services).filter(([key]) => !judged.has(key)));
  const asked = await clientRefusals(stack, { ...file, services }, run, signal, onService).catch((error) => {
    if (isNoClient(error)) return [];
    throw error;
  });
  return [...found, ...asked];
}

/** Formats the errors, each with its file and line if they can be found. */
export function describeRefusals(
  refusals: readonly Refusal[],
  files: readonly { readonly shown: string; readonly text: string }[],
): string {
  const texts = files.map(({ shown, text }) => ({ shown, read: readCompose(text, shown) }));
  return [
    ...new Set(refusals.map(({ path, word, hasColumn, why }) => `${placeIn(texts, path, word, hasColumn)}: ${why}`)),
  ].join('; ');
}
