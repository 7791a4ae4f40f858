/** Shorter values are not secrets, and would match unrelated words. */
const MIN_SECRET_LENGTH = 4;

/**
 * Replaces variable values in an error message with their names, because they may be passwords. Also matches the
 * escaped form that Docker prints.
 * @param names written in the files, such as those of services. They stay whole, even if a value is part of one.
 */
export function redactVariableValues(
  text: string,
  values: Readonly<Record<string, string>>,
  names: readonly string[] = [],
): string {
  // A value that is no part of any name is replaced first, because a name may be part of it.
  const isInName = (value: string): boolean => names.some((name) => name.includes(value));
  const select = (wanted: boolean) =>
    Object.fromEntries(Object.entries(values).filter(([, value]) => isInName(value) === wanted));
  const redacted = redactAll(text, select(false));
  if (names.length === 0) return redacted;
  const patterns = names.toSorted((a, b) => b.length - a.length).map((name) => name.replace(/\W/g, '\\$&'));
  const parts = redacted.split(new RegExp(`(${patterns.join('|')})`));
  return parts.map((part, i) => (i % 2 === 0 ? redactAll(part, select(true)) : part)).join('');
}

const redactAll = (text: string, values: Readonly<Record<string, string>>): string =>
  Object.entries(values)
    .filter(([, value]) => value.length >= MIN_SECRET_LENGTH)
    .flatMap(([name, value]) => [value, JSON.stringify(value).slice(1, -1)].map((form) => [name, form] as const))
    .sort(([, a], [, b]) => b.length - a.length)
    .reduce((rest, [name, value]) => rest.replaceAll(value, () => `\${${name}}`), text);

/**
 * Removes what may be secret from a task's error: the arguments in a command that was written as one word, and the
 * options of a mount.
 */
export function redactTaskError(text: string): string {
  const [, before, program, rest = ''] = /^(.*?exec: )\\?"([^\s"]+) (.*)$/s.exec(text) ?? [];
  const reason = /executable file not found|no such file or directory|permission denied/.exec(rest)?.[0] ?? 'failed';
  const withoutArgs = program === undefined ? text : `${before}"${program} …": ${reason}`;
  return withoutArgs.replace(/, data: .*(?=: )/s, '');
}
