import { canonicalJson, sha256 } from '../model/hash.ts';
import type { WrittenFields } from '../model/stack.ts';
import { LABEL } from '../model/swarm/labels.ts';

/** A service as written in a Compose file, before interpolation. */
export type WrittenService = Readonly<Record<string, unknown>>;

/** The top-level configs or secrets. */
type ConfigsOrSecrets = Readonly<
  Record<string, { readonly name?: string; readonly file?: string; readonly labels?: Readonly<Record<string, string>> }>
>;

/** Long enough to detect a change, and too short to reveal the value. */
const DIGEST_LENGTH = 3;
const digest = (value: unknown): string => sha256(canonicalJson(value)).slice(0, DIGEST_LENGTH);

/**
 * Fingerprints a service field by field, to compare two versions. Uses only the source text, so it contains nothing
 * from `env`, an `env_file` or a secret. Image and replicas are stored as written, all other fields as digests. Later
 * files add to earlier ones. Pure.
 */
export function fieldsOf(written: readonly WrittenService[]): WrittenFields {
  const fields: Record<string, string> = {};
  const add = (name: string, value: unknown): void => {
    fields[name] = digest([fields[name] ?? '', value]);
  };
  for (const { image, environment, deploy, env_file: _, ...others } of written) {
    if (typeof image === 'string') fields.image = image;
    const { replicas, ...rest } = asMap(deploy);
    if (replicas !== undefined) fields.replicas = String(replicas);
    for (const [name, value] of Object.entries(variablesOf(environment)))
      fields[`variable ${name}`] = digest(String(value));
    for (const [name, value] of Object.entries({ ...others, ...rest })) add(name, value);
  }
  return fields;
}

/** Fingerprints a service's file-based configs and secrets. A change to one counts as a change to the service. */
export function contentOf(
  service: Readonly<Record<string, unknown>>,
  file: { readonly configs?: ConfigsOrSecrets; readonly secrets?: ConfigsOrSecrets },
): { readonly fields: WrittenFields; readonly renamed: readonly string[] } {
  const used = (['configs', 'secrets'] as const).flatMap((kind) =>
    ((service[kind] ?? []) as readonly { readonly source: string }[]).flatMap(({ source }) => {
      const resource = file[kind]?.[source];
      return resource?.file === undefined ? [] : [{ name: `${kind.slice(0, -1)} ${source}`, one: resource }];
    }),
  );
  return {
    fields: Object.fromEntries(
      used.map(({ name, one }) => [name, digest([one.name, one.labels?.[LABEL.content]])] as const),
    ),
    // An explicitly named config or secret is not renamed.
    renamed: used.flatMap(({ name, one }) => (one.labels?.[LABEL.content] === undefined ? name : [])),
  };
}

/** Docker accepts both `NAME: value` and `- NAME=value`. */
function variablesOf(environment: unknown): Readonly<Record<string, unknown>> {
  if (!Array.isArray(environment)) return asMap(environment);
  return Object.fromEntries(
    environment.map(String).map((line) => {
      const [name = ''] = line.split('=');
      return [name, line.slice(name.length + 1)];
    }),
  );
}

const asMap = (value: unknown): Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Record<string, unknown>) : {};
