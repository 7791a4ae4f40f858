import { describe, expect, it } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import { describePortConflict, withoutSharedPorts } from '../../../src/controller/stacks/shared-ports.ts';

const look = (name: string, ...ports: string[]) => {
  const services = [{ name: `${name}_web`, hash: '1', ports, isLive: false }];
  return { name, desired: ok({ hash: '1', services }), inProgress: null, last: null };
};

describe('a routing mesh port', () => {
  it('belongs to the first stack that publishes it, and makes the next stack invalid', () => {
    const [shop, blog, wiki] = withoutSharedPorts([
      look('shop', '53/udp'),
      look('blog', '53/tcp'),
      look('wiki', '53/tcp'),
    ]);
    expect([shop?.desired?.ok, blog?.desired?.ok]).toEqual([true, true]);
    expect(wiki?.desired).toMatchObject({
      problem: 'wiki_web publishes port 53/tcp, which blog_web in stack blog also publishes',
    });
  });

  it('is in use when a service outside the stack publishes it', () => {
    const EndpointSpec = { Ports: [{ PublishedPort: 80 }] };
    const byHand = { Spec: { Name: 'proxy', TaskTemplate: {}, EndpointSpec } };
    const own = { Spec: { ...byHand.Spec, Labels: { 'com.docker.stack.namespace': 'shop' } } };
    expect(describePortConflict('shop', ['80/tcp'], [own, byHand])).toContain('port 80/tcp is in use by service proxy');
    expect(describePortConflict('shop', ['80/tcp'], [own])).toBeNull();
    expect(describePortConflict('shop', ['80/udp'], [byHand])).toBeNull();
  });
});
