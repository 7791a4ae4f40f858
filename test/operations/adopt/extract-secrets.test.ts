import { expect, it } from 'vitest';
import type { ComposeFile } from '../../../src/operations/adopt/stacks/compose-file.ts';
import { composeText } from '../../../src/operations/adopt/stacks/compose-text.ts';
import { extractSecrets } from '../../../src/operations/adopt/stacks/extract-secrets.ts';
import { knownSecretsIn } from '../../../src/operations/adopt/stacks/known-secrets.ts';

const web = (service: ComposeFile['services'][string]): ComposeFile => ({ services: { web: service } });

it.each<[string, ComposeFile]>([
  ['a password with a = in it', web({ command: ['--requirepass', 'hunter2=x'] })],
  ['a password that ends with =', web({ command: ['serve', 'hunter2Zm9v1Yg='] })],
  ['a label of a volume', { services: {}, volumes: { data: { labels: { 'backup.password': 'hunter2' } } } }],
  ['a label of a network', { services: {}, networks: { back: { labels: { token: 'hunter2' } } } }],
  ['an option of a network', { services: {}, networks: { back: { driver_opts: { secret: 'hunter2' } } } }],
  ["an option of a service's network", web({ networks: { back: { driver_opts: { secret: 'hunter2' } } } })],
])('no part of %s remains in the compose file or in the name of its variable', (_, living) => {
  const { file, values } = extractSecrets(living, new Set());
  expect(composeText(file, [])).not.toMatch(/hunter2/i);
  expect(Object.values(values)).toEqual([expect.stringContaining('hunter2')]);
});

it('an option keeps its name when its value is extracted', () => {
  const { file, values } = extractSecrets(web({ command: ['--token=hunter2'] }), new Set());
  expect(composeText(file, [])).toContain(`--token=\${WEB_TOKEN:?}`);
  expect(values).toEqual({ WEB_TOKEN: 'hunter2' });
});

it('a variable is never named after a secret that precedes its value', () => {
  const { file } = extractSecrets(web({ command: ['-phunter2', 'hG7kq0x9'] }), new Set());
  expect(composeText(file, [])).not.toMatch(/hunter2/i);
});

it.each<[string, Record<string, string>, ComposeFile]>([
  ['a variable', { WEBPASSWORD: 'sunflower' }, web({ environment: { REPLICAS: 'http://host|sunflower' } })],
  ['a label', { DB_PASS: 'sunflower' }, web({ deploy: { labels: { note: 'sunflower' } } })],
  ['a container label', { DB_PASS: 'sunflower' }, web({ labels: { note: 'sunflower' } })],
  ['a volume option', { DB_PASS: 'sunflower' }, { services: {}, volumes: { v: { driver_opts: { o: 'sunflower' } } } }],
  ['a health check', { UNSEAL: 'sunflower-fields' }, web({ healthcheck: { test: ['CMD', 'open sunflower-fields'] } })],
  ['an argument', { DATABASE_URL: 'postgres://ada:sunflower@db' }, web({ command: ['serve', 'sunflower'] })],
  ['the name of an option', { DB_PASS: 'sunflower' }, web({ command: ['sunflower=1'] })],
  ['a URL, encoded', { DB_PASS: 'sunflower!' }, web({ environment: { URL: 'http://db/sunflower%21' } })],
])('an extracted secret is also extracted where %s repeats it', (_, hidden, living) => {
  expect(composeText(extractSecrets(living, new Set()).file, []), 'on its own').toContain('sunflower');
  expect(composeText(extractSecrets(living, new Set(), knownSecretsIn(hidden)).file, [])).not.toMatch(/sunflower/i);
});

it('neither an extracted setting nor a short password inside a word causes other values to be extracted', () => {
  const living = web({ environment: { PROTOCOL: 'smtp', MODE: 'chroot' } });
  const secrets = knownSecretsIn({ MAIL_MAILER: 'smtp', DB_PASSWORD: 'root' });
  expect(extractSecrets(living, new Set(), secrets).values).toEqual({});
});
