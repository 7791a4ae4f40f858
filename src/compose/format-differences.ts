import { dirname, relative, resolve } from 'node:path';
import { decodeText } from '../base/text-file.ts';
import type { StackDeclaration } from '../model/cluster-spec/stacks-schema.ts';
import { composeValue, envAssignments } from './env-file.ts';
import type { ReadEntry } from './project/entries.ts';
import { parseSource, type SourceNode } from './project/source.ts';
import { isSopsEncrypted } from './sops.ts';

/** Where a stack of the default format means something else than to `docker compose`, and Docker does not say so. Pure. */

/** @param directory the directory of the cluster spec */
export function formatDifferences(
  { compose }: StackDeclaration,
  directory: string,
  read: ReadEntry,
): readonly string[] {
  const base = dirname(resolve(directory, compose[0] ?? ''));
  const differences = compose.flatMap((shown) => {
    const entry = read(resolve(directory, shown));
    const [root] = entry.kind === 'file' ? parseSource(decodeText(entry.bytes), shown).documents : [];
    return [...(root?.entries?.get('services')?.entries ?? [])].flatMap(([key, service]) => [
      ...[...serviceDifferences(service)].map(([{ location }, text]) => `${location}: service ${key}: ${text}`),
      ...listOf(service.entries?.get('env_file')).flatMap(({ scalar }) => {
        const path = resolve(base, String(scalar));
        const file = read(path);
        return file.kind === 'file' ? envFileDifferences(file.bytes, relative(directory, path)) : [];
      }),
    ]);
  });
  return [...new Set(differences)];
}

const listOf = (node: SourceNode | undefined): readonly SourceNode[] => (node ? (node.items ?? [node]) : []);

function* serviceDifferences(service: SourceNode): Generator<readonly [SourceNode, string]> {
  const field = (name: string) => service.entries?.get(name);
  for (const mount of listOf(field('volumes')))
    if (/^\.\.?(\/|:|$)/.test(String((mount.entries?.get('source') ?? mount).scalar)))
      yield [
        mount,
        "a relative bind becomes a path on the controller's host, which the nodes do not have: use a config or a named volume",
      ];
  const restart = field('restart');
  const tmpfs = field('tmpfs');
  const deploy = field('deploy')?.entries;
  const hasPolicy =
    deploy?.has('restart_policy') ||
    JSON.stringify([...scalarsOf(deploy?.get('labels'), true)]).includes('skep.one-shot');
  if (restart?.scalar === 'no' && !hasPolicy)
    yield [
      restart,
      'despite restart: "no", Swarm restarts it whenever it exits: for a job, set skep.one-shot: "true" under deploy.labels',
    ];
  if (tmpfs) yield [tmpfs, 'Swarm ignores tmpfs: use a mount with type: tmpfs under volumes'];
  for (const node of scalarsOf(service, false))
    if (typeof node !== 'string' && /\$\{\w+:?-[^}]*\$[{a-z_]/i.test(String(node.scalar).replaceAll('$$', '')))
      yield [node, 'docker stack does not expand a variable inside a default'];
}

function* scalarsOf(node: SourceNode | undefined, withKeys: boolean): Generator<SourceNode | string> {
  if (withKeys) yield* node?.entries?.keys() ?? [];
  if (node?.scalar !== undefined) yield node;
  for (const child of [...(node?.entries?.values() ?? []), ...(node?.items ?? [])]) yield* scalarsOf(child, withKeys);
}

/** The docker client takes a value up to the end of its line, with any quotes and comment. */
function envFileDifferences(bytes: Buffer, shown: string): readonly string[] {
  if (isSopsEncrypted(bytes)) return [];
  try {
    const differing = [...envAssignments(bytes, shown, () => {})].filter(
      (assignment) =>
        assignment.quote !== '' ||
        (assignment.rawValue.includes(' #') && composeValue(assignment, {}, shown) !== assignment.rawValue),
    );
    const [first] = differing;
    if (!first) return [];
    const names = differing.map(({ name }) => name).join(', ');
    return [
      `${shown}:${first.valueAt.line}:${first.valueAt.column}: under env_file, quotes and comments are part of a value, unlike in docker compose: ${names}`,
    ];
  } catch {
    return []; // the docker client has its own rules, and reports what it rejects
  }
}
