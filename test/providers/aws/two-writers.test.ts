import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

const root = new URL('../../../', import.meta.url);
const textOf = (path: string): string => readFileSync(new URL(path, root), 'utf8');
const ROOM = 'src/providers/aws';
/** Reads, and the table's own requests, which table-items.md lists. */
const OTHERS = /^(Describe|Get|Head|BatchGet|Query)|^(Put|Delete)Item$/;

it('the list of unfenced writes names each mutating AWS request and the files that send it', () => {
  const made = new Map<string, string[]>();
  for (const name of readdirSync(new URL(ROOM, root), { recursive: true, encoding: 'utf8' }).sort()) {
    // Commands on an operator's computer use the launcher, and hold no lease.
    if (!name.endsWith('.ts') || name.startsWith('launcher/')) continue;
    for (const [, command = ''] of textOf(`${ROOM}/${name}`).matchAll(/new (\w+)Command\(/g)) {
      if (!OTHERS.test(command)) made.set(command, [...(made.get(command) ?? []), `${ROOM}/${name}`]);
    }
  }
  const rows = textOf('test/providers/two-writers.md').matchAll(/^\| `([A-Z]\w+)` \| (.+?) \|/gm);
  const listed = [...rows].map(([, command = '', files = '']): [string, string[]] => [
    command,
    [...files.matchAll(/\]\(\.\.\/\.\.\/([^)]+)\)/g)].map(([, file = '']) => file),
  ]);
  expect(Object.fromEntries(listed)).toEqual(Object.fromEntries(made));
});
