import { expect, it } from 'vitest';
import { userDataOf } from '../../../src/providers/cloud/user-data.ts';
import { shellHost } from '../../support/hosts/shell-host.ts';

const DROP_IN = 'etc/systemd/system/docker.service.d/10-skep.conf';

it.each([
  ['the user data lets Docker 28 and later join older managers', 'Docker version 28.5.2, build 9', true],
  ['the user data leaves an older Docker unchanged', 'Docker version 20.10.24, build 2', false],
  ['the user data leaves the settings to the installation if there is no Docker', '', false],
])('%s', (_, version, isSet) => {
  const host = shellHost({
    getent: 'exit 2',
    groupadd: '',
    systemctl: '',
    dockerd: version ? `[ "$1" != --version ] || echo '${version}'` : 'exit 127',
  });
  const data = userDataOf({ name: 'one', authorizedKeys: [], hostKey: '', engineConfig: {} });
  const config = JSON.parse(data.split('\n')[1] ?? '');
  expect(config.chpasswd).toEqual({ expire: false });
  const [[, , script]] = config.bootcmd;
  host.run(script);
  expect(host.calls()).toContain('groupadd --system docker');
  expect(host.has(DROP_IN)).toBe(isSet);
});
