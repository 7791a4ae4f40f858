/**
 * The parts of systemd's file formats that set a service's environment: systemd.syntax(7) and systemd.exec(5). systemd
 * itself cannot be asked: an unprivileged user needs D-Bus for that, and `systemctl show` does not read environment
 * files. test/long/service-environment.test.ts compares the results with a real service. Pure.
 */

export type UnitAssignment = readonly [name: string, value: string];

const isName = (name: string): boolean => /^[A-Za-z_]\w*$/.test(name);

/** The directives of the `[Service]` section of a unit file or drop-in, in order. */
export function serviceDirectives(text: string): readonly UnitAssignment[] {
  const lines = text
    .split(/\r?\n/)
    .filter((line) => !/^\s*[#;]/.test(line))
    .join('\n')
    .replace(/\\[\s\S]/g, (pair) => (pair === '\\\n' ? ' ' : pair))
    .split('\n');
  let section = '';
  return lines.flatMap((line): readonly UnitAssignment[] => {
    section = /^\s*\[(.*)\]\s*$/.exec(line)?.[1] ?? section;
    const [, name, value = ''] = /^\s*(\w+)\s*=(.*)$/.exec(line) ?? [];
    return section === 'Service' && name ? [[name, value.trim()]] : [];
  });
}

const C_ESCAPES: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  s: ' ',
  t: '\t',
  v: '\v',
};
const WORD = /(?:"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|\\.|[^\s"'\\])+/g;
const QUOTED = /"((?:\\.|[^"\\])*)"|'((?:\\.|[^'\\])*)'|(\\.)/g;

/** Splits the value of a directive at whitespace, and removes quotes and C escapes. */
export const wordsOf = (value: string): readonly string[] =>
  (value.match(WORD) ?? []).map((word) =>
    word
      .replace(QUOTED, (_, double?: string, single?: string, escaped?: string) => double ?? single ?? escaped ?? '')
      .replace(/\\(?:x([0-9a-fA-F]{2})|u([0-9a-fA-F]{4})|([0-7]{3})|(.))/g, (_, hex, unicode, octal, letter) =>
        letter
          ? (C_ESCAPES[letter] ?? letter)
          : String.fromCharCode(octal ? Number.parseInt(octal, 8) : Number.parseInt(hex ?? unicode, 16)),
      ),
  );

/** The specifiers that have the same value on every host for the system unit skep.service. */
const SPECIFIERS: Readonly<Record<string, string>> = {
  '%': '%',
  C: '/var/cache',
  E: '/etc',
  L: '/var/log',
  N: 'skep',
  S: '/var/lib',
  n: 'skep.service',
  p: 'skep',
  t: '/run',
};

/** Returns null if the text has a specifier that is invalid or depends on the host. */
export function expandSpecifiers(text: string): string | null {
  const pattern = /%([%A-Za-z0-9])/g;
  if ([...text.matchAll(pattern)].some(([, letter = '']) => SPECIFIERS[letter] === undefined)) return null;
  return text.replace(pattern, (_, letter: string) => SPECIFIERS[letter] ?? '');
}

/** Returns null if the word is not `NAME=value`. systemd ignores such words. */
export function assignmentOf(word: string): UnitAssignment | null {
  const separator = word.indexOf('=');
  return separator > 0 && isName(word.slice(0, separator))
    ? [word.slice(0, separator), word.slice(separator + 1)]
    : null;
}

/** A name, then any number of quoted parts, then unquoted text up to the end of the line. */
const FILE_ENTRY =
  /^[ \t]*([^#;=\s][^=\n]*)=((?:[ \t]*(?:'[^']*'?|"(?:\\[\s\S]|[^"\\])*"?))*)[ \t]*((?:\\[\s\S]|[^\\\r\n])*)/gm;

/** The assignments of an `EnvironmentFile=`. */
export function environmentFileEntries(text: string): readonly UnitAssignment[] {
  const unescaped = (_: string, letter: string): string => (letter === '\n' ? '' : letter);
  return [...text.matchAll(FILE_ENTRY)].flatMap(([, name = '', quoted = '', rest = '']): readonly UnitAssignment[] => {
    const start = quoted.replace(
      /[ \t]*(?:'([^']*)'?|"((?:\\[\s\S]|[^"\\])*)"?)/g,
      (_, single: string | undefined, double = '') => single ?? double.replace(/\\(["\\`$\n])/g, unescaped),
    );
    const end = rest.replace(/\\([\s\S])|[ \t]+$/g, (match, letter = '\n') => unescaped(match, letter));
    return isName(name.trim()) ? [[name.trim(), start + end]] : [];
  });
}
