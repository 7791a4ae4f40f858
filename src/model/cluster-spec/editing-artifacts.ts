import type { Document } from 'yaml';

interface EditingArtifact {
  /** Offset into the text. */
  readonly offset: number;
  readonly message: string;
}

const CONFLICT = 'unresolved merge conflict (allowed: one side of the conflict, without the git conflict markers)';
const FENCE = 'unexpected Markdown code fence (allowed: only the lines between the fences)';

/** YAML forbids a tab here, but its parser reports the wrong position. */
const TAB = /^ *\t\s*(?:- |[\w"'-]+:)/m;

/** Unusual whitespace and invisible characters. */
const UNUSUAL_SPACE = '[\\u0085\\u00a0\\u1680\\u2000-\\u200d\\u202f\\u205f\\u2060\\u3000\\ufeff]';
const HAS_UNUSUAL_SPACE = new RegExp(UNUSUAL_SPACE);
/** Matches them where whitespace is significant in YAML: in the indentation, and after a colon or hyphen. */
const SIGNIFICANT_UNUSUAL_SPACE = new RegExp(`^(?:[ \\t]*(?:- *)*|[^#\\n]*?[\\w"']: *)(${UNUSUAL_SPACE})`, 'm');

/**
 * Finds an artifact that git, a chat, an editor or a word processor left in a document. It causes all other errors,
 * which would be misleading.
 *
 * @param otherErrors the other errors. Unusual characters are valid in strings, so they are accepted if nothing fails
 */
export function findEditingArtifact(
  text: string,
  { range: [from, , to], errors }: Pick<Document.Parsed, 'range' | 'errors'>,
  otherErrors: readonly string[],
): EditingArtifact | null {
  const documentText = text.slice(from, to);
  const find = (pattern: RegExp, message: string): EditingArtifact | null => {
    const match = pattern.exec(documentText);
    return match && { offset: from + match.index, message };
  };
  const conflict = find(/^(?:<{7}|\|{7}|={7}|>{7})(?= |\r?$)/m, CONFLICT);
  if (conflict || (errors.length === 0 && !otherErrors.some((message) => HAS_UNUSUAL_SPACE.test(message))))
    return conflict;
  const fence = find(/^[ \t]*(?:`{3}|~{3})/m, FENCE);
  if (fence) return fence;
  const tab = find(TAB, 'tab used for indentation (allowed: spaces)');
  if (tab) return tab;
  const spaceMatch = SIGNIFICANT_UNUSUAL_SPACE.exec(documentText);
  if (!spaceMatch?.[1]) return null;
  const name = spaceMatch[1] === '\u00a0' ? 'a no-break space' : 'an invisible character';
  const code = spaceMatch[1].charCodeAt(0).toString(16).toUpperCase().padStart(4, '0');
  const offset = from + spaceMatch.index + spaceMatch[0].length - 1;
  return { offset, message: `found ${name} (U+${code}) (allowed: a plain space)` };
}
