import type { Bundle } from '../../template/bundle.ts';
import { summarise } from '../../template/summary.ts';

type Texts = Readonly<Record<string, string>>;

/** A requested version of a stack: its template, parameters and tags. */
export interface Revision {
  readonly template: Bundle;
  /** The template's URL, against which related files are resolved. Null if the template was sent inline. */
  readonly url: string | null;
  readonly description: string;
  /** The explicitly specified parameters. */
  readonly given: Texts;
  /** The parameters that use the template's default. */
  readonly defaults: Texts;
  /** The parameters with `NoEcho`, whose values are never shown. */
  readonly secrets: readonly string[];
  readonly tags: Texts;
  readonly capabilities: readonly string[];
}

export function createRevision(asked: Omit<Revision, 'description' | 'defaults' | 'secrets'>): Revision {
  const { description = '', parameters = [] } = summarise(asked.template.text, () => {}) ?? {};
  const left = parameters.filter(({ name, standard }) => standard !== null && !Object.hasOwn(asked.given, name));
  return {
    ...asked,
    description,
    defaults: Object.fromEntries(left.map(({ name, standard }) => [name, standard ?? ''])),
    secrets: parameters.filter(({ isSecret }) => isSecret).map(({ name }) => name),
  };
}

export const parametersOf = ({ given, defaults }: Revision): Texts => ({ ...defaults, ...given });
