import { isFields } from '../project/field-types.ts';
import type { Project, ProjectDeclaration } from '../project/load-project.ts';
import type { Reader } from '../project/reader.ts';
import type { ProjectService } from '../project/schema.ts';
import type { TraefikSetup } from '../traefik.ts';
import type { KeyRule } from './keys.ts';

/** The state of one translation, which the files of this directory share. Pure. */

export interface Translation {
  readonly stack: string;
  /** A change to the result restarts services, so it applies only from the edition that introduces it. */
  readonly edition: number;
  readonly project: Project;
  readonly reader: Reader;
  /** The absolute paths under which relative binds are data. */
  readonly dataPaths: readonly string[];
  /** Service → the `VOLUME` paths of its image. */
  readonly imageVolumes: ReadonlyMap<string, readonly string[]>;
  readonly routes: NonNullable<ProjectDeclaration['routes']>;
  readonly traefik: TraefikSetup | null;
  /** The top-level sections of the result. They have only what a service uses. */
  readonly sections: Readonly<Record<'networks' | 'volumes' | 'configs' | 'secrets', Map<string, object>>>;
  /** The content of configs and secrets that have no file, by the made-up path in their `file`. */
  readonly generated: Map<string, Buffer>;
  /** Text → where it first applies, and to what. */
  readonly warnings: Map<string, { readonly location: string; readonly subjects: Set<string> }>;
}

/** Reports about one service or resource. `field` is a dotted path, and `word` selects an item of a list. */
export interface EntryReporter {
  refuse(field: string, message: string, word?: string): void;
  /** @param about what the warning lists, if not this service or resource */
  warn(field: string, message: string, word?: string, about?: string): void;
  locate(field: string, word?: string): string;
}

export interface ServiceContext extends EntryReporter {
  readonly translation: Translation;
  readonly key: string;
  readonly service: ProjectService;
}

export function subjectOf({ project, reader, warnings }: Translation, section: string, key: string): EntryReporter {
  const name = `${section.slice(0, -1)} ${key}`;
  const locate = (field: string, word?: string) => project.locate([section, key, ...field.split('.')], word);
  return {
    locate,
    refuse: (field, message, word) => reader.refuse(locate(field, word), section.slice(0, -1), key, message),
    warn(field, message, word, about = section === 'services' ? key : name) {
      const warning = warnings.get(message) ?? { location: locate(field, word), subjects: new Set() };
      warnings.set(message, warning);
      warning.subjects.add(about);
    },
  };
}

/** Reports the keys of `value` that `rules` warn about or refuse. @param parent the path of `value`, ending in a dot */
export function applyRules(
  rules: Readonly<Record<string, KeyRule>>,
  value: unknown,
  subject: EntryReporter,
  parent = '',
): void {
  for (const [key, { result, note, defaults = [] }] of Object.entries(rules)) {
    if (result !== 'Warned' && result !== 'Refused') continue;
    const found = key.split('.').reduce((rest, part) => (isFields(rest) ? rest[part] : undefined), value);
    if (isEmpty(found) || defaults.includes(found)) continue;
    const text = note.replaceAll('`', '').replace(/^(A|Only|Nodes) /, (word) => word.toLowerCase());
    if (result === 'Warned') subject.warn(parent + key, `${key}: ${text}`);
    else subject.refuse(parent + key, `${key} is not supported: ${text}${parent === '' ? resetAdvice(key) : ''}`);
  }
}

export const resetAdvice = (key: string): string => ` (an override file removes it with "${key}: !reset null")`;

const isEmpty = (value: unknown): boolean =>
  typeof value === 'object'
    ? Object.keys(value ?? {}).length === 0
    : value === undefined || value === false || value === '';

/** Omits the fields that are undefined, null, or an empty string, list or mapping, so that none of them changes a hash. */
export const compact = (fields: object): Readonly<Record<string, unknown>> =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value === false || !isEmpty(value)));

export const durationOf = (ms: number | undefined): string | undefined =>
  ms === undefined ? undefined : ms % 1000 === 0 ? `${ms / 1000}s` : `${Math.max(1, Math.round(ms))}ms`;

/** Swarm expands Go templates in variables, host names and mounts. Compose does not. */
export const withoutTemplates = (text: string): string => text.replaceAll('{{', '{{"{{"}}');

/** A name without a value has an empty one. */
export const labelsOf = (labels: Readonly<Record<string, string | null>> = {}): Readonly<Record<string, string>> =>
  Object.fromEntries(Object.entries(labels).map(([name, value]) => [name, value ?? '']));

export const replicasOf = ({ scale, deploy }: ProjectService): number | undefined => scale ?? deploy?.replicas;
export const isGlobal = ({ deploy }: ProjectService): boolean => deploy?.mode?.startsWith('global') ?? false;
