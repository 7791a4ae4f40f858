import { execFileSync } from 'node:child_process';
import { rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { aBuiltProject } from '../support/built-project.ts';
import { aReleasedProject } from '../support/released-project.ts';

/** The refusals that depend on a flag, the disk, git or a build. test/compose/refusal-advice.test.ts has those of the files. */

type Project = Awaited<ReturnType<typeof aBuiltProject>>;
type Files = Readonly<Record<string, string>>;

interface Case {
  readonly advice: string;
  readonly web: object;
  readonly others?: object;
  readonly rest?: object;
  readonly files?: Files;
  readonly prepare?: (directory: string) => unknown;
  readonly flags?: readonly string[];
  /** What the message names: new keys of `web`, files, shell variables, and the flags of the second run. */
  readonly fix: { web?: object; others?: object; files?: Files; env?: Files; flags?: readonly string[] };
  /** Part of the entry that the second run writes. */
  readonly entry?: object;
}

const IMAGE = { image: 'web' };
const BUILT = { built: { web: expect.any(String) } };
const ROUTE = ['--acme-email', 'ops@shop.test', '--route'];
const LARGE = 'x'.repeat(2 ** 20 + 1);
const BUILD_SECRET = { web: { build: { secrets: ['a'] } }, rest: { secrets: { a: { environment: 'TOKEN' } } } };
const startsFrom = (service: string) => ({ build: { additional_contexts: [`base=service:${service}`] } });
const trackAll = (cwd: string) => execFileSync('sh', ['-c', 'git init -q && git add .'], { cwd });
const IGNORED_COPY = {
  files: { '.gitignore': '*.local\n', '.env.local': 'TOKEN=hunter2' },
  flags: ['--env', '.env.local'],
};

const CASES: readonly Case[] = [
  {
    advice: 'deploy with --profile',
    web: { ...IMAGE, profiles: ['a'] },
    fix: { flags: ['--profile', 'a'] },
    entry: { profiles: ['a'] },
  },
  {
    advice: 'create it, or name another file with --env',
    web: IMAGE,
    flags: ['--env', 'prod.env'],
    fix: { files: { 'prod.env': 'A=1' }, flags: ['--env', 'prod.env'] },
    entry: { env: 'stacks/myshop/prod.env' },
  },
  {
    advice: 'copy it into the project',
    web: { ...IMAGE, env_file: '../outside.env' },
    files: { '../outside.env': 'A=1' },
    fix: { files: { 'inside.env': 'A=1' }, web: { ...IMAGE, env_file: 'inside.env' } },
  },
  { advice: 'Omit it, and open the port in your firewall', web: IMAGE, flags: ['--open', '80'], fix: {} },
  {
    advice: 'Give the file another extension',
    web: { ...IMAGE, volumes: ['./a.yaml:/a.yaml:ro'] },
    files: { 'a.yaml': 'ClusterSpec' },
    fix: { files: { 'a.txt': 'ClusterSpec' }, web: { ...IMAGE, volumes: ['./a.txt:/a.yaml:ro'] } },
  },
  {
    advice: 'put a readable copy into the project, and name that',
    web: { ...IMAGE, env_file: 'link.env' },
    files: { '../a.env': 'A=1' },
    prepare: (directory) => symlinkSync('../a.env', join(directory, 'link.env')),
    fix: { files: { 'a.env': 'A=1' }, web: { ...IMAGE, env_file: 'a.env' } },
  },
  {
    advice: 'put it on the nodes, and bind its absolute path',
    web: { ...IMAGE, secrets: ['a'] },
    rest: { secrets: { a: { file: 'a' } } },
    files: { a: LARGE },
    fix: { web: { ...IMAGE, volumes: ['/srv/a:/run/secrets/a:ro'] } },
  },
  {
    advice: 'deploy with --data ./cache',
    web: { ...IMAGE, volumes: ['./cache:/cache:ro'] },
    fix: { flags: ['--data', './cache'] },
    entry: { data: ['./cache'] },
  },
  {
    advice: 'mount its directory instead',
    web: { ...IMAGE, volumes: ['./state/a:/state/a'] },
    files: { 'state/a': 'x' },
    flags: ['--data', './state', '--empty'],
    fix: { web: { ...IMAGE, volumes: ['./state:/state'] }, flags: ['--data', './state', '--empty'] },
    entry: { data: ['./state'] },
  },
  {
    advice: 'mount its directory with :ro',
    web: { ...IMAGE, volumes: ['./data:/app/data'] },
    files: { 'data/a.db': 'x' },
    prepare: trackAll,
    fix: { web: { ...IMAGE, volumes: ['./data:/app/data:ro'] } },
  },
  {
    advice: "Route a host to that port's target with --route HOST=web:3000",
    web: { ...IMAGE, ports: ['80:3000'] },
    flags: [...ROUTE, 'shop.test=web:4000'],
    fix: { flags: [...ROUTE, 'shop.test=web:3000'] },
    entry: { routes: [{ port: 3000 }] },
  },
  {
    advice: 'Pass --route shop.test=web:3000',
    web: { ...IMAGE, ports: ['80:3000'] },
    flags: [...ROUTE, 'shop.test=web:80'],
    fix: { flags: [...ROUTE, 'shop.test=web:3000'] },
    entry: { routes: [{ port: 3000 }] },
  },
  {
    advice: "To keep the project's own HTTPS, leave out --route",
    web: { ...IMAGE, ports: ['80:80', '443:443'] },
    flags: [...ROUTE, 'shop.test=web:80'],
    fix: {},
  },
  {
    advice: 'route the host to its HTTP port',
    web: { ...IMAGE, ports: ['80:80', '443:443'] },
    flags: [...ROUTE, 'shop.test=web:443'],
    fix: {
      files: { 'compose.skep.yaml': 'services: {web: {ports: !override []}}' },
      flags: [...ROUTE, 'shop.test=web:80'],
    },
    entry: { routes: [{ port: 80 }] },
  },
  {
    advice: '"ports: !override" in compose.skep.yaml',
    web: { ...IMAGE, ports: ['80:80', '443:443', '22:22'] },
    flags: [...ROUTE, 'shop.test=web:80'],
    fix: {
      files: { 'compose.skep.yaml': 'services: {web: {ports: !override ["22:22"]}}' },
      flags: [...ROUTE, 'shop.test=web:80'],
    },
    entry: { routes: [{ port: 80 }] },
  },
  {
    advice: 'remove one of these contexts',
    web: startsFrom('base'),
    others: { base: startsFrom('web') },
    fix: { others: { base: { build: '.' } } },
    entry: BUILT,
  },
  {
    advice: 'is not a service with build: correct the name',
    web: startsFrom('bsae'),
    others: { base: { build: '.' } },
    fix: { web: startsFrom('base') },
    entry: BUILT,
  },
  {
    advice: 'or check out its git submodule',
    web: { build: 'lib/app' },
    fix: { files: { 'lib/app/Dockerfile': 'FROM scratch' } },
    entry: BUILT,
  },
  {
    advice: 'set its platform to linux/amd64',
    web: { build: '.', platform: 'linux/arm64' },
    fix: { files: { 'compose.skep.yaml': 'services: {web: {platform: linux/amd64}}' } },
    entry: BUILT,
  },
  { advice: 'has not been built: run skep deploy', web: { build: '.' }, flags: ['--no-build'], fix: {}, entry: BUILT },
  {
    advice: 'such as registry.example.com/web',
    web: { build: '.' },
    flags: ['--push'],
    fix: { web: { build: '.', image: 'registry.example.com/web' }, flags: ['--push'] },
    entry: BUILT,
  },
  { advice: 'the variable TOKEN: export it', ...BUILD_SECRET, fix: { env: { TOKEN: 'hunter2' } }, entry: BUILT },
  {
    advice: 'export it, or git tracks .env, so put no secret there',
    ...BUILD_SECRET,
    prepare: trackAll,
    fix: IGNORED_COPY,
    entry: BUILT,
  },
  {
    advice: 'env file: git tracks .env, so put no secret there',
    ...BUILD_SECRET,
    web: { ...IMAGE, secrets: ['a'] },
    prepare: trackAll,
    fix: IGNORED_COPY,
    entry: { env: 'stacks/myshop/.env.local' },
  },
];

const expectRefusal = async ({ harness, output, isUntouched }: Project, advice: string, ...args: readonly string[]) =>
  expect([await harness.run('deploy', 'prod', ...args, '--yes'), output(), isUntouched()]).toEqual([
    2,
    expect.stringContaining(advice),
    true,
  ]);

describe('skep deploy accepts a project after the advice', () => {
  it.each(CASES)('$advice', async ({ advice, web, others, rest, files = {}, prepare, flags = [], fix, entry }) => {
    const project = await aBuiltProject({ web, ...others }, rest);
    await project.put('My.Shop', files);
    prepare?.(join(project.harness.dir, 'My.Shop'));
    await expectRefusal(project, advice, 'My.Shop', ...flags);
    await project.edit({ web: fix.web ?? web, ...(fix.others ?? others) });
    await project.put('My.Shop', fix.files ?? {});
    Object.assign(project.harness.context.env, fix.env);
    await project.run('--yes', ...(fix.flags ?? []));
    expect(project.entry()).toMatchObject({ name: 'myshop', ...entry });
  });

  it.each([
    ["Name the project's directory", 'My.Shpo', []],
    ['Name its directory, and add --file compose.yaml', 'My.Shop/compose.yaml', ['--file', 'compose.yaml']],
    ['deploy a parent directory, with --file', 'My.Shop/ops', ['--file', 'ops/compose.yaml']],
  ])('%s', async (advice, directory, flags) => {
    const project = await aBuiltProject({ web: { build: '.' } });
    await project.put('My.Shop', { 'ops/compose.yaml': 'services: {web: {build: ..}}' });
    await expectRefusal(project, advice, directory);
    await project.run('--yes', ...flags);
    expect(project.entry()).toMatchObject(BUILT);
  });

  it('about --secret', async () => {
    const { deploy, put, harness, releasedEnv } = await aReleasedProject();
    const refusal = (advice: string) => ({ code: 2, output: expect.stringContaining(advice) });
    expect(await deploy('--secret', 'README.md')).toMatchObject(refusal('Name a file that it reads'));
    rmSync(join(harness.dir, 'My.Shop/.env'));
    expect(await deploy('--secret', '.env')).toMatchObject(refusal('Create it, or correct the path'));
    await put('My.Shop', { '.env': 'KEY=swordfish2\n' });
    expect([(await deploy('--secret', '.env')).code, releasedEnv()]).toEqual([0, 'KEY=swordfish2\n']);
    expect(await deploy('--secret', 'KEY')).toMatchObject(refusal('Export it'));
    Object.assign(harness.context.env, { KEY: 'swordfish3' });
    expect([(await deploy('--secret', 'KEY')).code, releasedEnv()]).toEqual([0, 'KEY=swordfish3\n']);
  });
});
