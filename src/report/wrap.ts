/** The display width of a text. Wide East Asian characters and emoji take two columns, and combining marks none. */
export function columnsOf(text: string): number {
  let columns = 0;
  for (const character of text) columns += columnsOfCharacter(character);
  return columns;
}

/** Code point ranges of double-width characters. */
const WIDE = [
  [0x1100, 0x115f],
  [0x2e80, 0xa4cf],
  [0xac00, 0xd7a3],
  [0xf900, 0xfaff],
  [0xfe30, 0xfe6f],
  [0xff00, 0xff60],
  [0xffe0, 0xffe6],
  [0x1f300, 0x1faff],
  [0x20000, 0x3fffd],
] as const;

function columnsOfCharacter(character: string): number {
  const code = character.codePointAt(0) ?? 0;
  if (code < 0x300) return 1;
  if (/\p{M}|\p{Cf}/u.test(character)) return 0;
  return WIDE.some(([from, to]) => code >= from && code <= to) ? 2 : 1;
}

/** Wraps at spaces to at most `width` columns, splitting words that are wider. */
export function wrap(text: string, width: number): readonly string[] {
  const lines: string[] = [];
  let line = '';
  for (const word of text.split(' ').flatMap((word) => splitWord(word, width))) {
    const candidate = line === '' ? word : `${line} ${word}`;
    if (columnsOf(candidate) <= width || line === '') line = candidate;
    else {
      lines.push(line);
      line = word;
    }
  }
  lines.push(line);
  return lines;
}

/** As `wrap`, but each of these commands gets one line of its own, however long, so that it can be pasted. */
export function wrapAround(commands: readonly string[], text: string, width: number): readonly string[] {
  const [command] = commands.filter((each) => text.includes(each)).sort((a, b) => b.length - a.length);
  if (!command) return wrap(text, width);
  return text.split(command).flatMap((part, i) => {
    const prose = part.replace(/^[;,]/, '').trim();
    return [...(i > 0 ? [`  ${command}`] : []), ...(prose ? wrapAround(commands, prose, width) : [])];
  });
}

function splitWord(word: string, width: number): string[] {
  if (columnsOf(word) <= width) return [word];
  const parts: string[] = [''];
  for (const character of word) {
    const last = parts.length - 1;
    if (columnsOf(`${parts[last]}${character}`) > width) parts.push(character);
    else parts[last] += character;
  }
  return parts;
}

/** Truncates to one line, ending with `…` if shortened. */
export function truncate(text: string, width: number): string {
  if (columnsOf(text) <= width) return text;
  let truncated = '';
  for (const character of text) {
    if (columnsOf(truncated + character) > width - 1) break;
    truncated += character;
  }
  return `${truncated}…`;
}
