import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import {
  agentVersionIn,
  isSupportedAgent,
  newestControllerFor,
  OLDEST_SUPPORTED_AGENT,
} from '../../src/model/agent-version.ts';

it.each([
  ['https://bucket.s3.eu-west-3.amazonaws.com/releases/0.10.2-0123456789ab.tgz', '0.10.2'],
  ['https://example.com/skep-agent-0.11.0-linux-arm64.tgz', '0.11.0'],
  ['https://example.com/agent.tgz', null],
])('the agent in %s has the version %s', (source, version) => {
  expect(agentVersionIn({ agent: { source } })).toBe(version);
});

it.each([
  ['0.9.3', false, '0.10'],
  ['0.10.0', true, '0.12'],
  ['0.11.1', true, '0.12'],
  ['0.12.0', true, '0.13'],
])('skep 0.12 supports the agent %s: %s, and installs controllers up to %s', (agent, isSupported, newest) => {
  expect([isSupportedAgent(agent), newestControllerFor(agent, '0.12')]).toEqual([isSupported, newest]);
});

it('the manual names the oldest supported agent', () => {
  const page = readFileSync(new URL('../../docs/guides/agent.md', import.meta.url), 'utf8');
  expect(page).toContain(`agents of skep ${OLDEST_SUPPORTED_AGENT} and later`);
});
