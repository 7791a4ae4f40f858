import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';

const ROOT = new URL('../../..', import.meta.url).pathname;
const textOf = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const SOURCE = /https:\/\/docs\.aws\.amazon\.com\/[\w/.-]+/;

/** Name and docstring of each function that stands below `@patch`. */
const patches = [
  ...textOf('test/env/moto_skep.py').matchAll(/^@patch\(.*\)\ndef (\w+)\([^"]*"""([^"]+(?:"[^"]+)*?)"""/gm),
];
const names = patches.map(([, name]) => name);

describe('the moto patches', () => {
  it('are each found exactly once', () => {
    expect(names).toHaveLength(textOf('test/env/moto_skep.py').match(/^@patch\(/gm)?.length ?? 0);
    expect(new Set(names).size).toBe(names.length);
  });

  it.each(patches.map(([, name, text]) => [name, text]))(
    "%s describes moto's behavior without it, and cites the AWS documentation",
    (_, text) => {
      expect(text).toMatch(/^ {4}moto: \S/m);
      expect(text).toMatch(SOURCE);
    },
  );

  it('each have a test with the same name', () => {
    const files = readdirSync(join(ROOT, 'test/stores')).filter((name) => /^moto-.*\.test\.ts$/.test(name));
    const tested = files.flatMap((file) =>
      [...textOf(`test/stores/${file}`).matchAll(/\bpatch\(\s*'(\w+)'/g)].map((found) => found[1]),
    );
    expect(tested.sort()).toEqual([...names].sort());
  });

  it('each have a row with the same source in the list of untested AWS behavior', () => {
    const [, section = ''] = textOf('test/env/aws-untested.md').split('## moto patches');
    const rows = [
      ...(section.split('\n## ')[0]?.matchAll(/^\| `(\w+)` \| .*\(\[source\]\(([^)]+)\)\) \| \S.* \|$/gm) ?? []),
    ];
    const sources = patches.map(([, name, text = '']) => [name, SOURCE.exec(text)?.[0]]);
    expect(rows.map(([, name, source]) => [name, source])).toEqual(sources);
  });
});
