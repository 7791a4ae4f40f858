import { expect, it } from 'vitest';
import { unsupportedSyntaxIn } from '../../src/compose/unsupported-syntax.ts';

it('all that docker stack rejects in a Compose file is listed at once, each kind with its services', () => {
  const text = `name: shop
x-base: &base {pull_policy: never}
services:
  web: {<<: *base, environment: {DEBUG: true, QUOTED: "true"}, depends_on: {db: {condition: service_healthy}}}
  db: {<<: *base, depends_on: []}
`;
  expect(unsupportedSyntaxIn(text, 'a.yaml')).toEqual([
    expect.stringMatching(/^a\.yaml:1:1: .* name /),
    expect.stringMatching(/^a\.yaml:4:34: .*quoted \(DEBUG of web\)$/),
    expect.stringMatching(/skep\.one-shot \(web\)$/),
    expect.stringMatching(/^a\.yaml:2:16: .*pull_policy \(web, db\)$/),
  ]);
});
