import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { describe, expect, it } from 'vitest';
import { EVENTS } from '../src/base/events.ts';
import type { CliContext } from '../src/cli/context.ts';
import { runCli } from '../src/cli/run-cli.ts';
import { parseFile } from '../src/model/cluster-spec/parse.ts';
import { HOLD_REASONS, holdPage } from '../src/model/hold.ts';
import { DATA_HOLD, MAJOR_UPGRADE_HOLD } from '../src/model/plan.ts';
import { PHASES, statusFileSchema } from '../src/model/status/status.ts';
import { anchorsOf } from './support/docs/anchors.ts';
import { specFields } from './support/docs/reference.ts';

const ROOT = new URL('..', import.meta.url).pathname;
const pages = [
  ...readdirSync(ROOT),
  ...['docs', 'src', 'test', 'bench'].flatMap((room) =>
    readdirSync(join(ROOT, room), { recursive: true, encoding: 'utf8' }).map((name) => join(room, name)),
  ),
]
  .filter((name) => name.endsWith('.md'))
  .sort();
const textOf = (page: string): string => readFileSync(join(ROOT, page), 'utf8');

/** Code of a page, line by line: spans and fenced blocks. */
function codeOf(page: string): readonly string[] {
  const text = textOf(page);
  const fences = [...text.matchAll(/^ *```[^\n]*\n([\s\S]*?)^ *```/gm)].flatMap((m) => (m[1] ?? '').split('\n'));
  const spans = [...text.replaceAll(/^ *```[\s\S]*?^ *```/gm, '').matchAll(/`([^`]+)`/g)].map((m) => m[1] ?? '');
  // A numbered line of a block is a step that the program prints: "skep" is its subject, and no command.
  return [...fences.filter((line) => !/^ +\d+\. /.test(line)), ...spans];
}

describe.each(pages)('%s', (page) => {
  it('has no broken links', () => {
    const broken = [...textOf(page).matchAll(/\]\(([^)\s]+)\)/g)]
      .map((m) => m[1] ?? '')
      .filter((link) => !/^[a-z]+:/.test(link))
      .filter((link) => {
        const [path = '', anchor] = link.split('#');
        const target = path === '' ? page : relative(ROOT, join(ROOT, dirname(page), path));
        if (!existsSync(join(ROOT, target))) return true;
        return anchor !== undefined && !anchorsOf(target).includes(anchor);
      });
    expect(broken).toEqual([]);
  });

  it('mentions only existing commands and flags', async () => {
    const commands = await commandsOfProgram();
    const wrong = codeOf(page).flatMap((line) =>
      [...line.matchAll(/(?:^|\s)skep ([a-z][a-z-]*)([^|&;]*)/g)].flatMap(([, name = '', rest = '']) => {
        const flags = commands.get(name);
        if (!flags) return [`skep ${name}`];
        const own = rest.split(/\s--(?:\s|$)/)[0] ?? '';
        const unknown = [...own.matchAll(/(?:^|\s)(--?[a-z][a-z-]*)/g)].map((m) => m[1] ?? '');
        return unknown.filter((flag) => !flags.has(flag)).map((flag) => `skep ${name} ${flag}`);
      }),
    );
    expect(wrong).toEqual([]);
  });

  it('shows commands without a shell prompt, so that they can be pasted', () => {
    expect(codeOf(page).filter((line) => /^\s*[$#] skep /.test(line))).toEqual([]);
  });

  it('mentions only existing flags outside of commands', async () => {
    const all = new Set([...(await commandsOfProgram()).values()].flatMap((flags) => [...flags]));
    const wrong = codeOf(page)
      .flatMap((span) => /^(--[a-z][a-z-]*)/.exec(span)?.[1] ?? [])
      .filter((flag) => !all.has(flag) && !FOREIGN_FLAGS.includes(flag));
    expect(wrong).toEqual([]);
  });

  it('mentions only existing spec and status fields', () => {
    const known = new Set(specFields().map(({ path }) => path.replaceAll('[]', '')));
    const wrong = codeOf(page)
      .filter((span) => /^(spec|metadata|status)(\.[a-zA-Z]+)+$/.test(span.replaceAll('[]', '')))
      .map((span) => span.replaceAll('[]', ''))
      .filter((path) => !known.has(path) && !STATUS_FIELDS.has(path));
    expect(wrong).toEqual([]);
  });

  it('mentions only existing event codes', () => {
    const codes = [...textOf(page).matchAll(/SKP\d{3}/g)].map((m) => m[0]);
    expect(codes.filter((code) => !Object.hasOwn(EVENTS, code))).toEqual([]);
  });
});

/** Addresses that released versions print, or that their alert rules link to. */
const RELEASED = textOf('test/released/doc-addresses.txt').trim().split('\n');

it('the docs have every page and heading that skep, its templates and released alert rules link to', () => {
  const files = ['src', 'manifests', 'programs'].flatMap((room) =>
    readdirSync(join(ROOT, room), { recursive: true, encoding: 'utf8' }).map((name) => join(room, name)),
  );
  const named = files
    .filter((name) => /\.(tsx?|js|ya?ml|json|tf|service)$/.test(name))
    .flatMap((name) => textOf(name).match(/\bdocs\/[\w/-]+\.md(#[a-z][a-z\d-]*)?/g) ?? []);
  const isMissing = (address: string): boolean => {
    const [page = '', anchor] = address.split('#');
    return !existsSync(join(ROOT, page)) || (anchor !== undefined && !anchorsOf(page).includes(anchor));
  };
  expect(new Set(named).size).toBeGreaterThan(20);
  expect([...new Set([...named, ...RELEASED])].filter(isMissing)).toEqual([]);
});

it("the README's ClusterSpec is complete and valid", () => {
  const [, text = ''] = /```yaml\n(.*?)```/s.exec(textOf('README.md')) ?? [];
  expect(parseFile('README.md', text)).toMatchObject({ errors: [], documents: [{ name: 'prod', errors: [] }] });
});

it('docs/README.md links to every page', () => {
  const index = textOf('docs/README.md');
  const own = pages.filter((page) => /^docs\/(guides|reference|contributing)\/[^/]+$/.test(page));
  expect(own.filter((page) => !index.includes(`(${page.slice('docs/'.length)}`))).toEqual([]);
});

it('docs/reference/commands.md lists every environment variable that skep reads', () => {
  const files = readdirSync(join(ROOT, 'src'), { recursive: true, encoding: 'utf8' }).filter((name) =>
    name.endsWith('.ts'),
  );
  const read = files.flatMap((name) => [...textOf(join('src', name)).matchAll(/(?:env\.|')(SKEP_[A-Z_]+)/g)]);
  const page = textOf('docs/reference/commands.md');
  expect(read.map(([, name = '']) => name).filter((name) => !page.includes(name))).toEqual([]);
});

describe('docs/holds.md', () => {
  const headings = [...textOf('docs/holds.md').matchAll(/^### (.+)$/gm)].map((m) => m[1] ?? '');

  it('has exactly one heading for each hold, at the anchor that `skep status` links to', () => {
    expect(headings).toEqual([...HOLD_REASONS, MAJOR_UPGRADE_HOLD, DATA_HOLD].sort());
    const anchors = anchorsOf('docs/holds.md').map((anchor) => `docs/holds.md#${anchor}`);
    expect(HOLD_REASONS.map(holdPage).filter((page) => !anchors.includes(page))).toEqual([]);
  });
});

describe('docs/contributing/safety.md', () => {
  const headings = [...textOf('docs/contributing/safety.md').matchAll(/^## (\d+)\. /gm)].map((m) => m[1]);

  it('has every section that the code cites', () => {
    const files = ['src', 'test'].flatMap((room) =>
      readdirSync(join(ROOT, room), { recursive: true, encoding: 'utf8' }).map((name) => join(room, name)),
    );
    const cited = files
      .filter((name) => name.endsWith('.ts'))
      .flatMap((file) => [...textOf(file).matchAll(/safety\.md (\d+)/g)].map((m) => ({ file, section: m[1] })));
    expect(cited.length).toBeGreaterThan(20);
    expect(cited.filter(({ section }) => !headings.includes(section))).toEqual([]);
  });
});

describe('docs/reference/status.md', () => {
  const text = textOf('docs/reference/status.md');

  it.each(PHASES)('explains the phase %s', (phase) => {
    expect(text).toContain(`\n| ${phase} |`);
  });

  it('can defer to the schema, which describes every field', () => {
    const { properties } = JSON.parse(textOf('manifests/schema/clusterstatus.v1alpha1.json'));
    const fields = Object.entries<{ description?: string }>(properties.status.properties);
    expect(fields.filter(([, { description }]) => !description)).toEqual([]);
  });
});

/** Flags of other programs that the pages speak of. */
const FOREIGN_FLAGS: readonly string[] = [
  '--update',
  '--plant',
  '--record',
  '--project',
  '--max-opt',
  '--optimize-for-size',
];

const STATUS_FIELDS = new Set([
  ...Object.keys(statusFileSchema.shape.metadata.shape).map((key) => `metadata.${key}`),
  ...Object.keys(statusFileSchema.shape.status.shape).map((key) => `status.${key}`),
]);

let known: Promise<ReadonlyMap<string, ReadonlySet<string>>> | null = null;

/** Every command with its flags, as its own help says. */
function commandsOfProgram(): Promise<ReadonlyMap<string, ReadonlySet<string>>> {
  known ??= readCommands();
  return known;
}

async function readCommands(): Promise<ReadonlyMap<string, ReadonlySet<string>>> {
  const flags = namesIn(await helpOf([])).map(async (names): Promise<[string, ReadonlySet<string>][]> => {
    const help = await helpOf(names.slice(0, 1));
    const inner = namesIn(help).map((own) => helpOf([...names.slice(0, 1), ...own.slice(0, 1)]));
    const all = [help, ...(await Promise.all(inner))].join('\n');
    const found = new Set([...all.matchAll(/(?<![\w-])--?[a-z][a-z-]*/g)].map((m) => m[0]));
    return names.map((name) => [name, found]);
  });
  return new Map([...(await Promise.all(flags)).flat(), ['help', new Set(['--all'])]]);
}

/** The commands that a help lists, each with its other names. */
const namesIn = (help: string): string[][] =>
  [...help.replace(/\nArguments:\n.*?\n\n/s, '').matchAll(/^ {2}([a-z][a-z|-]*) /gm)]
    .map((m) => (m[1] ?? '').split('|'))
    .filter(([name]) => name !== 'help');

async function helpOf(command: readonly string[]): Promise<string> {
  const said: string[] = [];
  const out = {
    write: (more: string) => void said.push(more),
    isTTY: false,
    columns: () => 400,
    rows: () => 50,
    closed: new AbortController().signal,
  };
  const context = { stdout: out, stderr: out, env: {}, cwd: '/', version: '0.0.0' } as unknown as CliContext;
  expect(await runCli(command.length === 0 ? ['help', '--all'] : [...command, '--help'], context)).toBe(0);
  return said.join('');
}
