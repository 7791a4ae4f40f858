// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of Compose files
import { mkdir, mkdtemp, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { diskEntries } from '../../src/compose/project/entries.ts';
import { readProject } from '../../src/compose/read-project.ts';
import { removeFolder } from '../support/remove-folder.ts';
import { projectOf, serviceWith } from './support/project.ts';

/** test/long/compose-loader.test.ts compares the results with those of Compose itself. */

const locationsOf = (messages: readonly string[]) => messages.map((message) => message.split(': ')[0]).sort();

describe('loading a Compose project', () => {
  it('merges overrides, extends and includes, with the paths of each file relative to its own project', () => {
    const { project, errors } = projectOf(
      {
        'compose.yaml': `include: [db/compose.yaml]
services:
  web: {extends: {file: base/app.yaml, service: app}, ports: ["80:80"], environment: [A=1, TAG]}
  db: {user: "5"}`,
        'more.yaml':
          'services:\n  web: {ports: !override ["81:80"], environment: {B: "${NONE:-${TAG}}"}, user: !reset null}',
        'base/app.yaml': 'services:\n  app: {image: "web:${TAG}", user: "1", env_file: app.env}',
        'base/app.env': 'A=0\nC="two words" # comment\n',
        'db/compose.yaml': 'services:\n  db: {image: "db:${VERSION}", volumes: ["./init.sql:/init.sql:ro"]}',
        'db/init.sql': 'select 1',
        'db/.env': 'VERSION=17',
        '.env': 'TAG=7',
      },
      { compose: ['compose.yaml', 'more.yaml'] },
    );
    expect(errors).toEqual([]);
    expect(project.services.get('web')?.value).toEqual({
      ...{ image: 'web:7', labels: {}, environment: { A: '1', B: '7', C: 'two words', TAG: '7' } },
      ports: [{ target: 80, published: '81', protocol: 'tcp' }],
    });
    expect(project.services.get('db')?.value).toMatchObject({
      image: 'db:17',
      user: '5',
      volumes: [{ source: '/specs/db/init.sql' }],
    });
  });

  it('reads scalars as Go does', () => {
    const { file } = projectOf({
      'compose.yaml': 'services:\n  web: {image: web, environment: {A: 0755, B: 1.10, C: yes, D: 22:22, E: 1e6}}',
    });
    expect(file.services.web?.environment).toEqual({ A: '493', B: '1.1', C: 'yes', D: '22:22', E: '1e+06' });
  });

  it('keeps a number with a leading point as text if an underscore is not between digits', () => {
    const { file } = projectOf({
      'compose.yaml': 'services:\n  web: {image: web, environment: {A: .00_, B: ._5, C: .5_0, D: 0.5_}}',
    });
    expect(file.services.web?.environment).toEqual({ A: '.00_', B: '._5', C: '0.5', D: '0.5' });
  });

  it("takes a variable without a value from an included project's env file only if that project lists it", () => {
    const { project } = projectOf({
      'compose.yaml': 'include: [db/compose.yaml]\nservices:\n  db: {environment: [OUTER]}',
      'db/compose.yaml': 'services:\n  db: {image: db, environment: [INNER]}',
      'db/.env': 'INNER=1\nOUTER=2',
    });
    expect(project.services.get('db')?.value.environment).toEqual({ INNER: '1', OUTER: null });
  });

  it.each([
    ['sleep 22>log', ['sleep']],
    ['sleep 2m>log', ['sleep', '2m']],
  ])('takes only a number for a file descriptor in the command %s', (command, words) => {
    expect(serviceWith({ command }).web.command).toEqual(words);
  });

  it('drops an undefined $word from an env file as Compose does, and warns without the value', () => {
    const { web, warnings } = serviceWith({ environment: ['PASSWORD'] }, {}, { '.env': 'PASSWORD=ab$cd' });
    expect([web.environment, locationsOf(warnings)]).toEqual([{ PASSWORD: 'ab' }, ['.env:1']]);
    expect(warnings.join()).not.toContain('cd');
  });

  it('neither checks nor reads the files of a service whose profile is off', () => {
    const services = { tool: { image: 'tool', profiles: ['tools'], privileged: true, env_file: 'none.env' } };
    expect(serviceWith({}, { services }).errors).toEqual([]);
    expect(serviceWith({}, { services }, {}, { profiles: ['tools'] }).errors).toHaveLength(2);
    expect(serviceWith({}, { services }, { '.env': 'COMPOSE_PROFILES=a,tools' }).errors).toHaveLength(2);
  });

  it('reports every error in one run, each with file, line and column, and never a value', () => {
    const { errors, files } = projectOf({
      'compose.yaml': `services:
  web:
    image: web
    enviroment: {}
    ports:
      - "80:80"
      - "\${SECRET}"
    healthcheck: {interval: soon}
    privileged: true
    volumes: ["a:b:c:d", "./app.conf:/app.conf:ro"]
  db:
    extends: {file: base.yaml, service: db}
    user: \${NEEDED:?set it}
`,
      'base.yaml': 'services:\n  db:\n    image: db\n    pid: host\n',
      'app.conf': 'a',
      '.env': 'SECRET=hunter2',
    });
    const lines = ['4:5', '7:9', '8:19', '9:5', '10:15', '13:5'].map((position) => `compose.yaml:${position}`);
    expect(locationsOf(errors)).toEqual(['base.yaml:4:5', ...lines].sort());
    expect(errors.join()).toContain('did you mean environment?');
    expect(errors.join()).not.toContain('hunter2');
    expect([...files.keys()]).toContain('/specs/app.conf');
  });

  const bomb = Array.from({ length: 12 }, (_, i) => `x-${i + 1}: &a${i + 1} [${Array(9).fill(`*a${i}`)}]`).join('\n');
  const fan = Array.from({ length: 40 }, (_, i) => [`${i}.yaml`, `include: [${i + 1}.yaml, ${i + 1}.yaml]`]);
  it.each([
    ['aliases that expand exponentially', { 'compose.yaml': `x-0: &a0 [a]\n${bomb}` }, /more than 100000 values/],
    ['deep nesting', { 'compose.yaml': `x-a: ${'['.repeat(5000)}` }, /nested more than/],
    ['an alias inside its own anchor', { 'compose.yaml': 'x-a: &a [*a]' }, /anchor/],
    ['a duplicate key', { 'compose.yaml': 'services: {a: {image: a, image: b}}' }, /twice/],
    [
      'a cycle of includes',
      { 'compose.yaml': 'include: [a.yaml]', 'a.yaml': 'include: [compose.yaml]' },
      /includes itself/,
    ],
    [
      'includes that multiply',
      { 'compose.yaml': 'include: [0.yaml]', ...Object.fromEntries(fan), '40.yaml': '{}' },
      /more than 100 Compose files/,
    ],
    ['a cycle of extends', { 'compose.yaml': 'services: {a: {extends: b}, b: {extends: a}}' }, /cycle/],
    ['a remote include', { 'compose.yaml': 'include: ["oci://example.com/app"]' }, /network/],
    ['an unquoted date', { 'compose.yaml': 'services: {a: {image: a, environment: {A: 2020-01-01}}}' }, /quote it/],
    [
      'too many services',
      {
        'compose.yaml': {
          services: Object.fromEntries(Array.from({ length: 201 }, (_, i) => [`s${i}`, { image: 'a' }])),
        },
      },
      /more than 200 services/,
    ],
    [
      'a long list',
      { 'compose.yaml': { services: { a: { image: 'a', ports: Array(1001).fill('x') } } } },
      /more than 1000 items/,
    ],
    ['an empty file', { 'compose.yaml': '' }, /no services/],
  ])('refuses %s', (_, files, message) => {
    expect(projectOf(files).errors.join('\n')).toMatch(message);
  });

  it('reads nothing outside the specs directory, also through a symbolic link', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'skep-'));
    onTestFinished(() => removeFolder(directory));
    const specs = join(directory, 'specs');
    await mkdir(join(specs, 'conf'), { recursive: true });
    await writeFile(join(directory, 'outside.env'), 'A=outside');
    await symlink(join(directory, 'outside.env'), join(specs, 'conf/link'));
    const web = { image: 'web', env_file: ['../outside.env', 'conf/link'], volumes: ['./conf:/conf:ro'] };
    await writeFile(join(specs, 'compose.yaml'), JSON.stringify({ services: { web } }));
    const { errors, files } = readProject(
      { name: 'shop', compose: ['compose.yaml'], env: null },
      specs,
      diskEntries(specs),
    );
    expect([...errors].filter((error) => error.includes('is outside of'))).toHaveLength(3);
    expect([...files.values()].filter(({ bytes }) => bytes !== null)).toHaveLength(1);
  });
});
