import { basename, dirname, relative, resolve } from 'node:path';
import { gitOutput, isTracked } from '../../../base/ask-git.ts';
import type { Caller } from '../../../base/caller.ts';
import { mapLimit } from '../../../base/concurrency.ts';
import { runProgram } from '../../../base/run-program.ts';
import { createRenderer, envFilesIn } from '../../../compose/render.ts';
import { createSopsDecryptor } from '../../../compose/sops.ts';
import { filesIn, type StackFile } from '../../../compose/stack-file.ts';
import { parseFile } from '../../../model/cluster-spec/parse.ts';
import type { StackDeclaration } from '../../../model/cluster-spec/stacks-schema.ts';
import { isSameJson } from '../../../model/same-json.ts';
import { isReleased } from '../../../model/stack-source.ts';
import type { ClusterDocument } from '../../../providers/refs.ts';

/** What a rebuild of a cluster needs from its files. */
export interface RebuildInputs {
  /** Secrets and configs that stacks use but do not create, as `secret NAME` or `config NAME`. */
  readonly external: readonly string[];
  /** Files that git does not track, relative to the directory of the spec. Null if git could not be queried. */
  readonly untracked: readonly string[] | null;
  /** For each stack that could not be read, the reason. */
  readonly unread: readonly string[];
  /** The released stacks whose entry the last commit lacks, or has with other choices. */
  readonly uncommitted?: readonly string[];
}

export async function readRebuildInputs(
  { spec: { spec, metadata }, path }: ClusterDocument,
  specs: string,
  context: Caller,
): Promise<RebuildInputs> {
  const specFile = resolve(specs, path);
  const directory = dirname(specFile);
  const renderer = createRenderer(specs, runProgram, createSopsDecryptor(runProgram, context.env));
  const files = [specFile, ...(spec.backups ? [spec.backups.env] : [])];
  const external: string[] = [];
  const unread: string[] = [];
  for (const stack of (spec.stacks ?? []).filter((entry) => !isReleased(entry))) {
    files.push(...stack.compose, ...(stack.env === null ? [] : [stack.env]));
    const rendered = await renderer.render(stack.name, stack, specFile, context.signal);
    if (!rendered.ok) {
      unread.push(`stack ${stack.name}: ${rendered.problem}`);
      continue;
    }
    const { file, sourceFiles } = rendered.value;
    const base = dirname(resolve(directory, stack.compose[0] ?? ''));
    files.push(...(sourceFiles ?? filesIn(file)), ...envFilesIn(file).map((envFile) => resolve(base, envFile)));
    external.push(...externalIn('secret', file.secrets), ...externalIn('config', file.configs));
  }
  const names = [...new Set(files.map((file) => relative(directory, resolve(directory, file))))].sort();
  const untracked = await untrackedOf(names, directory, context);
  const released = untracked === null ? [] : (spec.stacks ?? []).filter(isReleased);
  const uncommitted = released.length > 0 && {
    uncommitted: await uncommittedOf(released, metadata.name, specFile, context),
  };
  return { external: [...new Set(external)], untracked, unread, ...uncommitted };
}

/** A release needs no commit, so it is easy to forget the one for its entry. */
async function uncommittedOf(
  entries: readonly StackDeclaration[],
  cluster: string,
  specFile: string,
  caller: Caller,
): Promise<readonly string[]> {
  const text = await gitOutput(dirname(specFile), ['show', `HEAD:./${basename(specFile)}`], caller);
  const document = parseFile(specFile, text?.toString() ?? '').documents.find(({ name }) => name === cluster);
  const committed = document?.spec?.spec.stacks ?? [];
  return entries.flatMap((entry) => (committed.some((other) => isSameJson(other, entry)) ? [] : entry.name));
}

const externalIn = (kind: string, declared: StackFile['secrets'] = {}): readonly string[] =>
  Object.entries(declared).flatMap(([key, { external, name = key }]) => (external ? `${kind} ${name}` : []));

/** Includes ignored files. Null if `directory` is not in a git repository, or git is not installed. */
async function untrackedOf(
  names: readonly string[],
  directory: string,
  caller: Caller,
): Promise<readonly string[] | null> {
  if ((await gitOutput(directory, ['rev-parse', '--git-dir'], caller)) === null) return null;
  const tracked = await mapLimit(names, 4, (name) => isTracked(resolve(directory, name), caller));
  return names.filter((_, i) => !tracked[i]);
}
