/** Evaluates a `.dockerignore` as BuildKit does (moby/patternmatcher). Pure. */

/** The start of a pattern such as `**.env`, which matches every path with that ending. */
const SUFFIX_PATTERN = /^\/?\*\*(?=[^/*?[\\][^*?[\\]*$)/;

/** Whether a pattern's segment, such as `*.md`, matches a name. */
function matchesName(pattern: string, name: string): boolean {
  const source = pattern.replace(/\\.|\[[^\]]+\]|./g, (token) => {
    if (token === '*' || token === '?') return token === '*' ? '.*' : '.';
    return token.startsWith('[') && token.length > 1 ? token : token.slice(-1).replace(/\W/, '\\$&');
  });
  try {
    return new RegExp(`^${source}$`).test(name);
  } catch {
    return false; // buildx reports the invalid pattern
  }
}

/**
 * Whether the pattern matches the path, or a directory above it.
 * @param orBelow also whether it could match something in the path
 */
function matches([first, ...rest]: readonly string[], path: readonly string[], orBelow: boolean): boolean {
  if (first === undefined) return true;
  // Within a segment, `**` stands for any number of directories, including none.
  const [, before, after] = (first !== '**' && /^(.*?)\*\*(.+)$/.exec(first)) || [];
  if (after !== undefined) {
    const variants = [[before + after], [`${before}*`, '**', after]];
    return variants.some((segments) => matches([...segments, ...rest], path, orBelow));
  }
  const [name, ...deeper] = path;
  if (name === undefined) return orBelow || (rest.length === 0 && /^\*+$/.test(first));
  if (first === '**') return matches(rest, path, orBelow) || matches([first, ...rest], deeper, orBelow);
  return matchesName(first, name) && matches(rest, deeper, orBelow);
}

/**
 * Whether nothing at or under a path reaches the build.
 * @param path the segments of the path in the build context
 */
export function isExcluded(dockerignore: string, path: readonly string[]): boolean {
  const lines = dockerignore.replace(/^\uFEFF/, '').split('\n');
  return lines.reduce((excluded, line) => {
    const isException = line.trim().startsWith('!');
    const segments = line.trim().replace(/^!\s*/, '').replace(SUFFIX_PATTERN, '**/*').split('/');
    const pattern = segments.filter((segment) => segment !== '' && segment !== '.');
    if (line.startsWith('#') || pattern.length === 0) return excluded;
    return matches(pattern, path, isException) ? !isException : excluded;
  }, false);
}
