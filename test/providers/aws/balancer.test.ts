import { describe, expect, it } from 'vitest';
import { sha256 } from '../../../src/model/hash.ts';
import { aBalancer } from '../../support/aws/a-balancer.ts';

const ARN = 'arn:aws:acm:eu-west-3:123456789012:certificate/0a1b';
interface Template {
  readonly Resources: Readonly<
    Record<string, { readonly Type: string; readonly Properties: Readonly<Record<string, unknown>> }>
  >;
  readonly Outputs: Readonly<Record<string, unknown>>;
}
const made = (ports: readonly string[], more: object = {}) => JSON.parse(aBalancer(ports, more)) as Template;
/** `port protocol → target group`, in order. */
const listeners = ({ Resources }: Template) =>
  Object.values(Resources)
    .filter(({ Type }) => Type.endsWith('::Listener'))
    .map(({ Properties: { Port, Protocol, DefaultActions } }) => {
      const [{ TargetGroupArn }] = DefaultActions as [{ TargetGroupArn: { Ref: string } }];
      return `${Port} ${Protocol} → ${TargetGroupArn.Ref}`;
    });

describe('the load balancer template', () => {
  it('is stable, so that upgrading skep changes no existing load balancer', () => {
    const hashes = [aBalancer(['80/tcp', '53/udp'], {}, false), aBalancer(['80/tcp'], { dns: null }, false)].map(
      (text) => sha256(text),
    );
    expect(hashes.map((hash) => hash.slice(0, 16))).toEqual(['89ed5da45533cf45', '3beb52232b7f1da3']);
  });

  it('has one listener per port, shared by TCP and UDP, with TLS if a service specifies a certificate', () => {
    expect(listeners(made(['80/tcp', '53/tcp', '53/udp', '123/udp', `443/tcp@${ARN}`]))).toEqual([
      '53 TCP_UDP → Targets53TCPUDP',
      '80 TCP → Targets80TCP',
      '123 UDP → Targets123UDP',
      '443 TLS → Targets443TCP',
    ]);
  });

  it("admits only its listeners' ports, unless that takes more rules than a security group may have", () => {
    const rules = (ports: readonly string[], from: readonly string[]) =>
      made(ports, { from }).Resources.Outside?.Properties.SecurityGroupIngress;
    expect(rules(['53/tcp', '53/udp', `443/tcp@${ARN}`], ['0.0.0.0/0'])).toMatchObject([
      { IpProtocol: 'tcp', FromPort: 53, ToPort: 53 },
      { IpProtocol: 'udp', FromPort: 53, ToPort: 53 },
      { IpProtocol: 'tcp', FromPort: 443, ToPort: 443 },
    ]);
    const ports = Array.from({ length: 31 }, (_, i) => `${8_000 + i}/tcp`);
    const from = ['192.0.2.0/24', '198.51.100.0/24'];
    expect(rules(ports.slice(1), from)).toHaveLength(60);
    expect(rules(ports, from)).toMatchObject(Array(4).fill({ FromPort: 0, ToPort: 65_535 }));
  });

  it('gives precedence to the ports in the spec', () => {
    const own = [{ port: 443, to: 8443, certificate: ARN, proxyProtocol: true }];
    const template = made(['443/tcp', '80/tcp'], { listeners: own });
    expect(listeners(template)).toEqual(['80 TCP → Targets80TCP', '443 TLS → Targets443TCPTo8443']);
    expect(Object.keys(template.Outputs)).toEqual([
      'Address',
      'ListenerRules',
      'Targets80TCP',
      'Follows80',
      'Targets443TCPTo8443',
    ]);
    expect(JSON.stringify(template.Resources.Targets443TCPTo8443)).toContain(
      '"proxy_protocol_v2.enabled","Value":"true"',
    );
  });

  it('never reuses the name of a target group that must be replaced, so that groups are detached from the old one first', () => {
    const names = (ports: readonly string[], listener?: object) =>
      Object.keys(made(ports, listener ? { listeners: [listener] } : {}).Resources).filter((name) =>
        /^Targets/.test(name),
      );
    const all = [
      names(['80/tcp']),
      names(['80/udp']),
      names(['80/tcp', '80/udp']),
      names([], { port: 80, to: 8080 }),
    ].flat();
    expect(new Set(all).size).toBe(4);
  });

  it('names target groups within the 32 characters that AWS allows', () => {
    const template = made(['65534/tcp', '65534/udp'], { listeners: [{ port: 65_535, to: 65_533 }] });
    const names = Object.values(template.Resources).flatMap(({ Type, Properties }) =>
      Type.endsWith('::TargetGroup') ? [`${Properties.Name}`] : [],
    );
    expect(names).toEqual([
      expect.stringMatching(/^skep-[0-9a-f]{10}-65534TCPUDP$/),
      expect.stringMatching(/^skep-[0-9a-f]{10}-65535TCPTo65533$/),
    ]);
    expect(Math.max(...names.map(({ length }) => length))).toBeLessThanOrEqual(32);
  });

  it.each([40, 50])('fits into one request with %i ports that each have a certificate', (length) => {
    const ports = Array.from({ length }, (_, i) => `${20_000 + i}/tcp@${ARN}${'0'.repeat(32)}`);
    // CloudFormation's quota for a template that is sent.
    expect(Buffer.byteLength(aBalancer(ports))).toBeLessThan(51_200);
  });
});
