import { expect, it } from 'vitest';
import { missingVariableErrors, readCompose, unsetVariables } from '../../src/compose/compose-text.ts';

const read = (text: string) => readCompose(text, 'shop.yaml');

it('a YAML error is reported with its file and line', () => {
  expect(read('services:\n  web:\n  - image: [').errors).toEqual([expect.stringMatching(/^shop\.yaml:\d+: \w/)]);
});

it('an option that Swarm does not support is reported with its service and the alternative', () => {
  expect(read('services:\n  web:\n    image: web\n    mem_limit: 1g\n').errors).toEqual([
    'shop.yaml:4: service web uses mem_limit, which Swarm does not support: use deploy.resources.limits.memory',
  ]);
  expect(read('services: {web: {image: web, deploy: {mem_limit: 1}}}').errors).toEqual([]);
});

it('variables without a value are reported, unless they are in a comment, have a default or are escaped with $$', () => {
  const text = [
    'services: # $NONE',
    '  web:',
    `    image: "r/\${APP}:\${TAG:?which one}"`,
    `    command: "$PLAIN $$NOT \${OTHER:-$INNER} \${EMPTY:?} \${MAY_BE_EMPTY?}"`,
  ].join('\n');
  const values = { EMPTY: '', MAY_BE_EMPTY: '' };
  expect(unsetVariables(read(text), 'shop.yaml', values)).toEqual(['APP (shop.yaml:3)', 'PLAIN (shop.yaml:4)']);
  expect(missingVariableErrors(read(text), 'shop.yaml', values, 'shop.env')).toEqual([
    'shop.yaml:3: TAG requires a value (which one): set it in shop.env (a secret only if that file is ignored by git, or encrypted)',
    'shop.yaml:4: EMPTY requires a value: set it in shop.env (a secret only if that file is ignored by git, or encrypted)',
  ]);
  expect(missingVariableErrors(read(text), 'shop.yaml', { ...values, TAG: '1', EMPTY: '1' }, null)).toEqual([]);
});
