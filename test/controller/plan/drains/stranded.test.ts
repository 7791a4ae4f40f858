import { expect, it } from 'vitest';
import { findStrandingSteps } from '../../../../src/controller/plan/drains/stranded.ts';
import type { Step } from '../../../../src/model/step.ts';
import type { ServiceView, SwarmView } from '../../../../src/model/swarm/swarm-view.ts';
import { aMember, aService, aSwarm, aTask } from '../../../support/planner/builders.ts';

const WEB = { tier: 'web' };

/** Two nodes with tier=web, and a service with a task on the first that asks for it. */
function labelled(tiers: readonly string[], service: Partial<ServiceView> = {}, swarm: Partial<SwarmView> = {}) {
  const members = ['w1', 'w2'].map((name) => aMember(name, { labels: WEB }));
  const api = aService('api', { constraints: ['node.labels.tier==web'], ...service });
  const steps = tiers.map((tier, i): Step => {
    const { id: node, version, hostname, availability } = members[i] as (typeof members)[number];
    return { kind: 'set-node', node, version, hostname, availability, labels: { tier }, why: 'test' };
  });
  const view = aSwarm({ members, services: [api], tasks: [aTask('api', `${members[0]?.id}`)], ...swarm });
  const { held, holds } = findStrandingSteps('demo', steps, view);
  const [hold] = holds;
  return { held: steps.map((step) => held.has(step)), why: hold?.why ?? null, what: hold?.what ?? null };
}
const NOTHING = { why: null, what: null };

it('a label change that leaves a running service without an eligible node is held, and the hold names the service', () => {
  expect(labelled(['front', 'front'])).toEqual({
    held: [true, true],
    what: 'change the labels of w1, w2',
    why: 'service api would stop: no node would satisfy node.labels.tier==web',
  });
});

it.each([
  ['another node keeps the label', ['front'], {}, {}],
  ['the service has no running tasks', ['front', 'front'], {}, { tasks: [] }],
  ['the service is labeled as safe to stop', ['front', 'front'], { labels: { 'skep.drain': 'force' } }, {}],
  ['the service does not depend on the changed labels', ['front', 'front'], { constraints: ['node.role==worker'] }, {}],
] as const)('a label change is not held when %s', (_, tiers, service, swarm) => {
  expect(labelled(tiers, service, swarm)).toEqual({ held: tiers.map(() => false), ...NOTHING });
});
