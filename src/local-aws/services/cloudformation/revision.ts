import type { Bundle } from '../../template/bundle.ts';
import { summarise } from '../../template/summary.ts';

type StringMap = Readonly<Record<string, string>>;

/** A requested version of a stack: its template, parameters and tags. */
export interface Revision {
  readonly template: Bundle;
  /** The template's URL, against which related files are resolved. Null if the template was sent inline. */
  readonly url: string | null;
  readonly description: string;
  /** The explicitly specified parameters. */
  readonly given: StringMap;
  /** The parameters that use the template's default. */
  readonly defaults: StringMap;
  /** The parameters with `NoEcho`, whose values are never shown. */
  readonly secrets: readonly string[];
  readonly tags: StringMap;
  readonly capabilities: readonly string[];
}

export function createRevision(request: Omit<Revision, 'description' | 'defaults' | 'secrets'>): Revision {
  const { description = '', parameters = [] } = summarise(request.template.text, () => {}) ?? {};
  const defaulted = parameters.filter(
    ({ name, defaultValue }) => defaultValue !== null && !Object.hasOwn(request.given, name),
  );
  return {
    ...request,
    description,
    defaults: Object.fromEntries(defaulted.map(({ name, defaultValue }) => [name, defaultValue ?? ''])),
    secrets: parameters.filter(({ isSecret }) => isSecret).map(({ name }) => name),
  };
}

export const parametersOf = ({ given, defaults }: Revision): StringMap => ({ ...defaults, ...given });

/** The values of the parameters with `NoEcho`. Any of them may be a list, whose items resources receive separately. */
export const secretValuesOf = (revision: Revision | null): readonly string[] =>
  revision?.secrets
    .map((name) => parametersOf(revision)[name] ?? '')
    .flatMap((value) => [value, ...value.split(',')]) ?? [];
