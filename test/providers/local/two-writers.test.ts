import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

const root = new URL('../../../', import.meta.url);
const textOf = (path: string): string => readFileSync(new URL(path, root), 'utf8');
const ROOMS = ['src/docker', 'src/providers/local', 'src/providers/swarm'];
/** What makes a request of another kind than a look, and its path as far as it stands there. */
const WRITES = /(?<!\| )'(POST|PUT|DELETE)',\s*(?:path: )?(?:'([^']*)'|`([^`]*)`)?/g;

interface Request {
  readonly file: string;
  readonly method: string;
  /** With `*` for what differs; of one that is sent its end, as far as it can be read in the source. */
  readonly path: string;
}

const sent: readonly Request[] = ROOMS.flatMap((room) =>
  readdirSync(new URL(room, root), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts'))
    .flatMap((name) => {
      const text = textOf(`${room}/${name}`);
      return [...text.matchAll(WRITES)].map(({ 1: method = '', 2: plain, 3: made, index }) => {
        const before = [...text.slice(0, index).matchAll(/const path = [`']([^`']*)[`']/g)].at(-1)?.[1] ?? '';
        const path = (plain ?? made ?? before).replace(/^\$\{path\}/, before).replaceAll(/\$\{[^}]*\}/g, '*');
        return { file: `${room}/${name}`, method, path };
      });
    }),
);

const listed: readonly Request[] = [
  ...textOf('test/providers/two-writers.md').matchAll(/^\| (`[A-Z]+ \/.+?) \| (.+?) \|/gm),
].flatMap(([, requests = '', files = '']) =>
  [...files.matchAll(/\]\(\.\.\/\.\.\/([^)]+)\)/g)].flatMap(([, file = '']) =>
    [...requests.matchAll(/`([A-Z]+) ([^`]+)`/g)].map(([, method = '', path = '']) => ({ file, method, path })),
  ),
);

const isSame = (one: Request, row: Request): boolean =>
  one.file === row.file && one.method === row.method && row.path.endsWith(one.path);

describe('the list of unfenced writes', () => {
  it('names each mutating Docker request and each file that sends it', () => {
    expect(sent.length).toBeGreaterThan(20);
    expect(sent.filter((one) => !listed.some((row) => isSame(one, row)))).toEqual([]);
  });

  it('names no other request', () => {
    expect(listed.filter((row) => !sent.some((one) => isSame(one, row)))).toEqual([]);
  });
});
