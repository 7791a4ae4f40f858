/**
 * Truncates text to `most` characters, including the ellipsis, so that long values from files fit in a one-line
 * message.
 */
export function shorten(text: string, most = 40): string {
  return text.length <= most ? text : `${text.slice(0, most - 1)}…`;
}
