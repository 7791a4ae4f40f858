import { execFileSync } from 'node:child_process';
import { chmodSync, copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { copySshd, ENABLE_SSHD, makeKey, makeSshClient, SSHD_CONFIG } from '../hosts/sshd.ts';
import type { Account } from './account.ts';
import type { AwsSpecOptions } from './document.ts';

/** How operators come to machines whose image has no ssh server: their own user data installs one. */
export interface SshWay {
  readonly overrides: Pick<AwsSpecOptions, 'after' | 'aws'>;
  /** For the process that dials. */
  readonly env: Readonly<Record<string, string>>;
}

/** Offers an archive with the server and a key that it accepts, where machines fetch their files. */
export function offerSsh({ offered }: Account): SshWay {
  const at = join(dirname(offered.directory), 'ssh');
  const tree = join(at, 'tree');
  const host = join(tree, 'host');
  copySshd(join(tree, 'ssh'));
  mkdirSync(host);
  makeKey(join(host, 'key'));
  makeKey(join(at, 'operator'));
  copyFileSync(join(at, 'operator.pub'), join(host, 'authorized'));
  writeFileSync(join(host, 'config'), SSHD_CONFIG);
  chmodSync(tree, 0o755);
  const archive = join(offered.directory, 'sshd.tgz');
  execFileSync('tar', ['-czf', archive, '--owner=0', '--group=0', '-C', tree, 'ssh', 'host']);
  makeSshClient(join(at, 'bin'), join(at, 'known_hosts'));
  return {
    overrides: {
      after: [`curl -fsS ${offered.url}/sshd.tgz | tar -xzC /`, ENABLE_SSHD],
      aws: { access: { ssh: { user: 'root', identityFile: join(at, 'operator') } } },
    },
    env: { PATH: `${join(at, 'bin')}:${process.env.PATH}` },
  };
}
