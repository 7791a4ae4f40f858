import { stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { DESTINATION } from '../../model/cluster-spec/ssh-destination.ts';
import type { Paths } from '../../model/paths.ts';
import { type LocatedSpec, readSpecDirectory, specsNamed } from '../../spec-files/spec-files.ts';
import type { CliContext } from '../context.ts';

export type DoctorTarget =
  /** Specs of clusters to run on this host. */
  | { readonly kind: 'files'; readonly path: string }
  | { readonly kind: 'cluster'; readonly located: LocatedSpec }
  | { readonly kind: 'server'; readonly destination: string };

/**
 * Resolves the argument of `skep doctor`. In order of precedence: an existing path, a cluster name, an SSH destination.
 */
export async function findTarget(text: string, { specs }: Paths, { cwd }: CliContext): Promise<DoctorTarget> {
  const exists = await stat(resolve(cwd, text)).then(
    () => true,
    () => false,
  );
  if (exists) return { kind: 'files', path: text };
  const [located] = /[@/]/.test(text) ? [] : specsNamed(await readSpecDirectory(specs), text);
  if (located) return { kind: 'cluster', located };
  const isServer = DESTINATION.test(text) && !/\.(ya?ml|json)$/i.test(text);
  return isServer ? { kind: 'server', destination: text } : { kind: 'files', path: text };
}
