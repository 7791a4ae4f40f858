import { basename } from 'node:path';
import { describe, expect, it } from 'vitest';
import { memoryEntries } from '../../../src/compose/project/entries.ts';
import { productionComposeFiles, productionEnvOf } from '../../../src/operations/deploy/production-choices.ts';

type Files = Readonly<Record<string, string>>;

const directoryWith = (files: Files) => ({
  source: '/shop',
  read: memoryEntries(new Map(Object.entries(files).map(([name, text]) => [`/shop/${name}`, Buffer.from(text)]))),
});
const web = (more = '') => `services: {web: {image: web, ports: ["80:80"]${more}}}`;
const MAIN = { 'compose.yaml': 'services: {web: {build: .}, db: {image: postgres}}' };

describe('the Compose files for production', () => {
  const choicesIn = (files: Files) =>
    productionComposeFiles(directoryWith(files)).map((paths) => paths.map((path) => basename(path)).join(' '));
  const ALONE = 'compose.prod.yaml';
  const ON_TOP = 'compose.yaml compose.prod.yaml';

  it.each(['docker-compose.production.yml', 'docker-compose-prod.yaml', 'prod.docker-compose.yml', 'production.yml'])(
    'include %s',
    (name) => expect(choicesIn({ [name]: web() })).toEqual([name]),
  );

  it('go on top of a base file if there is no default one', () =>
    expect(choicesIn({ 'compose.base.yaml': web(), [ALONE]: 'services: {web: {user: app}}' })).toEqual([
      `compose.base.yaml ${ALONE}`,
    ]));

  it.each([
    ['is a whole project', web(), [ALONE, ON_TOP]],
    ['has a byte order mark', `\ufeff${web()}\r\n`, [ALONE, ON_TOP]],
    ['requires a variable', web(`, user: "$\{ID:?}"`), [ALONE, ON_TOP]],
    [
      'takes its image and port from variables',
      'services: {web: {image: $IMAGE, ports: ["$PORT:$PORT"]}}',
      [ALONE, ON_TOP],
    ],
    [
      'takes its port from an anchor',
      'x-web: &web {ports: ["80:80"]}\nservices: {web: {<<: *web, image: web}}',
      [ALONE, ON_TOP],
    ],
    ['documents the default file', `# For development: docker compose -f compose.yaml up\n${web()}`, [ALONE, ON_TOP]],
    ['lacks its env file', web(', env_file: .env.prod'), [ALONE, ON_TOP]],
    ['has no image', 'services: {web: {ports: ["80:80"]}}', [ON_TOP]],
    ['depends on another service', web(', depends_on: [db]'), [ON_TOP]],
    ['uses an undeclared volume', web(', volumes: ["data:/data"]'), [ON_TOP]],
    ['uses an undeclared network', web(', networks: [back]'), [ON_TOP]],
    ['resets a key', web(', volumes: !reset []'), [ON_TOP, ALONE]],
    ['documents its use', `# docker compose -f compose.yaml -f compose.prod.yaml up\n${web()}`, [ON_TOP, ALONE]],
    ['only selects a build stage', 'services: {web: {build: {context: ., target: prod}}}', [ON_TOP, ALONE]],
    ['equals the default file', MAIN['compose.yaml'], []],
    ['is no Compose file', 'database: production', []],
  ])('are ordered for a file that %s', (_, text, choices) =>
    expect(choicesIn({ ...MAIN, [ALONE]: text })).toEqual(choices),
  );

  it.each([
    ['README.md', `Run \`docker compose -f compose.yaml -f ${ALONE} up\`.`, ON_TOP],
    ['ship.sh', `docker compose --file=./compose.yaml \\\r\n  --file "${ALONE}" up`, ON_TOP],
    ['Makefile', `\tdocker compose -f compose.yaml down && docker compose -f ${ALONE} up`, ALONE],
  ])('are combined as the command in %s does', (name, text, first) =>
    expect(choicesIn({ ...MAIN, [ALONE]: web(), [name]: text })[0]).toBe(first),
  );
});

describe('the variables file for production', () => {
  const USES = web(', environment: [A, B, C]');
  const offerIn = (compose: string, files: Files) =>
    productionEnvOf(
      { compose: ['/shop/compose.yaml'], env: '/shop/.env' },
      directoryWith({ 'compose.yaml': compose, '.env': 'A=1\nB=1\nC=1', ...files }),
    );

  it('names the variables that only .env sets', () =>
    expect(offerIn(USES, { 'prod.env': 'A=2\nB=2' })).toEqual({
      path: '/shop/prod.env',
      lacking: ['C'],
      isLikely: true,
    }));

  it('is not the default answer if it lacks most of them', () =>
    expect(offerIn(USES, { '.env.production': 'A=2' })?.isLikely).toBe(false));

  it('stays the default answer with a syntax error', () =>
    expect(offerIn(USES, { '.env.production': 'A="a"b"' })?.isLikely).toBe(true));

  it('is not a file that only the application reads', () =>
    expect(offerIn(USES, { '.env.production': 'VITE_URL=/' })).toBeUndefined());

  it.each(['.env', '.env.prod'])('is offered if a service reads %s', (file) =>
    expect(offerIn(web(`, env_file: ${file}`), { '.env.prod': 'A=2' })?.isLikely).toBe(true),
  );
});
