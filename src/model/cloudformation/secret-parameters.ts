/** CloudFormation shows this instead of a `NoEcho` value, so the value cannot be compared. */
export const HIDDEN = '****';

/** Parameters of skep's templates that contain daemon.json and scripts in Base64, which may have passwords. */
export const SECRET_PARAMETERS = ['EngineConfig', 'UserDataBefore', 'UserDataAfter'];

/** With a parameter's name, the tag of a stack that holds the digest of that secret. */
export const DIGEST_TAG_PREFIX = 'skep:digest:';

/** Whether no page may show a parameter's value, given that value and the keys of its stack's tags. */
export const isSecretParameter = (name: string, value: string | undefined, tags: readonly string[]): boolean =>
  value === HIDDEN || SECRET_PARAMETERS.includes(name) || tags.includes(DIGEST_TAG_PREFIX + name);

/** A shorter secret is masked only as a whole word, because it occurs by chance within others. */
const MIN_DISTINCTIVE_LENGTH = 6;

/** Replaces each secret in a message, and also its Base64 and JSON forms and each of its lines. */
export function maskSecrets(text: string, secrets: readonly string[]): string {
  const patterns = secrets
    .flatMap((secret) => [Buffer.from(secret).toString('base64'), ...secret.split('\n').map((line) => line.trim())])
    .flatMap((form) => [form, JSON.stringify(form).slice(1, -1)])
    .filter((form) => form !== '' && text.includes(form))
    .sort((a, b) => b.length - a.length)
    .map((form) => {
      const literal = form.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
      return form.length < MIN_DISTINCTIVE_LENGTH ? `(?<!\\w)${literal}(?!\\w)` : literal;
    });
  return patterns.length === 0 ? text : text.replace(new RegExp(patterns.join('|'), 'g'), HIDDEN);
}

/** The secrets among a stack's parameters that CloudFormation returns in clear, in each form that a message may quote. */
export const secretsIn = (parameters: Readonly<Record<string, string>>, tags: readonly string[]): readonly string[] =>
  Object.entries(parameters)
    .filter(([name, value]) => value !== '' && value !== HIDDEN && isSecretParameter(name, value, tags))
    .flatMap(([name, value]) =>
      SECRET_PARAMETERS.includes(name) ? [value, Buffer.from(value, 'base64').toString()] : value,
    );
