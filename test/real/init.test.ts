import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { ON_SERVER, SKEP } from '../../src/model/commands.ts';
import { readDocker29Remedies } from '../support/docs/docker-29-remedies.ts';
import { leaderAmong } from '../support/hosts/installed.ts';
import { MANAGERS_SERVICE_IMAGE } from '../support/hosts/managers.ts';
import { type NewcomerSite, startNewcomerSite } from '../support/hosts/newcomer.ts';
import { runAdvice } from '../support/run-advice.ts';

describe('skep init on a server without Docker, whose apt offers only Docker 29', () => {
  let site: NewcomerSite;
  let address = '';
  let summary = '';
  const { ulimits, closeIpv6Port } = readDocker29Remedies();
  const onServer = (script: string) => site.hosts.on('s1', 'sh', '-c', script);
  const connectOverIpv6 = (port = 2377) =>
    onServer(`python3 -c "import socket; socket.create_connection(('::1', ${port}), 2)" 2>&1 | tail -n 1`);

  beforeAll(async () => {
    site = await startNewcomerSite('init', ['s1'], ['s1']);
    address = site.hosts.addressOf('s1');
    await onServer('ip link set eth0 mtu 1450');
    await onServer('echo 0 >/proc/sys/net/ipv6/conf/lo/disable_ipv6');
    const web = {
      image: MANAGERS_SERVICE_IMAGE,
      command: ['serve', '8080', 'hello'],
      ulimits,
      // The kernel of the tests has no IPVS.
      ports: [{ target: 8080, published: 8080, mode: 'host' }],
      deploy: { endpoint_mode: 'dnsrr', update_config: { monitor: '1s' } },
    };
    site.write('compose.yaml', stringify({ name: 'shop', services: { web } }));
  });
  afterAll(() => site?.down());

  async function countLogins(): Promise<number> {
    const laptop = address.replace(/\d+$/, '1');
    return Number(await onServer(`journalctl -u ssh | grep -c 'Accepted publickey for root from ${laptop} '`));
  }

  it('is what a command without a spec suggests, and installs Docker, a swarm and the controller', async () => {
    const { text } = await site.attempt('skep deploy');
    const type = (line: string) => site.type(line.replace('SERVER', address));
    summary = await runAdvice(text, SKEP.init('root@SERVER'), type);
    expect(await leaderAmong(site, ['s1'])).toBe('s1');
    expect(await onServer("docker node ls --format '{{.Availability}} {{.EngineVersion}}'")).toMatch(
      /^Active 29\.8\.1/,
    );
    expect(parse(site.read('clusters/prod.yaml')).spec).toMatchObject({
      engine: { version: '29.8.1' },
      hosts: { machines: [{ name: 's1', address, hostKey: expect.stringMatching(/^ssh-ed25519 /) }] },
    });
    expect(site.read('.dockerignore')).toBe('/clusters\n/status\n/.skep\n');
  });

  it('has logged in once, and left a Docker that is held and stores images in containerd', async () => {
    expect(await countLogins()).toBe(1);
    expect(await onServer('apt-mark showhold')).toContain('docker-ce');
    expect(await onServer("docker info --format '{{.DriverStatus}}'")).toContain('io.containerd.snapshotter');
  });

  it('ends with the command that runs the project', async () => {
    await site.loadImage('s1');
    await runAdvice(summary, SKEP.deploy(), site.type);
    expect(await (await fetch(`http://${address}:8080/`)).text()).toBe('hello\n');
    // The MTU of the server's network, less the VXLAN overhead.
    expect(await onServer('docker exec $(docker ps -qf name=shop) cat /sys/class/net/eth0/mtu')).toBe('1400');
    const logOptions = await onServer(
      "docker inspect -f '{{json .HostConfig.LogConfig.Config}}' $(docker ps -qf name=shop)",
    );
    expect(JSON.parse(logOptions)).toEqual({ 'max-size': '20m', 'max-file': '5' });
  });

  it('is followed by commands that each log in once', async () => {
    expect(await countLogins()).toBe(2);
    for (const line of ['skep logs prod shop_web', 'skep exec prod shop_web -- true']) await site.type(line);
    expect(await countLogins()).toBe(4);
  });

  it("leaves a server on which the manual's remedies for Docker 29 work", async () => {
    expect(await onServer("docker exec $(docker ps -qf name=shop) sh -c 'ulimit -n'")).toBe(`${ulimits.nofile.soft}`);
    expect(await connectOverIpv6(8080)).toBe('');
    await onServer(closeIpv6Port);
    expect(await connectOverIpv6(8080)).toContain('timed out');
  });

  it('asks nothing and changes nothing when it runs again', async () => {
    const snapshot = async () => [
      site.read('clusters/prod.yaml'),
      await onServer('docker ps -q; systemctl show -p MainPID docker skep-controller'),
    ];
    const before = await snapshot();
    expect(await site.type(`skep init root@${address}`)).not.toContain('Type yes');
    expect(await snapshot()).toEqual(before);
  });

  it("suggests a firewall that admits only the given servers to the swarm's ports", async () => {
    // skep does not print this command for a single server on a private network.
    const limitTo = (...from: string[]) =>
      runAdvice(ON_SERVER.limitSwarmPorts(from, 4789), ON_SERVER.limitSwarmPorts(from, 4789), onServer);
    const responds = (port: number) =>
      fetch(`http://${address}:${port}/`, { signal: AbortSignal.timeout(2_000) }).then(
        () => true,
        (error: Error) => error.name !== 'TimeoutError',
      );
    expect(await connectOverIpv6()).toBe('');
    await limitTo(address, address.replace(/\d+$/, '1'));
    expect(await responds(2377)).toBe(true);
    await limitTo(address);
    expect([await responds(2377), await responds(8080)]).toEqual([false, true]);
    expect(await connectOverIpv6()).toContain('timed out');
    const countJumps = () => onServer("{ iptables -S INPUT; ip6tables -S INPUT; } | grep -c ' -j SWARM$'");
    expect(await countJumps()).toBe('8');
    // A reboot loses the rules.
    await onServer('iptables -F INPUT && ip6tables -F INPUT && systemctl restart docker');
    expect([await responds(2377), await connectOverIpv6()]).toEqual([false, expect.stringContaining('timed out')]);
  });
});
