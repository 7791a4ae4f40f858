import { isNoClient, type RunProgram } from '../../../base/run-program.ts';
import { placeIn, readCompose } from '../compose-text.ts';
import type { StackFile } from '../stack-file.ts';
import { clientRefusals } from './ask-client.ts';
import type { Refusal } from './refusal.ts';
import { stackRefusals } from './stack-rules.ts';

/**
 * All that Docker would refuse when the stack is deployed. It would stop at the first, with the services before it changed and those after it
 * left out. Without a docker client only what a swarm refuses is found.
 * @param onService gets the spec into which the client translates each service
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
  // The client would say the same of these in other words.
  const judged = new Set(found.flatMap(({ path: [kind, key] }) => (kind === 'services' ? key : [])));
  const services = Object.fromEntries(Object.entries(file.services).filter(([key]) => !judged.has(key)));
  const asked = await clientRefusals(stack, { ...file, services }, run, signal, onService).catch((error) => {
    if (isNoClient(error)) return [];
    throw error;
  });
  return [...found, ...asked];
}

/** With the file and the line of each, where it can be found. */
export function describeRefusals(
  refusals: readonly Refusal[],
  files: readonly { readonly shown: string; readonly text: string }[],
): string {
  const texts = files.map(({ shown, text }) => ({ shown, read: readCompose(text, shown) }));
  return [
    ...new Set(refusals.map(({ path, word, hasColumn, why }) => `${placeIn(texts, path, word, hasColumn)}: ${why}`)),
  ].join('; ');
}
