import { appendFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { composeKeyOf } from '../../model/compose-key.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import type { WaitTarget } from '../../operations/wait/evaluate-wait.ts';
import { readStatus } from '../../report/status-files.ts';
import type { CliContext } from '../context.ts';

interface Awaited {
  /** The cluster. */
  readonly name: string;
  readonly target: Pick<WaitTarget, 'checkedOut' | 'stacks'>;
  /** Default: the stacks of `SKEP_RELEASED_SERVICES`, or else those that the checked-out commit has deployed. */
  readonly stack?: string;
}

/** @param services those whose image deploy.sh has set, by their names in Docker or in their Compose files */
function ownStacksOf(
  { stack, target }: Awaited,
  { stacks = [], deployments = [] }: ClusterStatus,
  services: readonly string[],
) {
  if (stack !== undefined) return stacks.filter(({ name }) => name === stack);
  if (services.length > 0)
    return stacks.filter((one) =>
      one.services?.some(({ name }) => services.includes(name) || services.includes(composeKeyOf(name, one.name))),
    );
  // A stack's own `commit` is the one that the controller had when it sent the last service, which may be a later one.
  return stacks.filter(({ name, commit }) =>
    [commit, deployments.find((entry) => entry.stack === name)?.commit ?? null].some(
      (one) => one === target.checkedOut,
    ),
  );
}

/** The deployments whose watch has not ended, as `CLUSTER/STACK@HASH`. */
function releasesOf(awaited: Awaited, status: ClusterStatus, services: readonly string[]): readonly string[] {
  const { name: cluster, target } = awaited;
  return ownStacksOf(awaited, status, services)
    .filter(({ name, hash, deployment }) => hash === (target.stacks?.[name] ?? hash) && deployment?.phase !== 'done')
    .map(({ name, hash, deployment }) => `${cluster}/${name}@${deployment?.hash ?? hash}`);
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
  for (const one of awaited) {
    const file = await readStatus(statusDir, one.name);
    if (file) releases.push(...releasesOf(one, file.status, env.SKEP_RELEASED_SERVICES?.match(/\S+/g) ?? []));
  }
  await appendFile(resolve(cwd, env.SKEP_RELEASES_FILE), `RELEASES=${releases.join(',')}\n`);
}
