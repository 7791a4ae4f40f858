import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { Caller } from '../../base/caller.ts';
import { compareVersions } from '../../base/versions.ts';
import { runsOnInstance } from '../../model/aws-controller.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';

/** Commands reach the nodes of a cluster that has its own controller instance through a tunnel, which the AWS CLI opens. */

/** The first version that has `ec2-instance-connect open-tunnel`. */
export const MIN_AWS_CLI = '2.12';
const VERSION_TIMEOUT_MS = 30_000;

export const needsAwsCli = (spec: ClusterSpec): boolean =>
  runsOnInstance(spec) && !spec.spec.aws?.access.ssh.proxyCommand;

/** Why this computer cannot open the tunnel. Null if it can, or if the version is unknown. Contacts no server. */
export async function awsCliProblem({ env, signal }: Caller): Promise<string | null> {
  try {
    const { stdout, stderr } = await promisify(execFile)('aws', ['--version'], {
      env,
      signal,
      timeout: VERSION_TIMEOUT_MS,
    });
    const [, version] = /aws-cli\/([\d.]+)/.exec(stdout + stderr) ?? [];
    const isTooOld = version !== undefined && compareVersions(version, MIN_AWS_CLI) < 0;
    return isTooOld ? `this computer has version ${version}` : null;
  } catch (error) {
    signal.throwIfAborted();
    return (error as NodeJS.ErrnoException).code === 'ENOENT' ? 'this computer has no aws in its PATH' : null;
  }
}
