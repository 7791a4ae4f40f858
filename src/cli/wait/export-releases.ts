import { appendFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { WaitTarget } from '../../operations/wait/evaluate-wait.ts';
import { readStatus } from '../../report/status-files.ts';
import type { CliContext } from '../context.ts';

interface Awaited {
  /** The cluster. */
  readonly name: string;
  readonly target: Pick<WaitTarget, 'checkedOut' | 'stacks'>;
  /** Default: the stacks that the checked-out commit has deployed. */
  readonly stack?: string;
}

/**
 * Tells a pipeline's next job which deployments to watch: see `manifests/ci/watch.sh`. GitHub reads the line as an output,
 * and GitLab as a dotenv report. Does nothing unless one of those scripts has set `SKEP_RELEASES_FILE`.
 */
export async function exportReleases(
  awaited: readonly Awaited[],
  statusDir: string,
  { env, cwd }: CliContext,
): Promise<void> {
  if (!env.SKEP_RELEASES_FILE) return;
  const releases: string[] = [];
  for (const { name: cluster, target, stack } of awaited)
    for (const { name, hash, commit, deployment } of (await readStatus(statusDir, cluster))?.status.stacks ?? []) {
      const isOwn = stack === undefined ? commit === target.checkedOut : name === stack;
      const isSameVersion = hash === (target.stacks?.[name] ?? hash);
      if (isOwn && isSameVersion && deployment?.phase !== 'done')
        releases.push(`${cluster}/${name}@${deployment?.hash ?? hash}`);
    }
  await appendFile(resolve(cwd, env.SKEP_RELEASES_FILE), `RELEASES=${releases.join(',')}\n`);
}
