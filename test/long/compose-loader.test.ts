// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of Compose files
import { execFileSync } from 'node:child_process';
import { mkdir, mkdtemp, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import fc from 'fast-check';
import { beforeAll, describe, expect, it } from 'vitest';
import type { ProjectDeclaration } from '../../src/compose/project/load-project.ts';
import { loadWithCompose, loadWithSkep } from '../compose/support/compose-oracle.ts';
import { type ProjectFiles, textOf } from '../compose/support/project.ts';
import { removeFolder } from '../support/remove-folder.ts';

/** Compares skep's loader with `docker compose config` of version 5: the same project, or both refuse. */

const numRuns = Number(process.env.SKEP_TEST_COMPOSE_RUNS ?? 200);
let program = '';
beforeAll(() => {
  program = execFileSync(fileURLToPath(new URL('../env/compose-5', import.meta.url)))
    .toString()
    .trim();
});

async function loadBoth(files: ProjectFiles, given: Partial<ProjectDeclaration> = {}) {
  const directory = await mkdtemp(join(tmpdir(), 'skep-compose-'));
  try {
    for (const [path, content] of Object.entries(files)) {
      await mkdir(dirname(join(directory, path)), { recursive: true });
      await writeFile(join(directory, path), textOf(content));
    }
    const declaration = { name: 'shop', compose: ['compose.yaml'], env: '.env' in files ? '.env' : null, ...given };
    return {
      compose: await loadWithCompose(program, directory, declaration),
      skep: loadWithSkep(directory, declaration),
    };
  } finally {
    await removeFolder(directory);
  }
}

/** Returns true if both loaded the project. */
async function expectSame(files: ProjectFiles, declaration?: Partial<ProjectDeclaration>): Promise<boolean> {
  const { compose, skep } = await loadBoth(files, declaration);
  if ('error' in compose && 'error' in skep) return false;
  expect(skep).toEqual(compose);
  return true;
}

/** Also fails if the generated projects are mostly invalid, which would compare nothing. */
async function check<T>(arbitrary: fc.Arbitrary<T>, compare: (value: T) => Promise<boolean>): Promise<void> {
  let loaded = 0;
  const property = fc.asyncProperty(arbitrary, async (value) => {
    if (await compare(value)) loaded += 1;
  });
  await fc.assert(property, { numRuns, endOnFailure: true });
  expect(loaded).toBeGreaterThan(numRuns / 4);
}

const words = (...parts: readonly string[]) =>
  fc.array(fc.constantFrom(...parts), { maxLength: 6 }).map((list) => list.join(''));
const web = (keys: object) => ({ services: { web: { image: 'web', ...keys } } });

const { template } = fc.letrec<{ template: string; reference: string }>((tie) => ({
  template: fc
    .array(
      fc.oneof(
        { maxDepth: 2 },
        fc.constantFrom('a', ' ', '$$', '$SET', '$UNSET', '-', ':', '$1', '$ '),
        tie('reference'),
      ),
      { maxLength: 3 },
    )
    .map((parts) => parts.join('')),
  reference: fc
    .tuple(
      fc.constantFrom('SET', 'EMPTY', 'UNSET'),
      fc.constantFrom('', '-', ':-', '+', ':+', '-', ':-', '?', ':?'),
      tie('template'),
    )
    .map(([name, operator, operand]) => `\${${name}${operator}${operator && operand.replace(/\?/g, '-')}}`),
}));

/** The keys of a service, each in several forms, as lines of YAML. */
const SERVICE_LINES: readonly (readonly string[])[] = [
  ['command: a "b c"', 'command: [x, y]', 'command: ""', 'command: !reset null', 'command:'],
  ['environment: {A: 1, B: x}', 'environment: [A=2, C, SET]', 'environment: {B: }', 'environment: !override {D: 4}'],
  ['labels: {a: b}', 'labels: [a=c, d]', 'labels: !reset []'],
  [
    'ports: ["80:80"]',
    'ports: [80, "127.0.0.1:81:80/udp"]',
    'ports: !override ["90-91:80-81"]',
    'ports: [{target: 80, published: "80"}]',
  ],
  [
    'volumes: ["./a:/a:ro", data:/d]',
    'volumes: [/x:/a, /anonymous]',
    'volumes: [{type: tmpfs, target: /d, tmpfs: {size: 1m}}]',
    'volumes: !reset []',
  ],
  [
    'depends_on: [db]',
    'depends_on: {db: {condition: service_healthy, restart: true}}',
    'depends_on: {db: {condition: service_started, required: false}}',
  ],
  ['networks: [front]', 'networks: {front: {aliases: [x]}, default: }', 'networks: {front: {aliases: [y, x]}}'],
  [
    'healthcheck: {test: a b, interval: 1m30s}',
    'healthcheck: {test: [CMD, c], retries: 3}',
    'healthcheck: {disable: true}',
  ],
  ['logging: {driver: local, options: {a: b}}', 'logging: {driver: syslog}', 'logging: {options: {c: d}}'],
  ['cap_add: [A, B]', 'cap_add: [B, C]'],
  ['dns: 1.1.1.1', 'dns: [8.8.8.8, 1.1.1.1]'],
  ['tmpfs: /t', 'tmpfs: ["/u:size=1m", /t]'],
  ['extra_hosts: ["a:1.1.1.1"]', 'extra_hosts: {b: "::1"}', 'extra_hosts: ["c=2.2.2.2"]'],
  ['ulimits: {nofile: 5}', 'ulimits: {nofile: {soft: 1, hard: 2}, nproc: 3}'],
  [
    'deploy: {replicas: 2, labels: [a=b]}',
    'deploy: {labels: {c: d}, placement: {constraints: [a==b]}}',
    'deploy: {resources: {limits: {cpus: "0.5", memory: 1g}}, replicas: !reset null}',
  ],
  ['secrets: [token]', 'secrets: [{source: token, target: t, mode: 0440}]'],
  ['env_file: a.env', 'env_file: [b.env, {path: none.env, required: false}]', 'env_file: [{path: b.env, format: raw}]'],
  ['user: "1000"', 'user: ${SET}'],
];
const serviceLines = fc
  .subarray([...SERVICE_LINES], { maxLength: 8 })
  .chain((keys) => fc.tuple(...keys.map((forms) => fc.constantFrom(...forms))))
  .map((lines) => ['image: web', ...lines].map((line) => `    ${line}\n`).join(''));
const RESOURCES = 'volumes: {data: }\nnetworks: {front: }\nsecrets: {token: {file: ./token}}\n';
const DB = '  db: {image: db}\n';
const SUPPORT = Object.fromEntries(
  ['', 'sub/'].flatMap((directory) => [
    [`${directory}a.env`, `A=from a in ${directory}\nE="$SET quoted"\nSET\n`],
    [`${directory}b.env`, `E='b' # comment\nF=\${A:-none}\n`],
    [`${directory}.env`, `SET=set in ${directory}\n`],
  ]),
);

describe("skep's loader and docker compose config", () => {
  it('agree on variables', () =>
    check(fc.array(template, { minLength: 1, maxLength: 3 }), (texts) =>
      expectSame({
        'compose.yaml': web({ environment: Object.fromEntries(texts.map((text, i) => [`V${i}`, text])) }),
        '.env': 'SET=x$$y\nEMPTY=\n',
      }),
    ));

  it('agree on scalars', () =>
    check(
      fc.array(
        words(
          '0',
          '1',
          '7',
          '9',
          '00',
          '.',
          '_',
          'e',
          '+',
          'x',
          'o',
          'b',
          '000000',
          'yes',
          'True',
          'null',
          '22:22',
          '~',
        ).filter((text) => !/\de\+?\d{3}/.test(text.replaceAll('_', ''))),
        { maxLength: 12 },
      ),
      (scalars) =>
        expectSame({
          'compose.yaml': `services:\n  web:\n    image: web\n    environment:\n      A: a\n${scalars.map((scalar, i) => `      V${i}: ${scalar}\n`).join('')}`,
        }),
    ));

  it('agree on commands', () =>
    check(
      words(
        'a',
        '2',
        ' ',
        ' ',
        '"b c"',
        "'d e'",
        '""',
        '"',
        "'",
        '\\',
        '\\n',
        '\\ ',
        ';',
        '>',
        '&&',
        '$$(f g)',
        '`h i`',
        '#',
      ),
      (command) => expectSame({ 'compose.yaml': web({ command }) }),
    ));

  it('agree on env files', () =>
    check(
      fc.array(
        fc.tuple(
          fc.constantFrom('A', 'B', 'SET', 'export A'),
          fc.constantFrom('=', '=', ': ', ' = '),
          fc.constantFrom('', '"', "'"),
          words('a', ' ', '$A', '${B:-b}', '$SET', '$none', '$$', ' #c', '#', '\\n', '='),
        ),
        { maxLength: 4 },
      ),
      (lines) =>
        expectSame({
          'compose.yaml': web({ env_file: 'app.env' }),
          '.env': 'SET=project\n',
          'app.env': `${lines.map(([name, sign, quote, value]) => `${name}${sign}${quote}${value}${quote}\n`).join('')}UNSET\n`,
        }),
    ));

  it('agree on the short syntax of ports and mounts', () => {
    const port = fc.tuple(
      fc.constantFrom('', '', '127.0.0.1:80:', '[::1]:80:', '0.0.0.0::', '80:', '80-82:', '80-81:'),
      fc.constantFrom('80', '80', '90-92', '70000', 'x'),
      fc.constantFrom('', '', '/udp', '/tcp', '/ftp'),
    );
    const mount = fc.tuple(
      fc.constantFrom('', './a:', '../b:', '/c/:', '.:', 'data:'),
      fc.constantFrom('/t', '/t/', '/t//u'),
      fc.constantFrom('', '', ':ro', ':rw,z', ':ro,rshared', ':cached', ':ro:z'),
    );
    return check(
      fc.tuple(
        port,
        mount.filter(([source, , options]) => source !== '' || options === ''),
      ),
      (parts) =>
        expectSame({
          'compose.yaml': {
            ...web({ ports: [parts[0].join('')], volumes: [parts[1].join('')] }),
            volumes: { data: null },
          },
        }),
    );
  });

  it('agree on merged files', () =>
    check(fc.tuple(serviceLines, serviceLines), ([first, second]) =>
      expectSame(
        {
          ...SUPPORT,
          'compose.yaml': `services:\n  web:\n${first}${DB}${RESOURCES}`,
          'sub/more.yaml': `services:\n  web:\n${second}`,
        },
        { compose: ['compose.yaml', 'sub/more.yaml'] },
      ),
    ));

  it('agree on extends', () =>
    check(fc.tuple(serviceLines, serviceLines), ([base, own]) =>
      expectSame({
        ...SUPPORT,
        'compose.yaml': `services:\n  web:\n    extends: {file: sub/base.yaml, service: base}\n${own}${DB}  copy: {extends: web}\n${RESOURCES}`,
        'sub/base.yaml': `services:\n  base:\n${base}`,
      }),
    ));

  it('agree on includes', () =>
    check(fc.tuple(serviceLines, serviceLines, fc.boolean()), ([included, own, hasEnv]) =>
      expectSame(
        {
          ...SUPPORT,
          'compose.yaml': `include: [sub/app.yaml]\nservices:\n  web:\n${own}`,
          'sub/app.yaml': `services:\n  web:\n${included}${DB}${RESOURCES}`,
        },
        hasEnv ? {} : { env: null },
      ),
    ));

  it('agree on anchors, merge keys and profiles', async () => {
    const compose = `x-a: &a {image: a, environment: &env {A: 1, B: 2}}
x-b: &b {image: b, user: b}
services:
  web: {<<: [*a, *b], environment: {<<: *env, B: 3}}
  debug: {<<: *b, profiles: [debug], env_file: missing.env}
  search: {<<: *b, profiles: [search, all]}
`;
    expect(await expectSame({ 'compose.yaml': compose }, { profiles: ['all'] })).toBe(true);
    expect(await expectSame({ 'compose.yaml': compose, '.env': 'COMPOSE_PROFILES=search,other' })).toBe(true);
  });

  it.each([
    ['an unquoted date, which versions of Compose convert differently', 'environment: {A: 2001-01-01}', 'skep'],
    ['a file outside the specs directory', 'env_file: /dev/null', 'skep'],
    ['a number where the specification has a string', 'user: 1000', 'compose'],
    ['a key without a value', 'ports:', 'compose'],
    ['an invalid value of a key that never reaches Docker', 'expose: {}', 'compose'],
  ] as const)('differ on purpose for %s', async (_, line, refuser) => {
    const outcomes = await loadBoth({ 'compose.yaml': `services:\n  web:\n    image: web\n    ${line}\n` });
    expect(Object.entries(outcomes).flatMap(([name, outcome]) => ('error' in outcome ? name : []))).toEqual([refuser]);
  });
});
