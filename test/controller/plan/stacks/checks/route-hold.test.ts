import { describe, expect, it } from 'vitest';
import { ok } from '../../../../../src/base/result.ts';
import { routeHold } from '../../../../../src/controller/plan/stacks/checks/route-hold.ts';
import type { StackSituation } from '../../../../../src/controller/plan/stacks/stack-plan.ts';
import { aService } from '../../../../support/planner/builders.ts';

const serviceOf = (stack: string, port: string) =>
  aService(`${stack}_web`, { labels: { 'com.docker.stack.namespace': stack }, ports: [port] });

/** Plans a deployment of `shop`, which has a route, and whose running service publishes port 8080. */
function plan(others: readonly object[], { ports = [] as string[], observed = {}, stacks = [] as object[] } = {}) {
  const web = serviceOf('shop', '8080/tcp');
  return routeHold({
    observed: { name: 'shop', ...observed },
    declared: { routes: [{ host: 'shop.test' }] },
    desired: { services: [{ name: 'shop_web', ports }] },
    liveServices: [web],
    situation: { swarm: { services: [web, ...others] }, stacks, record: { cluster: 'demo' } },
  } as unknown as StackSituation);
}

describe('a stack with a route', () => {
  const blog = serviceOf('blog', '80/tcp');

  it('keeps its port while another service prevents the proxy from starting', () => {
    expect(plan([blog])).toMatchObject({
      state: 'Held',
      cause: 'service blog_web publishes port 80/tcp, which routes need',
      nextSteps: [{ text: 'change it, or remove the routes' }],
    });
    expect(plan([])).toBeNull();
  });

  it('is deployed if it closes no port, or the other stack is about to give up its own', () => {
    expect(plan([blog], { ports: ['8080/tcp'] })).toBeNull();
    expect(plan([blog], { stacks: [{ name: 'blog', desired: ok({}) }] })).toBeNull();
  });

  it('is not rolled back to a release that publishes a port of the running proxy', () => {
    const rollback = { ports: ['80/tcp'], observed: { rollback: {} } };
    expect(plan([aService('skep-edge')], rollback)?.nextSteps?.[0]?.text).toContain('--cancel');
    expect(plan([], rollback)).toBeNull();
  });
});
