import { expect, it } from 'vitest';
import { LOG_ROTATION } from '../../../src/model/swarm/log-rotation.ts';
import { LOG_LIMIT_SCRIPT } from '../../../src/providers/hosts/log-limit-script.ts';
import { shellHost } from '../../support/hosts/shell-host.ts';

it.each([
  ['dockerd', null, 'unlimited'],
  ['dockerd', { 'log-driver': 'json-file' }, 'unlimited'],
  ['dockerd', { 'log-opts': LOG_ROTATION }, 'limited'],
  ['dockerd', { 'log-driver': 'journald' }, 'limited'],
  ['dockerd --log-opt max-size=1g', null, 'limited'],
  ['dockerd --config-file /etc/other.json', { 'log-opts': LOG_ROTATION }, 'unlimited'],
  ['', null, 'unknown'],
])('the logs of "%s" with the daemon.json %j are %s', (command, config, expected) => {
  const host = shellHost({});
  host.write('var/run/docker.pid', '7');
  if (command) host.write('proc/7/cmdline', command.replaceAll(' ', '\0'));
  if (config) host.write('etc/docker/daemon.json', JSON.stringify(config, null, 2));
  expect(host.run(LOG_LIMIT_SCRIPT).out).toBe(expected);
});
