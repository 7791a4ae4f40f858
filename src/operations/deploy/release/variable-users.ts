import { buildOf } from '../../../compose/project/build.ts';
import type { ComposeItem } from '../../../compose/project/document.ts';
import { isFields } from '../../../compose/project/field-types.ts';
import type { Project } from '../../../compose/project/load-project.ts';
import type { ProjectService } from '../../../compose/project/schema.ts';
import { isPlainValue } from './env-edit.ts';
import type { VariableUser } from './release-draft.ts';

/**
 * Finds what gets a variable's value, by comparing the project with one that was loaded with another value. That covers
 * every way in which Compose reads a variable. Pure.
 */

/** Stands for a value. No syntax of an env file, a command or a URL alters it. */
const MARKER = 'skepmarker0value';

/** A value to compare with. A number, a size or a flag keeps its form, because the marker would be invalid there. */
export function otherValueOf(value: string): string {
  if (/^(true|false)$/.test(value)) return String(value === 'false');
  return /^\d[\d.]{0,5}[a-z]{0,2}$/i.test(value) ? `${value.startsWith('1') ? 2 : 1}${value.slice(1)}` : MARKER;
}

interface Recipient extends VariableUser {
  /** Each text that it gets, by its path in the Compose file. */
  readonly texts: ReadonlyMap<string, string>;
}

const textsIn = (value: unknown, path = ''): (readonly [string, string])[] =>
  typeof value === 'object' && value !== null
    ? Object.entries(value).flatMap(([key, inner]) =>
        !path && key.startsWith('x-') ? [] : textsIn(inner, `${path}/${key}`),
      )
    : [[path, String(value)]];

function recipientsIn(project: Project): readonly Recipient[] {
  const contentsOf = (kind: 'configs' | 'secrets', references: unknown) =>
    [references].flat().map((reference) => {
      const item = isFields(reference) ? project[kind].get(String(reference.source)) : undefined;
      return [item?.value, item?.values[item.value.environment ?? '']];
    });
  function buildInputsOf({ value, values }: ComposeItem<ProjectService>) {
    const build = buildOf(value);
    const inherited = Object.entries(build?.args ?? {}).map(([name, text]) => text ?? values[name]);
    return build && { ...build, inherited, contents: contentsOf('secrets', build.secrets) };
  }
  const serviceInputsOf = ({ value: { build: _, ...service } }: ComposeItem<ProjectService>) => ({
    ...service,
    contents: [contentsOf('configs', service.configs), contentsOf('secrets', service.secrets)],
  });
  const listOf = <T>(kind: VariableUser['kind'], items: Iterable<[string, T]>, inputsOf: (item: T) => unknown) =>
    [...items].map(([name, item]) => ({ kind, name, texts: new Map(textsIn(inputsOf(item))) }));
  return [
    ...listOf('service', project.services, serviceInputsOf),
    ...listOf('build', [...project.services, ...project.inactiveServices], buildInputsOf),
    ...listOf('volume', project.volumes, ({ value }) => value),
    ...listOf('network', project.networks, ({ value }) => value),
  ];
}

export interface VariableUse {
  /** These get exactly the value, by itself or within a longer text. */
  readonly users: readonly VariableUser[];
  /** These get something else, as if a command splits the value into words. */
  readonly altered: readonly VariableUser[];
  /** The value is part of the login of a URL. */
  readonly isInLogin: boolean;
}

/** @param other the project with `otherValueOf(value)` */
export function variableUseOf(value: string, project: Project, other: Project): VariableUse {
  const counterparts = recipientsIn(other);
  // Any other value is at most normalized, as a relative path is.
  const isFragile = !isPlainValue(value);
  const users: VariableUser[] = [];
  const altered: VariableUser[] = [];
  for (const { kind, name, texts } of recipientsIn(project)) {
    const others =
      counterparts.find((one) => one.kind === kind && one.name === name)?.texts ?? new Map<string, string>();
    const marked = [...others].filter(([, text]) => text.includes(MARKER));
    if (isFragile && marked.some(([path, text]) => text.replaceAll(MARKER, () => value) !== texts.get(path)))
      altered.push({ kind, name });
    else if ([...texts].some(([path, text]) => text !== others.get(path))) users.push({ kind, name });
  }
  const login = new RegExp(`://[^\\s/@]*${MARKER}[^\\s/@]*@`);
  const isInLogin = counterparts.some(({ texts }) => [...texts.values()].some((text) => login.test(text)));
  return { users, altered, isInLogin };
}

export const describeUsers = (users: readonly VariableUser[]): string =>
  users
    .map(({ kind, name }) =>
      kind === 'service' ? name : kind === 'build' ? `the build of ${name}` : `${kind} ${name}`,
    )
    .join(', ');
