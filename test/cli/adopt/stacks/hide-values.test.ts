import { expect, it } from 'vitest';
import type { ComposeFile } from '../../../../src/cli/adopt/stacks/compose-file.ts';
import { composeText } from '../../../../src/cli/adopt/stacks/compose-text.ts';
import { hideValues } from '../../../../src/cli/adopt/stacks/hide-values.ts';

const web = (service: ComposeFile['services'][string]): ComposeFile => ({ services: { web: service } });

it.each<[string, ComposeFile]>([
  ['a password with a = in it', web({ command: ['--requirepass', 'hunter2=x'] })],
  ['a password that ends with =', web({ command: ['serve', 'hunter2Zm9v1Yg='] })],
  ['a label of a volume', { services: {}, volumes: { data: { labels: { 'backup.password': 'hunter2' } } } }],
  ['a label of a network', { services: {}, networks: { back: { labels: { token: 'hunter2' } } } }],
  ['an option of a network', { services: {}, networks: { back: { driver_opts: { secret: 'hunter2' } } } }],
  ["an option of a service's network", web({ networks: { back: { driver_opts: { secret: 'hunter2' } } } })],
])('no part of %s stays in a compose file, nor in the name of its variable', (_, living) => {
  const { file, values } = hideValues(living, new Set());
  expect(composeText(file, [])).not.toMatch(/hunter2/i);
  expect(Object.values(values)).toEqual([expect.stringContaining('hunter2')]);
});

it('the name of an option stays where its value goes', () => {
  const { file, values } = hideValues(web({ command: ['--token=hunter2'] }), new Set());
  expect(composeText(file, [])).toContain(`--token=\${WEB_TOKEN:?}`);
  expect(values).toEqual({ WEB_TOKEN: 'hunter2' });
});

it('no variable is named after a secret that stands before its value', () => {
  const { file } = hideValues(web({ command: ['-phunter2', 'hG7kq0x9'] }), new Set());
  expect(composeText(file, [])).not.toMatch(/hunter2/i);
});
