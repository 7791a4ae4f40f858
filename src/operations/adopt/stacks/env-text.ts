/** Serializes an env file that both skep and `docker compose` can read. Pure. */
export const envText = (values: Readonly<Record<string, string>>): string =>
  Object.entries(values)
    .map(([name, value]) => `${name}=${quoted(value)}\n`)
    .join('');

function quoted(value: string): string {
  if (/^[\w./:@%+,=-]+$/.test(value)) return value;
  // Single quotes are literal, except for a quote and a backslash before one.
  if (!/['\\\r]/.test(value)) return `'${value}'`;
  return `"${value.replace(/["\\$]/g, '\\$&').replaceAll('\r', '\\r')}"`;
}
