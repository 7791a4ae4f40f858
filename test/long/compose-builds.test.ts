// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of Compose files
import { spawnSync } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { mkdir, mkdtemp, realpath, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import fc from 'fast-check';
import { beforeAll, describe, expect, it } from 'vitest';
import { diskEntries, type ReadEntry } from '../../src/compose/project/entries.ts';
import { loadProject } from '../../src/compose/project/load-project.ts';
import { createReader } from '../../src/compose/project/reader.ts';
import { bakeFileOf } from '../../src/operations/deploy/build/bake-file.ts';
import { resolveBuilds } from '../../src/operations/deploy/build/build-sections.ts';
import { buildOnce } from '../support/engine/build-once.ts';
import { removeFolder } from '../support/remove-folder.ts';

/**
 * Compares skep's input for bake with that of `docker compose build --print`, version 5. bake itself reads both, so the
 * comparison is of what it would build. Needs no engine.
 */

const numRuns = Number(process.env.SKEP_TEST_COMPOSE_RUNS ?? 200);
const KEY = String(generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }));
/** bake opens each key and secret, also for `--print`. Relative to the project. */
const KEY_FILES = [
  'token',
  'sub/token',
  'keys/deploy',
  'sub/keys/deploy',
  'key',
  'sub/key',
  '../key',
  '../token',
  '../../token',
  '../home/.npmrc',
  '../home/.ssh/id',
];
const VARIABLES = { SET: 'set', TOKEN: 'hunter2' };
let compose = '';
let config = '';
beforeAll(async () => {
  compose = await buildOnce('compose-5');
  config = await buildOnce('buildx');
});

const shellOf = (project: string) => ({
  PATH: process.env.PATH,
  HOME: join(project, '../home'),
  SSH_AUTH_SOCK: join(project, 'key'),
  FROM_SHELL: 'shell',
  DOCKER_BUILDKIT: '1',
  DOCKER_CONFIG: config,
  DOCKER_HOST: `unix://${project}/no-engine.sock`,
  BUILDX_CONFIG: join(project, '../buildx'),
});

function run(program: string, args: readonly string[], cwd: string, input = '') {
  const result = spawnSync(program, args, { cwd, env: shellOf(cwd), input, encoding: 'utf8' });
  expect(result.status, result.stderr).toBe(0);
  return result;
}

// biome-ignore lint/suspicious/noExplicitAny: bake's output is untyped JSON
type Json = any;

/** The targets as bake understands them, without what skep decides, and with the value of each secret's variable. */
function readWithBake(text: string, cwd: string, variables: Readonly<Record<string, string>>): Json {
  const program = join(config, 'cli-plugins/docker-buildx');
  const args = ['bake', '--file', '-', '--print', '--progress=quiet', 'web'];
  const { stdout, stderr } = run(program, args, cwd, text);
  // The output is a bake file again, with its templates escaped.
  const { target } = JSON.parse(stdout.replace(/([$%])\1\{/g, '$1{'));
  const comparable = ({ tags: _, platforms: __, output: ___, attest: ____, ...rest }: Json) => ({
    ...rest,
    labels: Object.fromEntries(Object.entries(rest.labels ?? {}).filter(([name]) => !/^com\.docker\./.test(name))),
    secret: (rest.secret ?? []).map(({ env: name, ...secret }: Json) => ({ ...secret, value: variables[name] })),
    ssh: (rest.ssh ?? []).map(({ id, paths = [] }: Json) => `${id}=${paths}`).sort(),
    ulimits: (rest.ulimits ?? []).map((limit: string) => limit.replace(/=(\d+)$/, '=$1:$1')).sort(),
    'extra-hosts': Object.fromEntries(
      Object.entries<string>(rest['extra-hosts'] ?? {}).map(([host, list]) => [host, list.split(',').sort()]),
    ),
    pull: rest.pull ?? false,
    'no-cache': rest['no-cache'] ?? false,
  });
  const targets = Object.entries(target).map(([name, definition]) => [name, comparable(definition)]);
  return { targets: Object.fromEntries(targets), stderr };
}

/** Like `skep deploy`, this loads the project as if it were in the specs directory. */
function readAsSkep(source: string, files: readonly string[]): Json {
  const home = join(dirname(source), 'clusters/stacks/shop');
  const read: ReadEntry = (path) => diskEntries(source)(path.replace(home, source));
  const reader = createReader({ directory: home, read });
  const loaded = loadProject({ name: 'shop', compose: [...files], env: '.env' }, home, reader);
  expect([...reader.errors]).toEqual([]);
  const builds = resolveBuilds({ loaded, project: { name: 'shop', source, home, read } }, ['web'], shellOf(source));
  const { text, env } = bakeFileOf(builds, [{ key: 'web', tag: 'web', arch: 'amd64' }]);
  const { targets, stderr } = readWithBake(text, source, env);
  // A warning could quote a part of a secret value.
  expect(stderr).toBe('');
  return targets;
}

function readAsCompose(cwd: string, files: readonly string[]): Json {
  const args = ['-p', 'shop', '--profile=build', ...files.flatMap((file) => ['-f', file]), 'build', '--print', 'web'];
  return readWithBake(run(compose, args, cwd).stdout, cwd, VARIABLES).targets;
}

async function inProject<T>(files: Readonly<Record<string, string>>, use: (directory: string) => T): Promise<T> {
  const parent = await realpath(await mkdtemp(join(tmpdir(), 'skep-compose-')));
  const env = Object.entries(VARIABLES).map(([name, value]) => `${name}=${value}\n`);
  const project = join(parent, 'work/shop');
  const keys = Object.fromEntries(KEY_FILES.map((path) => [path, KEY]));
  try {
    for (const [path, text] of Object.entries({ '.env': env.join(''), ...keys, ...files })) {
      await mkdir(dirname(join(project, path)), { recursive: true });
      await writeFile(join(project, path), text);
    }
    return use(project);
  } finally {
    await removeFolder(parent);
  }
}

const expectSame = (files: Readonly<Record<string, string>>, listed = ['compose.yaml']): Promise<void> =>
  inProject(files, (directory) => {
    expect(readAsSkep(directory, listed)).toEqual(readAsCompose(directory, listed));
  });

/** Every key of the Compose Build Specification, each in its forms, as lines of YAML. */
const BUILD_LINES: readonly (readonly string[])[] = [
  ['context: .', 'context: ./app/../lib', 'context: "https://git.example.com/shop.git#main:app"'],
  ['dockerfile: docker/Web', 'dockerfile: ../Dockerfile', 'dockerfile: /srv/Dockerfile'],
  ['target: production', 'target: ${SET}', 'target: ${UNSET:-}'],
  ['args: {A: 1, B: "$${x} $$y ${SET}", SET: }', 'args: [A=2, SET, FROM_SHELL, UNSET, EMPTY=]', 'args: {C: true}'],
  ['labels: {a: b, n: 1}', 'labels: [a=c, d]'],
  [
    'additional_contexts: {assets: ./assets, base: "service:base"}',
    'additional_contexts: ["alpine=docker-image://alpine:3", assets=lib]',
    'additional_contexts: {tools: "service:tools"}',
  ],
  [
    'secrets: [file, variable]',
    'secrets: [{source: file, target: npmrc}, {source: variable, target: token, uid: "1", mode: 0440}]',
    'secrets: [outside, {source: home}]',
  ],
  ['ssh: [default]', 'ssh: [deploy=./keys/deploy, "own=~/.ssh/id"]', 'ssh: [up=../key, default=key]'],
  ['cache_from: [shop:cache]', 'cache_from: ["type=local,src=../cache", "type=gha,scope=web"]'],
  ['cache_to: ["type=inline"]', 'cache_to: ["type=local,dest=.cache,mode=max"]'],
  ['no_cache: true', 'no_cache: "false"'],
  ['no_cache_filter: [assets, test]', 'no_cache_filter: [install]'],
  ['pull: true', 'pull: "${UNSET:-true}"', 'pull: false'],
  ['network: host', 'network: none'],
  ['extra_hosts: ["a:10.0.0.1", "a=10.0.0.2"]', 'extra_hosts: {b: "::1"}', 'extra_hosts: ["c=[::2]"]'],
  ['shm_size: 2gb', 'shm_size: 10000000'],
  ['ulimits: {nproc: 5}', 'ulimits: {nofile: {soft: 1, hard: 2}, nproc: 3}'],
  ['privileged: true', 'privileged: false'],
  ['entitlements: [network.host]', 'entitlements: [security.insecure]'],
  ['isolation: default'],
  ['tags: [shop/web:1]'],
  ['platforms: [linux/arm64]'],
  ['provenance: true', 'provenance: mode=max'],
  ['sbom: true'],
];
const OTHERS = `  base: {build: {context: base, args: [SET]}}
  tools: {build: tools, profiles: [build]}
secrets:
  file: {file: ./token}
  variable: {environment: TOKEN}
  outside: {file: ../../token}
  home: {file: ~/.npmrc}
`;
const serviceOf = (name: string, lines: readonly string[]): string =>
  `services:\n  ${name}:\n    build:\n${lines.map((line) => `      ${line}\n`).join('')}`;
const nthForms = (n: number): readonly string[] => BUILD_LINES.map((forms) => forms[n % forms.length] as string);
const drawnLines = fc
  .subarray([...BUILD_LINES], { minLength: 1, maxLength: 10 })
  .chain((keys) => fc.tuple(...keys.map((forms) => fc.constantFrom(...forms))));

/** Compose refuses to merge two lists of `ssh`. */
const overriding = (base: readonly string[], lines: readonly string[]): readonly string[] =>
  base.some((line) => line.startsWith('ssh:')) ? lines.map((line) => line.replace(/^ssh:/, 'ssh: !override')) : lines;

const expectSameMerged = (first: readonly string[], second: readonly string[]) =>
  expectSame(
    { 'compose.yaml': serviceOf('web', first) + OTHERS, 'sub/more.yaml': serviceOf('web', overriding(first, second)) },
    ['compose.yaml', 'sub/more.yaml'],
  );

const expectSameExtended = (base: readonly string[], own: readonly string[]) =>
  expectSame({
    'compose.yaml': `${serviceOf('web', overriding(base, own))}    extends: {file: sub/base.yaml, service: app}\n${OTHERS}`,
    'sub/base.yaml': serviceOf('app', ['context: .', ...base.filter((line) => !line.startsWith('context:'))]),
  });

describe("skep's input for bake and that of docker compose build", () => {
  it.each([0, 1, 2])('agree on form %i of every key', (n) =>
    expectSame({ 'compose.yaml': serviceOf('web', nthForms(n)) + OTHERS }),
  );

  it.each([
    'app',
    '{dockerfile_inline: "FROM scratch\\nARG A\\nLABEL a=$${A} b=${SET}"}',
    '{no_cache_filter: assets, ssh: {default: , deploy: keys/deploy}}',
  ])('agree on build: %s', (build) => expectSame({ 'compose.yaml': `services:\n  web:\n    build: ${build}\n` }));

  it('agree on merged files, extends and include', async () => {
    await expectSameMerged(nthForms(0), nthForms(1));
    await expectSameExtended(nthForms(1), nthForms(0).slice(1));
    await expectSame({
      'compose.yaml': 'include: [sub/app.yaml]',
      'sub/app.yaml': serviceOf('web', nthForms(1)) + OTHERS,
    });
  });

  it('agree although .env has a byte order mark, which bake cannot parse', () =>
    expectSame({ 'compose.yaml': serviceOf('web', ['args: [SET]']), '.env': '\uFEFFSET=1\n' }));

  it('agree on drawn sections', () =>
    fc.assert(
      fc.asyncProperty(drawnLines, drawnLines, fc.constantFrom(expectSameMerged, expectSameExtended), (a, b, compare) =>
        compare(a, b),
      ),
      { numRuns, endOnFailure: true },
    ));
});

it("bake evaluates nothing in skep's values", async () => {
  const values = ['${1 + 1}', '$${a}', '$$${a}', '%{ if true }', '%%{a}', '$', '$$', 'pa$sword', '100%', '"\\\n'];
  const labels = Object.fromEntries(values.map((value, i) => [`l${i}`, value.replaceAll('$', '$$$$')]));
  const files = { 'compose.yaml': JSON.stringify({ services: { web: { build: { labels } } } }) };
  const { web } = await inProject(files, (directory) => readAsSkep(directory, ['compose.yaml']));
  expect(Object.values(web.labels)).toEqual(values);
});
