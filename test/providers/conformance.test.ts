import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import type { ProviderKind } from '../../src/model/ids.ts';

interface Suites {
  readonly infrastructure: string | null;
  readonly swarm: string;
  readonly records: string;
}

/** Where each provider passes the suites that all must pass. */
const PASSED_IN: Readonly<Record<ProviderKind, Suites>> = {
  // Its infrastructure names machines by itself, which that suite does not know: test/real/aws.test.ts.
  aws: { infrastructure: null, swarm: 'agent/conformance.slow', records: 'stores/records' },
  // Its machines live and die in test/long/cloud-crashes.test.ts. The rest is the code of hosts.
  cloud: { infrastructure: null, swarm: 'real/conformance-swarm', records: 'real/conformance-hosts' },
  // Hosts are neither made nor ended: test/real/hosts.test.ts. Their swarm is asked as that of local nodes is, by the same code.
  hosts: { infrastructure: null, swarm: 'real/conformance-swarm', records: 'real/conformance-hosts' },
  local: {
    infrastructure: 'long/conformance-local',
    swarm: 'real/conformance-swarm',
    records: 'long/conformance-local',
  },
  simulated: {
    infrastructure: 'providers/simulated/conformance',
    swarm: 'providers/simulated/conformance',
    records: 'providers/simulated/conformance',
  },
};

const rows = Object.entries(PASSED_IN).flatMap(([kind, suites]) =>
  Object.entries(suites).flatMap(([suite, file]) => (file === null ? [] : { kind, suite, file })),
);

it.each(rows)('$kind runs the conformance suite for its $suite port: $file', ({ suite, file }) => {
  const text = readFileSync(new URL(`../${file}.test.ts`, import.meta.url), 'utf8');
  expect(text).toContain(`${suite}Conformance(`);
});
