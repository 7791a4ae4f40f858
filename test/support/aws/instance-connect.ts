import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { makeSshClient } from '../hosts/sshd.ts';

const MOCK = fileURLToPath(new URL('./open-tunnel.mjs', import.meta.url));

/** Puts a mock of the AWS CLI's tunnel, and an ssh with its own known_hosts, in a directory of the test. */
export function mockInstanceConnect(directory: string) {
  const [bin, log] = [join(directory, 'tunnel-bin'), join(directory, 'tunnels.log')];
  makeSshClient(bin, join(directory, 'known_hosts'));
  writeFileSync(join(bin, 'aws'), `#!/bin/sh\nexec ${process.execPath} ${MOCK} "$@"\n`, { mode: 0o755 });
  writeFileSync(log, '');
  return {
    /** For the commands that use the tunnel. */
    env: { PATH: `${bin}:${process.env.PATH}`, SKEP_TEST_TUNNELS: log },
    /** The arguments of every tunnel so far. */
    tunnels: (): readonly string[] => readFileSync(log, 'utf8').split('\n').slice(0, -1),
  };
}
