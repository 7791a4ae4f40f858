import type { ClusterSpec } from './cluster-spec/schema.ts';

/** Which fields of a spec may hold a secret. Plans, statuses, events and validation errors all follow this list. */

/** Shown in place of a value that may be a secret. */
export const HIDDEN_VALUE = '(not shown)';
/** The same for a field whose schema allows no spaces. */
const HIDDEN_WORD = 'not-shown';

/** Scripts, commands and free-form settings, which may contain passwords. */
const SECRET_FIELD =
  /^spec\.(engine\.config|aws\.(userData|externalId|parameters|access\.ssh\.proxyCommand)|stacks\.(.+\.)?imageChecks\..+\.test)(\.|$)/;
/** In maps whose keys the user chooses, only the key can tell. */
const SECRET_KEY =
  /^(spec\.cloud\.(machine|pools)|metadata\.annotations)\..*(secret|passw|token|credential|user.?data|cloud.?init|(key|script)(\.\d+)?$)/i;
/** Parts of secret fields that are no secrets: the source of a parameter, and the `CMD` before a command. */
const PUBLIC_PART = /^spec\.(aws\.parameters\.\w+\.from(Env|File)|stacks\..+\.test\.0)$/;

/** @param path e.g. `spec.aws.userData.before` */
export const isSecretField = (path: string): boolean =>
  (SECRET_FIELD.test(path) || SECRET_KEY.test(path)) && !PUBLIC_PART.test(path);

/** A login whose password has an unescaped slash, as AWS's secret keys often do. A host's port has only digits. */
const LOGIN_WITH_SLASH = /(:\/\/)[^/?\s:@[]*:(?!\d+\/)[^/?\s@]*\/[^?\s]*@/g;

/** A URL's login and its query may be secrets, as in a presigned URL. */
export const replaceUrlSecrets = (text: string, replacement: string): string =>
  text
    // The slash stays, because the schema of a repository rejects a login without one.
    .replace(LOGIN_WITH_SLASH, `$1${replacement}/${replacement}@`)
    .replace(/(:\/\/)[^/?\s]*@/g, `$1${replacement}@`)
    .replace(/(:\/\/[^\s?]*\?)\S+/g, `$1${replacement}`);

/** The replacement satisfies the field's schema, because every release parses the spec that it finds in a status. */
export function redactText(text: string, path: string): string {
  if (!isSecretField(path)) return replaceUrlSecrets(text, HIDDEN_WORD);
  if (path === 'spec.aws.externalId') return HIDDEN_WORD;
  return path.startsWith('spec.aws.userData.') ? `#!/${HIDDEN_VALUE}` : HIDDEN_VALUE;
}

/** Replaces every string in a JSON value. A path identifies a list's entry by its name, or else by its index. */
export function mapStrings<T>(value: T, path: string, replace: (text: string, path: string) => string): T {
  if (typeof value === 'string') return replace(value, path) as T;
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map((item, i) => mapStrings(item, `${path}.${item?.name ?? i}`, replace)) as T;
  const fields = Object.entries(value).map(([key, field]) => [key, mapStrings(field, `${path}.${key}`, replace)]);
  return Object.fromEntries(fields);
}

/** The copy of a spec that a status contains. Labels and annotations are published as they are. */
export const redactSpec = (spec: ClusterSpec): ClusterSpec => ({
  ...spec,
  spec: mapStrings(spec.spec, 'spec', redactText),
});

/** Whether a text, or the JSON of a spec, has a part that `redactText` replaced. */
export const hasHiddenValue = (text: string): boolean => text.includes(HIDDEN_VALUE) || text.includes(HIDDEN_WORD);
