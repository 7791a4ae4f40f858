import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { describeEngineChanges } from '../../src/model/swarm/engine-changes.ts';
import { isTestedVersion } from '../../src/model/swarm/engine-releases.ts';

it('the tested version is the Docker that the tests build', () => {
  const script = readFileSync(new URL('../env/docker-29.sh', import.meta.url), 'utf8');
  expect(isTestedVersion(/^version=(.*)$/m.exec(script)?.[1] ?? '')).toBe(true);
});

it.each([
  [['29.9.0', '28.5.2+dfsg4'], '29.9', ['open files', 'IPv6']],
  [['28.5.2'], '29.7.2', ['open files']],
  [['29.7.2'], '29.9.0', ['IPv6']],
  [['29.8.1', ''], '29.9.0', []],
  [['26.1.5'], '28.5.2', []],
])('an upgrade from %j to %s changes %j', (running, declared, subjects) =>
  expect(describeEngineChanges(running, declared)).toEqual(subjects.map((text) => expect.stringContaining(text))),
);
