import { dirname, resolve } from 'node:path';
import { parse } from 'yaml';
import { readEnvFile } from '../compose/env-file.ts';
import type { ReadEntry } from '../compose/project/entries.ts';
import { readProject } from '../compose/read-project.ts';
import { lookupIn, substitute } from '../compose/variables.ts';
import type { StackDeclaration } from '../model/cluster-spec/stacks-schema.ts';
import { isReleased } from '../model/stack-source.ts';
import type { LocatedSpec } from './spec-files.ts';

export interface SecretFile {
  /** Absolute. */
  readonly path: string;
  /** For messages, e.g. `the secret db of stack shop`. */
  readonly role: string;
  /** An env file does not necessarily contain a secret. */
  readonly isEnvFile: boolean;
}

/** Returns the text of a file, or an empty string if it cannot be read. */
type ReadFile = (path: string) => string;

/**
 * The files that a cluster spec reads secrets from. Compose files are parsed here without the docker client, so that
 * this also works in a pipeline that has none, and for a stack that has errors.
 * @param entries reads the files of stacks with `format: Compose`
 */
export function secretFilesOf(
  { file, document }: LocatedSpec,
  read: ReadFile,
  entries: ReadEntry,
): readonly SecretFile[] {
  const { stacks = [], backups } = document.spec?.spec ?? {};
  const directory = dirname(file.path);
  const files = [
    ...withFiles(stacks).flatMap((stack) =>
      stack.format === 'Compose'
        ? secretFilesOfProject(stack, directory, entries)
        : filesOfStack(stack, directory, read),
    ),
    ...stacks.flatMap((stack) => certificatesOf(stack, directory)),
    ...(backups ? [{ path: resolve(directory, backups.env), role: 'the backup credentials', isEnvFile: true }] : []),
  ];
  return files.filter((candidate, i) => files.findIndex(({ path }) => path === candidate.path) === i);
}

/** The absolute paths of all files that a cluster spec refers to, whether or not they exist. */
export function referencedFilesOf(
  { file, document }: LocatedSpec,
  read: ReadFile,
  entries: ReadEntry,
): readonly string[] {
  const { stacks = [], backups } = document.spec?.spec ?? {};
  const directory = dirname(file.path);
  const paths = withFiles(stacks).flatMap((stack) =>
    stack.format === 'Compose'
      ? [...readProject(stack, directory, entries).files.keys()]
      : [
          ...stack.compose.map((path) => resolve(directory, path)),
          ...filesOfStack(stack, directory, read, ['secrets', 'configs']).map(({ path }) => path),
        ],
  );
  const certificates = stacks.flatMap((stack) => certificatesOf(stack, directory)).map(({ path }) => path);
  return [...new Set([...paths, ...certificates, ...(backups ? [resolve(directory, backups.env)] : [])])];
}

/** The absolute paths of a cluster's compose files, with those that they include or extend. */
export function composeFilesOf({ file, document }: LocatedSpec, entries: ReadEntry): readonly string[] {
  const directory = dirname(file.path);
  const paths = withFiles(document.spec?.spec.stacks ?? []).flatMap((stack) =>
    stack.format === 'Compose'
      ? [...readProject(stack, directory, entries).files].flatMap(([path, { role }]) =>
          role === 'compose' ? path : [],
        )
      : stack.compose.map((path) => resolve(directory, path)),
  );
  return [...new Set(paths)];
}

/** The files of a released stack are in its release, and not in the specs directory. */
const withFiles = (stacks: readonly StackDeclaration[]) => stacks.filter((stack) => !isReleased(stack));

const secretFilesOfProject = (stack: StackDeclaration, directory: string, entries: ReadEntry): readonly SecretFile[] =>
  [...readProject(stack, directory, entries).files].flatMap(([path, { role }]) =>
    role === 'env' || role === 'secret'
      ? {
          path,
          role: `${role === 'env' ? 'an env file' : 'a secret'} of stack ${stack.name}`,
          isEnvFile: role === 'env',
        }
      : [],
  );

const certificatesOf = ({ routes = [] }: StackDeclaration, directory: string): readonly SecretFile[] =>
  routes.flatMap(({ host, certificate }) =>
    certificate ? { path: resolve(directory, certificate), role: `the key of route ${host}`, isEnvFile: false } : [],
  );

function filesOfStack(
  { name, compose, env }: StackDeclaration,
  directory: string,
  read: ReadFile,
  sections: readonly ('secrets' | 'configs')[] = ['secrets'],
): readonly SecretFile[] {
  const envPath = env === null ? null : resolve(directory, env);
  const values = envPath === null ? {} : (tryParse(() => readEnvFile(Buffer.from(read(envPath)), envPath)) ?? {});
  // Docker resolves the paths of all compose files against the directory of the first.
  const base = dirname(resolve(directory, compose[0] ?? ''));
  const variables = { lookup: lookupIn(values), dialect: 'Stack' } as const;
  const toSecretFile = (path: unknown, role: string, isEnvFile: boolean): readonly SecretFile[] =>
    typeof path === 'string' ? [{ path: resolve(base, substitute(path, variables)), role, isEnvFile }] : [];
  const inCompose = compose.flatMap((path) => {
    const root = fieldsOf(tryParse(() => parse(read(resolve(directory, path)), { merge: true, logLevel: 'error' })));
    return [
      ...sections.flatMap((section) =>
        Object.entries(fieldsOf(root[section])).flatMap(([key, entry]) =>
          toSecretFile(fieldsOf(entry).file, `the ${section.slice(0, -1)} ${key} of stack ${name}`, false),
        ),
      ),
      ...Object.entries(fieldsOf(root.services)).flatMap(([key, service]) =>
        [fieldsOf(service).env_file]
          .flat()
          .flatMap((envFile) => toSecretFile(envFile, `the env_file of ${name}_${key}`, true)),
      ),
    ];
  });
  return [
    ...inCompose,
    ...(envPath ? [{ path: envPath, role: `the env file of stack ${name}`, isEnvFile: true }] : []),
  ];
}

const fieldsOf = (value: unknown): Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : {};

/** Other checks report syntax errors. */
function tryParse<T>(parseFile: () => T): T | null {
  try {
    return parseFile();
  } catch {
    return null;
  }
}
