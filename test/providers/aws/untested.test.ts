import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

const page = readFileSync(new URL('../../env/aws-untested.md', import.meta.url), 'utf8');
const SOURCE = /\(\[source\]\(https:\/\/docs\.(aws\.amazon|docker)\.com\/[^)]+\)\)$/;

it('each untested behavior of stacks and groups has a source and a command that verifies it', () => {
  const [, section = ''] = page.split('\n## Stacks and groups\n');
  const [table = ''] = section.split('\n## ');
  const rows = [...table.matchAll(/^\| (.+) \| (.+) \|$/gm)].slice(1);
  expect(rows.length).toBeGreaterThan(10);
  const open = rows.filter(([, what = '', check = '']) => !SOURCE.test(what) || !/`(aws|cat) |\]\(#/.test(check));
  expect(open.map(([row]) => row)).toEqual([]);
});
