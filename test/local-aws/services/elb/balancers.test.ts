import { describe, expect, it } from 'vitest';
import { ok } from '../../../../src/base/result.ts';
import type { Engine, EngineCall } from '../../../../src/docker/engine.ts';
import { EngineError } from '../../../../src/docker/engine-error.ts';
import { type BalancerContext, configOf } from '../../../../src/local-aws/services/elb/balancer-config.ts';
import {
  candidateHostPorts,
  createForwarders,
  type Forwarders,
} from '../../../../src/local-aws/services/elb/forwarders.ts';
import { balancerHandlers } from '../../../../src/local-aws/services/elb/handlers.ts';
import { loadBalancing } from '../../../../src/local-aws/services/elb/service.ts';
import type { JsonMap } from '../../../../src/local-aws/template/json.ts';
import { expectedValues, type StackResource } from '../../../../src/local-aws/template/stack.ts';
import { sha256 } from '../../../../src/model/hash.ts';

const context = { stack: 'shop', stackId: 'arn:shop', region: 'eu-west-3', account: '123456789012' };
const { signal } = new AbortController();

function resource(type: string, name: string, properties: JsonMap, attributes: JsonMap = {}): StackResource {
  const bare = {
    ...{ type: `AWS::${type}`, name, key: sha256(name), version: 1 },
    definition: { properties, metadata: {} },
  };
  const { ref, attributes: own } = expectedValues(bare as unknown as StackResource, context);
  return {
    ...bare,
    stage: 'ready',
    returnValues: { ref, attributes: { ...own, ...attributes } },
  } as unknown as StackResource;
}

const subnet = resource('EC2::Subnet', 'Subnet', { VpcId: 'vpc-1' });
const instance = resource('EC2::Instance', 'Registry', {}, { PrivateIp: '10.0.0.9' });
const classic = (more: JsonMap = {}): StackResource =>
  resource('ElasticLoadBalancing::LoadBalancer', 'Old', {
    Subnets: [subnet.returnValues.ref],
    Instances: [instance.returnValues.ref],
    Listeners: [
      { LoadBalancerPort: '80', InstancePort: '8080', Protocol: 'http' },
      { LoadBalancerPort: '443', InstancePort: '8443', Protocol: 'HTTPS', InstanceProtocol: 'HTTPS' },
    ],
    ...more,
  });
const group = resource('ElasticLoadBalancingV2::TargetGroup', 'Web', {
  Port: '5000',
  Protocol: 'HTTP',
  Matcher: { HttpCode: '200-299,404' },
});
const balancer = resource('ElasticLoadBalancingV2::LoadBalancer', 'New', { Subnets: [subnet.returnValues.ref] });
const listener = resource('ElasticLoadBalancingV2::Listener', 'Front', {
  ...{ LoadBalancerArn: balancer.returnValues.ref, Port: '80', Protocol: 'HTTP' },
  DefaultActions: [{ Type: 'forward', TargetGroupArn: group.returnValues.ref }],
});
const known = (resources: readonly StackResource[]): BalancerContext => ({
  resources: [subnet, instance, group, ...resources],
  membersOf: (ref) =>
    ref === group.returnValues.ref || ref.startsWith('shop-Old') ? [{ id: 'i-1', address: '10.0.0.3' }] : [],
});

describe('load balancers', () => {
  it('forward to group instances and to registered targets, each on the port of its target group', () => {
    const one = classic({ HealthCheck: { Target: 'HTTP:44554/', Timeout: '8' } });
    const check = { port: 44554, isTls: false, path: '/', codes: [[200, 200]], seconds: 8 };
    expect(configOf(one, known([one]))).toEqual({
      listeners: {
        80: { isTls: false, asksAll: false, targets: ['10.0.0.3:8080', '10.0.0.9:8080'] },
        443: { isTls: true, asksAll: false, targets: ['10.0.0.3:8443', '10.0.0.9:8443'] },
      },
      targets: {
        '10.0.0.3:8080': { isTls: false, check },
        '10.0.0.9:8080': { isTls: false, check },
        '10.0.0.3:8443': { isTls: true, check },
        '10.0.0.9:8443': { isTls: true, check },
      },
    });
  });

  it('support listeners as separate resources, with target groups', () => {
    const check = {
      port: null,
      isTls: false,
      path: '/',
      codes: [
        [200, 299],
        [404, 404],
      ],
      seconds: 5,
    };
    expect(configOf(balancer, known([balancer, listener]))).toEqual({
      listeners: { 80: { isTls: false, asksAll: true, targets: ['10.0.0.3:5000'] } },
      targets: { '10.0.0.3:5000': { isTls: false, check } },
    });
  });

  const rule = (name: string, Priority: string, Conditions: readonly JsonMap[], Actions: readonly JsonMap[]) =>
    resource('ElasticLoadBalancingV2::ListenerRule', name, {
      ...{ ListenerArn: listener.returnValues.ref, Priority, Conditions, Actions },
    });

  it('evaluate rules in priority order, and never match a rule with an unsupported condition', () => {
    const green = resource('ElasticLoadBalancingV2::TargetGroup', 'Green', {
      ...{ Port: '80', Protocol: 'HTTP', Targets: [{ Id: '10.0.0.7' }] },
    });
    const toGreen = { Type: 'forward', TargetGroupArn: green.returnValues.ref };
    const FixedResponseConfig = { StatusCode: '404', ContentType: 'text/html', MessageBody: 'none' };
    const all = [
      rule(
        'Late',
        '20',
        [{ Field: 'host-header', HostHeaderConfig: { Values: ['*.old.example'] } }],
        [{ Type: 'fixed-response', FixedResponseConfig }],
      ),
      rule('Early', '3', [{ Field: 'path-pattern', Values: ['/green', '/green/*'] }], [toGreen]),
      rule('Never', '1', [{ Field: 'source-ip', SourceIpConfig: { Values: ['10.0.0.0/8'] } }], [toGreen]),
    ];
    const { listeners, targets } = configOf(balancer, known([balancer, listener, green, ...all]));
    expect(listeners[80]).toEqual({
      ...{ isTls: false, asksAll: true, targets: ['10.0.0.3:5000'] },
      rules: [
        { hosts: [], paths: ['/green', '/green/*'], targets: ['10.0.0.7:80'] },
        { hosts: ['*.old.example'], paths: [], targets: [], reply: { status: 404, type: 'text/html', body: 'none' } },
      ],
    });
    expect(Object.keys(targets)).toEqual(['10.0.0.3:5000', '10.0.0.7:80']);
  });

  /** Docker in memory: what runs, and which port each publisher has. */
  function forwarding(healthy: readonly string[] = []) {
    const running = new Map<string, string>();
    const forwarders: Forwarders = {
      async run({ name, network }) {
        running.set(name, network);
        return '10.0.0.2';
      },
      configure: async () => {},
      healthy: async () => healthy,
      async publish(publisher, port, { name }) {
        running.set(publisher, name);
        return port === 80 ? 8080 : port;
      },
      publishersOf: async (name) => [...running].flatMap(([publisher, to]) => (to === name ? [publisher] : [])),
      remove: async (name) => void running.delete(name),
    };
    return { running, forwarders };
  }

  it('run as containers in their VPC with a host port per listener, and follow listener updates and removals', async () => {
    const { running, forwarders } = forwarding();
    const begun: string[] = [];
    const makers = balancerHandlers(
      forwarders,
      () => known([]),
      (name) => void begun.push(name),
    );
    const handler = makers['AWS::ElasticLoadBalancing::LoadBalancer'];
    const made = await handler?.create(classic(), signal, context);
    expect(made).toEqual(
      ok({
        attributes: { DNSName: '10.0.0.2', CanonicalHostedZoneName: '10.0.0.2' },
        remark: 'port 80 is 127.0.0.1:8080 on this machine; port 443 is 127.0.0.1:443 on this machine',
      }),
    );
    const [name = ''] = begun;
    expect(running).toEqual(
      new Map([
        [name, 'vpc-1'],
        [`${name}-80`, name],
        [`${name}-443`, name],
      ]),
    );
    const fewer = classic({ Listeners: [{ LoadBalancerPort: '443', InstancePort: '1', Protocol: 'TCP' }] });
    await handler?.update(fewer, signal, context);
    expect([...running.keys()]).toEqual([name, `${name}-443`]);
    await handler?.delete(fewer, signal, context);
    expect([...running.keys()]).toEqual([]);
  });

  it('have no host port if they are internal', async () => {
    const { running, forwarders } = forwarding();
    const inner = { ...balancer, definition: { ...balancer.definition, properties: { Scheme: 'internal' } } };
    const makers = balancerHandlers(
      forwarders,
      () => known([inner]),
      () => {},
    );
    expect(await makers['AWS::ElasticLoadBalancingV2::Listener']?.create(listener, signal, context)).toEqual(
      ok({ remark: '' }),
    );
    expect(running.size).toBe(0);
  });

  it('report unsupported features', async () => {
    const makers = balancerHandlers(
      forwarding().forwarders,
      () => known([balancer]),
      () => {},
    );
    const other = { ...listener.definition.properties, Protocol: 'TCP_UDP', DefaultActions: [{ Type: 'redirect' }] };
    const changed = { ...listener, definition: { ...listener.definition, properties: other } };
    expect(await makers['AWS::ElasticLoadBalancingV2::Listener']?.create(changed, signal, context)).toEqual(
      ok({
        remark:
          'port 80 is 127.0.0.1:8080 on this machine; UDP is not forwarded locally (port 80); redirect is not emulated',
      }),
    );
    const mobile = rule(
      'Mobile',
      '1',
      [{ Field: 'http-header' }, { Field: 'path-pattern', Values: ['/'] }],
      [{ Type: 'redirect' }],
    );
    expect(await makers[mobile.type]?.create(mobile, signal, context)).toEqual(
      ok({
        remark: 'it matches no request, because http-header is not evaluated locally; redirect is not emulated',
      }),
    );
  });

  it('fall back to a predictable port if theirs is in use, and keep their address', async () => {
    const starts: string[] = [];
    const Containers: Record<string, object> = { one: { IPv4Address: '10.0.0.254/24' } };
    let made = '';
    const engine = {
      async call({ method, path, body }: EngineCall) {
        if (path === '/networks/vpc-1') return { IPAM: { Config: [{ Subnet: '10.0.0.0/24' }] }, Containers };
        if (method === 'GET') throw new EngineError(404, 'no such container');
        if (path === '/containers/create') made = JSON.stringify(body);
        if (!path.endsWith('/start')) return;
        const [, port = ''] = /"127.0.0.1","HostPort":"(\d+)"/.exec(made) ?? [];
        const [, address = ''] = /"IPv4Address":"([\d.]+)"/.exec(made) ?? [];
        starts.push(`${port} ${address}`);
        if (port === '80') throw new EngineError(500, 'cannot expose privileged port 80');
        if (port === '8080') throw new EngineError(500, 'Bind for 127.0.0.1:8080 failed: port is already allocated');
        if (address !== '10.0.0.253') return;
        Containers.two = { IPv4Address: '10.0.0.253/24' };
        throw new EngineError(403, 'Address already in use');
      },
    } as unknown as Engine;
    const container = { name: 'balancer-1', network: 'vpc-1' };
    expect(await createForwarders(engine, async () => 'image').publish('publisher', 80, container, signal)).toBe(
      18_080,
    );
    expect(starts).toEqual(['80 10.0.0.253', '8080 10.0.0.253', '18080 10.0.0.253', '18080 10.0.0.252']);
    // Other stacks may have these. Then each listener tries ports of its own.
    const [own, others] = ['a', 'b'].map((publisher) => candidateHostPorts(80, publisher).slice(5));
    expect(own?.every((port) => port >= 49_152 && port < 65_536)).toBe(true);
    expect(own).not.toEqual(others);
  });

  it('are described with the health of their targets', async () => {
    const one = classic();
    const all = known([one, balancer, listener]);
    const service = loadBalancing(forwarding(['10.0.0.3:5000']).forwarders, () => all);
    const told = async (action: string, input: JsonMap = {}) => service[action]?.(input, context, signal);
    expect(await told('DescribeLoadBalancers')).toMatchObject({
      LoadBalancers: [{ LoadBalancerArn: balancer.returnValues.ref, VpcId: 'vpc-1', State: { Code: 'active' } }],
      LoadBalancerDescriptions: [
        {
          LoadBalancerName: one.returnValues.ref,
          Instances: [{ InstanceId: 'i-1' }, { InstanceId: instance.returnValues.ref }],
        },
      ],
    });
    expect(await told('DescribeListeners', { LoadBalancerArn: balancer.returnValues.ref })).toMatchObject({
      Listeners: [{ ListenerArn: listener.returnValues.ref, Port: '80' }],
    });
    expect(await told('DescribeTargetHealth', { TargetGroupArn: group.returnValues.ref })).toEqual({
      TargetHealthDescriptions: [{ Target: { Id: 'i-1', Port: 5000 }, TargetHealth: { State: 'healthy' } }],
    });
    expect(await told('DescribeInstanceHealth', { LoadBalancerName: one.returnValues.ref })).toMatchObject({
      InstanceStates: [{ State: 'OutOfService' }, { State: 'OutOfService' }],
    });
    await expect(told('DescribeTargetGroups', { Names: ['none'] })).rejects.toThrow('none does not exist.');
  });
});
