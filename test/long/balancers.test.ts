import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import type { BackendServer } from '../../src/local-aws/services/elb/balancer-config.ts';
import { openBalancers } from '../../src/local-aws/services/elb/balancers.ts';
import type { JsonMap } from '../../src/local-aws/template/json.ts';
import { expectedValues, type StackResource } from '../../src/local-aws/template/stack.ts';
import { sha256 } from '../../src/model/hash.ts';
import { createHostEngine } from '../../src/providers/local/host.ts';
import { buildOnce } from '../support/engine/build-once.ts';
import { type RealEngine, startEngine } from '../support/engine/real-engine.ts';

const context = { stack: 'shop', stackId: 'arn:shop', region: 'eu-west-1', account: '123456789012' };
const PORT = 18_280;

describe('a load balancer on a real engine', () => {
  let engine: RealEngine;
  beforeAll(async () => {
    const images = await buildOnce('instance-image');
    engine = await startEngine('elb', []);
    await engine.docker('import', join(images, 'engine.tar'), 'instance:engine');
    // As skep makes them: only there can containers choose their addresses.
    await engine.docker('network', 'create', '--subnet', '10.91.0.0/24', 'vpc-1');
  });
  afterAll(() => engine?.down());

  /** A web server that says its name. */
  async function serve(name: string): Promise<BackendServer> {
    const script = `mkdir /www; echo ${name} | tee /www/green.html >/www/index.html; exec python3 -m http.server -d /www 8080`;
    await engine.docker('run', '-d', '--name', name, '--network', 'vpc-1', 'instance:engine', 'sh', '-c', script);
    const format = '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}';
    const address = await engine.docker('inspect', '-f', format, name);
    return { id: name, address };
  }

  it('is reachable from the host and from its VPC, and tracks the instances of groups', async () => {
    const subnet = { ...bare('EC2::Subnet', { VpcId: 'vpc-1' }) };
    const balancer = bare('ElasticLoadBalancing::LoadBalancer', {
      Subnets: [subnet.returnValues.ref],
      Listeners: [{ LoadBalancerPort: String(PORT), InstancePort: '8080', Protocol: 'HTTP' }],
    });
    // Somebody else has the port that people would try first.
    const other = createServer().listen(PORT, '127.0.0.1');
    await once(other, 'listening');
    const host = createHostEngine(engine.dockerHost, systemClock);
    let members = [await serve('one'), await serve('two')];
    const balancers = openBalancers({
      ...{ engine: host, clock: systemClock, image: async () => 'instance:engine', owners: () => [context] },
      contextOf: () => ({ resources: [subnet, balancer], membersOf: () => members }),
    });
    const handler = balancers.handlers[balancer.type];
    const { signal } = new AbortController();
    const made = await handler?.create(balancer, signal, context);
    if (!made?.ok) throw new Error(made?.problem);
    expect(made.value.remark).toBe(`port ${PORT} is 127.0.0.1:${PORT + 8_000} on this machine`);
    const ask = (at: string) =>
      fetch(`http://${at}/`, { signal: AbortSignal.timeout(5_000) }).then(
        (response) => response.text(),
        () => '',
      );
    const heard = async (): Promise<string> => {
      const all = [];
      for (let i = 0; i < 4; i++) all.push((await ask(`127.0.0.1:${PORT + 8_000}`)).trim());
      return all.sort().join();
    };
    await expect.poll(heard).toBe('one,one,two,two');
    const inside = String(made.value.attributes?.DNSName);
    expect(await engine.docker('exec', 'one', 'curl', '-fsS', `http://${inside}:${PORT}/`)).toMatch(/^(one|two)$/);
    members = [await serve('three')];
    await expect.poll(heard).toBe('three,three,three,three');
    members = [];
    await balancers.close();
    await expect.poll(heard).toBe(',,,');
    expect(await handler?.delete(balancer, signal, context)).toMatchObject({ ok: true });
    expect((await engine.docker('ps', '-a', '--format', '{{.Names}}')).split('\n').sort()).toEqual([
      'one',
      'three',
      'two',
    ]);
    host.close();
    other.close();
  });

  it('routes each request to the target group that its listener rules select', async () => {
    const target = async (name: string) => {
      const { address } = await serve(name);
      const properties = { Port: '8080', Protocol: 'HTTP', Targets: [{ Id: address }] };
      return bare('ElasticLoadBalancingV2::TargetGroup', properties, name);
    };
    const [blue, green] = [await target('blue'), await target('green')];
    const to = (group: StackResource) => [{ Type: 'forward', TargetGroupArn: group.returnValues.ref }];
    const subnet = bare('EC2::Subnet', { VpcId: 'vpc-1' });
    const balancer = bare('ElasticLoadBalancingV2::LoadBalancer', { Subnets: [subnet.returnValues.ref] });
    const listener = bare('ElasticLoadBalancingV2::Listener', {
      ...{ LoadBalancerArn: balancer.returnValues.ref, Port: '80', Protocol: 'HTTP', DefaultActions: to(blue) },
    });
    const rule = bare('ElasticLoadBalancingV2::ListenerRule', {
      ...{ ListenerArn: listener.returnValues.ref, Priority: '1', Actions: to(green) },
      Conditions: [{ Field: 'path-pattern', Values: ['/green*'] }],
    });
    const host = createHostEngine(engine.dockerHost, systemClock);
    const balancers = openBalancers({
      ...{ engine: host, clock: systemClock, image: async () => 'instance:engine', owners: () => [context] },
      contextOf: () => ({ resources: [subnet, blue, green, balancer, listener, rule], membersOf: () => [] }),
    });
    const { signal } = new AbortController();
    const made = await balancers.handlers[balancer.type]?.create(balancer, signal, context);
    if (!made?.ok) throw new Error(made?.problem);
    const get = (path: string) =>
      engine.docker('exec', 'blue', 'curl', '-sS', `http://${made.value.attributes?.DNSName}${path}`).catch(() => '');
    await expect.poll(() => get('/')).toBe('blue');
    await expect.poll(() => get('/green.html')).toBe('green');
    await balancers.close();
    host.close();
  });
});

function bare(type: string, properties: JsonMap, name = type): StackResource {
  const resource = {
    ...{ type: `AWS::${type}`, name, key: sha256(name), version: 1 },
    definition: { properties, metadata: {} },
  };
  return {
    ...resource,
    stage: 'ready',
    returnValues: expectedValues(resource as unknown as StackResource, context),
  } as unknown as StackResource;
}
