import { posix } from 'node:path';
import { CliError } from '../../base/exit.ts';
import { earlierSecretsOf, type StackSource } from '../../model/stack-source.ts';
import type { ControllerFiles } from '../../spec-files/delivery/release-store.ts';
import { entryIn, parseRelease } from '../../spec-files/delivery/releases.ts';
import { secretPathsOf } from '../../spec-files/delivery/stored-secrets.ts';
import { apparentValuesIn, differingNames } from '../deploy/release/env-edit.ts';

/** The secrets that a controller stores, as `skep secrets` lists and saves them. Pure. */

interface SecretFile {
  /** In the project, with `/`. It may start with `..`. */
  readonly path: string;
  readonly bytes: Buffer;
  /** Empty unless it is a plain env file. For a replaced version, only those in which the next version differs. */
  readonly variables: readonly string[];
}

interface ReplacedFile extends SecretFile {
  /** 1 for the version that was replaced last. */
  readonly age: number;
  /** In ms since the epoch. */
  readonly at: number;
  readonly by: string;
  /** The stack is rolled back to a deployment with this version. */
  readonly isRestored: boolean;
}

export interface StackSecrets {
  readonly stack: string;
  /** In the controller's spec. `unknown`: that spec is missing or invalid. */
  readonly entry: 'released' | 'copied' | 'none' | 'unknown';
  /** Why the release cannot be read, in whole sentences. */
  readonly problem?: string;
  readonly files: readonly SecretFile[];
  /** Newest first. */
  readonly replaced: readonly ReplacedFile[];
}

/** @param rollbackTargetOf the deployment to which a stack is rolled back, if any */
export function stackSecretsIn(
  { located, releases }: ControllerFiles,
  rollbackTargetOf: (stack: string) => string | undefined,
): readonly StackSecrets[] {
  return [...releases.keys()].sort().map((stack): StackSecrets => {
    const declared = entryIn(located, stack);
    const absent = located?.document.spec ? 'none' : 'unknown';
    const entry = declared?.released ? 'released' : declared ? 'copied' : absent;
    try {
      const source = parseRelease(stack, releases.get(stack) ?? '', undefined);
      return { stack, entry, ...secretsOf(source, rollbackTargetOf(stack)) };
    } catch (error) {
      if (error instanceof CliError) return { stack, entry, problem: error.message, files: [], replaced: [] };
      throw error;
    }
  });
}

function secretsOf(source: StackSource, rollbackTarget = ''): Pick<StackSecrets, 'files' | 'replaced'> {
  const [compose = ''] = source.entry.compose;
  // A project in the specs directory need not be under `stacks`.
  const home = /^stacks\/[^/]+(?=\/)/.exec(compose)?.[0] ?? posix.dirname(compose);
  function read(path: string, content = '') {
    const bytes = Buffer.from(content, 'base64');
    return { file: { path: posix.relative(home, path), bytes }, values: apparentValuesIn(path, bytes) ?? {} };
  }
  const files = secretPathsOf(source).map((path) => {
    const { file, values } = read(path, source.files[path]);
    return { ...file, variables: Object.keys(values) };
  });
  const restored = earlierSecretsOf(source, rollbackTarget);
  const replaced = (source.replaced ?? []).map((version, i, all) => {
    const { path, content, at, by } = version;
    const later = all.slice(i + 1).filter((one) => one.path === path);
    const { file, values } = read(path, content);
    const next = read(path, later[0]?.content ?? source.files[path]);
    const variables = differingNames(values, next.values);
    return { ...file, at, by, age: later.length + 1, variables, isRestored: restored.includes(version) };
  });
  return { files, replaced: replaced.reverse() };
}
