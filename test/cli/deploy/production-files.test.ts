import { describe, expect, it } from 'vitest';
import { runCli } from '../../../src/cli/run-cli.ts';
import { SKEP } from '../../../src/model/commands.ts';
import { runAdvice } from '../../support/run-advice.ts';
import { aProject, specOf, WRITTEN } from '../support/compose-project.ts';
import { aTeam, composeWith } from '../support/team.ts';

const web = (more = '') => `services: {web: {image: "web:$TAG", expose: [80]${more}}}`;
const FILES = {
  'compose.yaml': web(', command: debug'),
  'compose.prod.yaml': web(),
  '.env': 'TAG=dev',
  '.env.production': 'TAG=1',
};

async function aShop(files: Readonly<Record<string, string>> = FILES) {
  const project = await aProject();
  const { harness } = project;
  await project.put('shop', files);
  return {
    ...project,
    type: (line: string) => harness.run(...line.split(' ').slice(1)),
    /** Confirms the plan, and fails unless there is one answer for each choice. */
    async onTerminal(answers: readonly string[], ...args: string[]) {
      const left = [...answers];
      const ask = async (question: string) =>
        question.startsWith('Enter a number') ? (left.shift() ?? expect.unreachable(project.output())) : 'y';
      const argv = ['deploy', ...(args.length > 0 ? args : ['prod']), 'shop'];
      expect(await runCli(argv, { ...harness.context, isStdinTTY: true, ask }), project.output()).toBe(WRITTEN);
      expect(left).toEqual([]);
    },
    files: (cluster = 'prod') =>
      project
        .spec(cluster)
        .stacks.map(({ compose, env }: { compose: string[]; env: string }) =>
          [...compose, env].join(' ').replace(/stacks\/[^/]+\//g, ''),
        ),
  };
}

describe('a first skep deploy on a terminal', () => {
  it.each([
    [['', ''], 'compose.prod.yaml .env.production'],
    [['y', '9', '2', '2'], 'compose.yaml compose.prod.yaml .env'],
    [['3', '2'], 'compose.yaml .env'],
  ])('takes the answers %j, and a later run keeps them', async (answers, chosen) => {
    const { onTerminal, files } = await aShop();
    await onTerminal(answers);
    await onTerminal([]);
    expect(files()).toEqual([chosen]);
  });

  it('takes the name from the production file, also without a default file', async () => {
    const { onTerminal, spec } = await aShop({ 'compose.prod.yaml': `name: live\n${web()}`, '.env': 'TAG=1' });
    await onTerminal(['']);
    await onTerminal([]);
    expect(spec().stacks).toMatchObject([{ name: 'live', compose: ['stacks/live/compose.prod.yaml'] }]);
  });

  it.each([
    ['--file', {}, ['--file', 'compose.yaml'], 'compose.yaml .env.production'],
    ['--env', {}, ['--env', '.env'], 'compose.prod.yaml .env'],
    ['COMPOSE_FILE', { '.env': 'COMPOSE_FILE=a.yaml', 'a.yaml': web() }, [], 'a.yaml .env.production'],
  ])('does not ask what %s has chosen', async (_, more, flags, chosen) => {
    const { onTerminal, files } = await aShop({ ...FILES, ...more });
    await onTerminal([''], 'prod', ...flags);
    expect(files()).toEqual([chosen]);
  });

  it.each([
    ['interpolates', web(), [''], 'compose.prod.yaml .env'],
    ['names', web(', env_file: .env.production'), [], 'compose.yaml .env'],
  ])('offers no second stack the env file that production %s', async (_, production, answers, chosen) => {
    const { onTerminal, files, put } = await aShop({ ...FILES, 'compose.prod.yaml': production });
    await put('clusters', { 'test.yaml': specOf('test') });
    await onTerminal(['', '']);
    await onTerminal(answers, 'prod', '--name', 'staging');
    await onTerminal(answers, 'test');
    expect([files()[1], ...files('test')]).toEqual([chosen, chosen]);
  });

  it('gives a pipeline the same files, without their secrets', async () => {
    const team = await aTeam({
      'compose.prod.yaml': composeWith(1, '    ports: ["80:80"]\n').replace('.env', '.env.prod'),
      '.gitignore': '.env*\n/.skep/\n',
      '.dockerignore': '/clusters\n/.*\n',
      '.env.prod': 'STRIPE_KEY=swordfish3\n',
    });
    expect(await team.ana.deploy({ answers: ['', '', 'y'] })).toMatchObject({ code: 0 });
    expect(await team.runner().deploy()).toMatchObject({ code: 0 });
    expect(Object.keys(team.release().files).sort()).toEqual([
      'stacks/shop/.env.prod',
      'stacks/shop/compose.prod.yaml',
    ]);
  });
});

describe('a first skep deploy --yes', () => {
  const TYPED = ['prod', 'shop', '--yes', '--timeout', '1m'];
  const OTHER = [...TYPED, '--file', 'compose.prod.yaml', '--env', '.env.production'];

  it.each([
    ['the same', '', []],
    ['another', 'name: live\n', ['--name', 'shop']],
  ])('takes the default files, and prints the command for production files with %s name', async (_, name, flags) => {
    const { harness, output, type, files } = await aShop({ ...FILES, 'compose.prod.yaml': name + web() });
    await harness.run('deploy', ...TYPED);
    expect(files()).toEqual(['compose.yaml .env']);
    expect(output()).toContain('keeps its first password');
    await runAdvice(output(), SKEP.deployWith([...OTHER, ...flags]), type);
    expect(files()).toEqual(['compose.prod.yaml .env.production']);
  });

  it('names the secret in that command for a released stack, which would refuse it otherwise', async () => {
    const team = await aTeam({
      'compose.prod.yaml': composeWith(1, '    expose: [80]\n').replace('.env', '.env.prod'),
      '.gitignore': '.env*\n/.skep/\n',
      '.dockerignore': '/clusters\n/.*\n',
      '.env.prod': 'STRIPE_KEY=swordfish3\n',
    });
    const { output } = await team.ana.deploy();
    expect(output).toContain('skep deploy demo --file compose.prod.yaml --env .env.prod --secret .env.prod\n');
    const advised = { files: ['compose.prod.yaml'], envFile: '.env.prod', secrets: ['.env.prod'] };
    expect(await team.ana.deploy(advised)).toMatchObject({ code: 0 });
  });

  it.each([
    ['is incomplete', { ...FILES, 'compose.yaml': web(', env_file: .env.dev') }],
    ['is missing', { 'compose.prod.yaml': web(), '.env.production': 'TAG=1' }],
  ])('prints that command if the default file %s', async (_, layout) => {
    const { harness, output, type, files } = await aShop(layout);
    expect(await harness.run('deploy', ...TYPED)).toBe(2);
    await runAdvice(output(), SKEP.deployWith(OTHER), type);
    expect(files()).toEqual(['compose.prod.yaml .env.production']);
  });
});

describe('a Compose file in deploy/', () => {
  const NESTED = { 'deploy/compose.yaml': `name: shop\n${web()}`, 'deploy/.env.production': 'TAG=1' };

  it.each([
    ['alone', {}],
    ['beside a default file', { 'compose.yaml': `name: shop\n${web(', command: debug')}` }],
  ])('is offered %s, and a later run keeps it', async (_, more) => {
    const { onTerminal, files } = await aShop({ ...NESTED, ...more });
    await onTerminal(['', '']);
    await onTerminal([]);
    expect(files()).toEqual(['deploy/compose.yaml deploy/.env.production']);
  });

  it('is named in the refusal of --yes', async () => {
    const { harness, output, type, files } = await aShop(NESTED);
    expect(await harness.run('deploy', 'prod', 'shop', '--yes')).toBe(2);
    const flags = ['--file', 'deploy/compose.yaml', '--env', 'deploy/.env.production'];
    await runAdvice(output(), SKEP.deployWith(['prod', 'shop', '--yes', ...flags]), type);
    expect(files()).toEqual(['deploy/compose.yaml deploy/.env.production']);
  });
});

describe('the files that a first skep deploy --yes does not use', () => {
  async function outputWith(files: Readonly<Record<string, string>>) {
    const shop = await aShop(files);
    await shop.harness.run('deploy', 'prod', 'shop', '--yes');
    return shop;
  }

  it('include an empty production file', async () => {
    const { output } = await outputWith({ ...FILES, 'compose.prod.yaml': '# later\n', '.env.production': '' });
    for (const name of ['compose.prod.yaml', '.env.production']) expect(output()).toContain(`${name} is empty`);
  });

  it('are not said to include the env_file of a service', async () => {
    const { output } = await outputWith({
      'compose.yaml': web(', env_file: .env.prod'),
      '.env': 'TAG=1',
      '.env.prod': 'TAG=2',
    });
    expect(output()).toContain('does not use .env.prod for the variables in its Compose files');
  });

  it('can include the development override, by the command in its refusal', async () => {
    const override = { 'compose.override.yaml': 'services: {web: {privileged: true}}' };
    const { output, type, files } = await outputWith({ 'compose.yaml': web(), '.env': 'TAG=1', ...override });
    await runAdvice(output(), SKEP.deployWith(['prod', 'shop', '--yes', '--file', 'compose.yaml']), type);
    expect(files()).toEqual(['compose.yaml .env']);
  });

  it.each([
    ['dev', 'live', true],
    ['', 'live', true],
    ['data', 'data', false],
  ])('are named before the plan, and with the volumes %j and %j, their hold is %s', async (first, second, isHeld) => {
    const withDatabase = (code: number, volume: string) =>
      `${composeWith(code, '    ports: ["80:80"]\n')}  db: {image: "postgres:17", volumes: [${volume && `"${volume}:/var/lib/postgresql/data"`}]}\nvolumes: {${volume && `${volume}: {}`}}\n`;
    const team = await aTeam({ 'compose.yaml': withDatabase(0, first), 'compose.prod.yaml': withDatabase(1, second) });
    const { output } = await team.ana.deploy();
    expect(output).toMatch(/does not use compose.prod.yaml.*Stack shop has 2 services/s);
    expect(output.includes('will hold that command, because it gives db other volumes')).toBe(isHeld);
    await team.reconcile(3);
    const correction = await team.ana.deploy({ files: ['compose.prod.yaml'] });
    expect(team.stack()?.state, correction.output).toBe(isHeld ? 'Held' : 'Healthy');
    expect(correction.output.includes(SKEP.confirm('demo'))).toBe(isHeld);
  });
});

describe('a first skep deploy', () => {
  it.each(['postgres', 'database-1'])('shows the service %s, which is also a password', async (name) => {
    const { ana } = await aTeam({
      'compose.yaml': `${composeWith(0)}  ${name}: {image: "db:1"}\n`,
      '.env': `DATABASE_URL=postgres://app:${name}@${name}:5432/shop\n`,
    });
    expect((await ana.deploy()).output).toContain(`Stack shop has 2 services: web, ${name}.`);
  });

  it.each([
    ['network', '    networks: [warehouse]\nnetworks: {warehouse: {external: true}}\n', '--attachable warehouse'],
    ['data directory', '    volumes: [./warehouse:/data]\n', 'The volume warehouse '],
  ])('shows a %s whose name is also a password', async (_, more, text) => {
    const { ana } = await aTeam({ 'compose.yaml': composeWith(0, more), '.env': 'DB_PASSWORD=warehouse\n' });
    expect((await ana.deploy()).output).toContain(text);
  });

  it('needs no --empty for a data directory that has only placeholders', async () => {
    const { harness, spec } = await aShop({
      'compose.yaml': 'services: {db: {image: "postgres:17", volumes: ["./pg:/var/lib/postgresql/data"]}}',
      'pg/.gitignore': '*\n!.gitignore\n',
      'pg/backups/.keep': '',
    });
    expect(await harness.run('deploy', 'prod', 'shop', '--yes')).toBe(WRITTEN);
    expect(spec().stacks[0].data).toEqual(['./pg']);
  });
});
