import { expect, it, onTestFinished } from 'vitest';
import { LOG_LIMIT } from '../../src/model/swarm/log-rotation.ts';
import { MANAGERS_SERVICE_IMAGE } from '../support/hosts/managers.ts';
import { startNewcomerSite } from '../support/hosts/newcomer.ts';

it("skep init sets the MTU on a server whose systemd drop-in already configures Docker's logs", async () => {
  const site = await startNewcomerSite('init-flags', ['s1'], ['s1']);
  onTestFinished(() => site.down());
  const onServer = (script: string) => site.hosts.on('s1', 'sh', '-ec', script);
  await onServer(`ip link set eth0 mtu 1450
    mkdir -p /etc/systemd/system/docker.service.d
    printf '[Service]\\nEnvironment="DOCKER_OPTS=--log-opt max-size=7m"\\n' >/etc/systemd/system/docker.service.d/logs.conf`);

  const output = await site.type(`skep init root@${site.hosts.addressOf('s1')}`);
  expect(output.replace(/\s+/g, ' ')).not.toContain(LOG_LIMIT);

  await site.loadImage('s1');
  await onServer('docker network create --driver overlay --attachable back');
  const readMtu = `docker run --name probe --network back ${MANAGERS_SERVICE_IMAGE} cat /sys/class/net/eth0/mtu`;
  expect(await onServer(readMtu)).toBe('1400');
  expect(await onServer("docker inspect -f '{{json .HostConfig.LogConfig.Config}}' probe")).toBe('{"max-size":"7m"}');
});
