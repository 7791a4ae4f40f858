let last: { readonly text: string; readonly value: unknown } | undefined;

/**
 * `JSON.parse` for a status file. A command that waits reads the same text several times in each poll, and the status of
 * 30 stacks has about 700 kB. Callers share the value, and must not modify it.
 */
export function parseStatusText(text: string): unknown {
  if (last?.text !== text) last = { text, value: JSON.parse(text) };
  return last.value;
}
