import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fail, ok } from '../../base/result.ts';
import { controllerStack, runsOnInstance } from '../../model/aws-controller.ts';
import { type AsyncResult, refused } from '../../model/problem.ts';
import type { ClusterDocument } from '../refs.ts';
import { sshFile } from '../remote/ssh/ssh-file.ts';
import { unlessAborted } from '../remote/ssh/unless-aborted.ts';
import type { Account } from './account.ts';
import { describeWait } from './cloudformation/stack-status.ts';

/** How ssh logs in to a cluster's instances. */
export interface SshLogin {
  readonly user: string | null;
  readonly identityFile: string | null;
  readonly proxyCommand: string | null;
  /** True if `identityFile` is the key of the controller's stack, so that no other key is worth trying. */
  readonly isOnlyIdentity?: true;
}

export interface SshAccess {
  loginOf(document: ClusterDocument, signal: AbortSignal): AsyncResult<SshLogin>;
  /** Removes the fetched keys from the disk. */
  close(): Promise<void>;
}

interface SshAccessOptions {
  /** Absolute path of the specs directory. */
  readonly specs: string;
  /** True in the controller's process on its instance, which is inside the cluster's VPC. */
  readonly isOnInstance: boolean;
  readonly account: Pick<Account, 'sweep' | 'secret'>;
}

/** The AWS CLI finds the VPC's only EC2 Instance Connect Endpoint. */
const tunnelCommand = (region: string): string =>
  `aws ec2-instance-connect open-tunnel --region ${region} --instance-id %h --remote-port %p`;

/** What to add to the error of a login that failed. */
export const tunnelAdvice = ({ proxyCommand }: Partial<Pick<SshLogin, 'proxyCommand'>>): string =>
  proxyCommand?.startsWith('aws ec2-instance-connect ')
    ? '. The tunnel needs AWS CLI 2.12 or later, and the permissions ec2-instance-connect:OpenTunnel, ec2:DescribeInstances and ec2:DescribeInstanceConnectEndpoints'
    : '';

/**
 * Uses the spec's SSH settings. For a cluster with its own controller instance, the key defaults to that of the
 * controller's stack, and the route to a tunnel through its EC2 Instance Connect Endpoint.
 */
export function createSshAccess({ specs, isOnInstance, account }: SshAccessOptions): SshAccess {
  let directory: Promise<string> | null = null;
  const keyFiles = new Map<string, AsyncResult<string>>();

  async function fetchKey(stack: string, signal: AbortSignal): AsyncResult<string> {
    const sweep = await account.sweep(signal);
    if (!sweep.ok) return sweep;
    const found = sweep.value.stacks.get(stack);
    if (!found) return refused(`the stack ${stack}, which has the SSH key, does not exist in this account and region`);
    const keyPair = found.outputs?.KeyPairId;
    if (!keyPair)
      return fail({ kind: 'unreachable', what: 'the SSH key', detail: `${describeWait(found)}. Try again later` });
    const key = await account.secret(`/ec2/keypair/${keyPair}`, signal);
    if (!key.ok) return key;
    directory ??= mkdtemp(join(tmpdir(), 'skep-key-'));
    const file = join(await directory, stack);
    // OpenSSH rejects a key without its final newline.
    await writeFile(file, `${key.value.trim()}\n`, { mode: 0o600 });
    return ok(file);
  }

  const closing = new AbortController();
  /** Concurrent logins share one fetch, so it does not end with the first caller's signal. A failure is not cached. */
  async function keyFileOf(stack: string): AsyncResult<string> {
    const pending = keyFiles.get(stack) ?? fetchKey(stack, closing.signal);
    keyFiles.set(stack, pending);
    const file = await pending;
    if (!file.ok) keyFiles.delete(stack);
    return file;
  }

  return {
    async loginOf({ spec, path }, signal) {
      if (!spec.spec.aws) return refused(`${spec.metadata.name} has no spec.aws`);
      const { region, access } = spec.spec.aws;
      const { user, proxyCommand } = access.ssh;
      const identityFile = sshFile(resolve(specs, path), access.ssh.identityFile);
      if (!runsOnInstance(spec)) return ok({ user, identityFile, proxyCommand });
      const route = { user, proxyCommand: isOnInstance ? null : (proxyCommand ?? tunnelCommand(region)) };
      if (identityFile !== null) return ok({ ...route, identityFile });
      const file = await unlessAborted(keyFileOf(controllerStack(spec.metadata.name)), signal);
      return file.ok ? ok({ ...route, identityFile: file.value, isOnlyIdentity: true }) : file;
    },
    async close() {
      closing.abort(new Error('closed'));
      await Promise.allSettled(keyFiles.values());
      if (directory) await rm(await directory, { recursive: true, force: true });
    },
  };
}
