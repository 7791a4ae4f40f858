import { join } from 'node:path';
import { createGitClone } from '../../delivery/git/clone.ts';
import { gitSourceIn } from '../../delivery/git/source.ts';
import { PUSHED_PATHS } from '../../model/installed/routes.ts';
import type { LeaderTask } from './leader-tasks.ts';

const POLL_MS = 30_000;
/** Until a repository is configured, the loop only reads local state. */
const IDLE_MS = 5_000;

/** Publishes the cluster's files from each new commit of the repository. If that fails, the last commit stays in effect. */
export const followGit: LeaderTask = async (context, signal) => {
  const { config, layout, clock, sink } = context;
  const { cluster } = config;
  const directory = join(layout.home, 'git');
  const key = join(layout.currentFiles, PUSHED_PATHS.gitKey);
  let lastProblem = '';

  /** Returns false if no repository is configured. */
  async function poll(): Promise<boolean> {
    const current = await context.fileSet();
    const source = gitSourceIn(current?.pushed?.files ?? {});
    if (!current || source === null) return false;
    const clone = createGitClone({ directory, source, key, signal });
    const { commit, author } = await clone.update();
    const files = await clone.filesOf(cluster, current);
    // A publication that was overtaken is retried with the next poll's commit.
    const base = current.git?.digest ?? null;
    const result = await context.publish({ layer: 'git', files, commit, by: author, base });
    if (result.kind === 'failed') throw new Error(`commit ${commit.slice(0, 8)} was not published: ${result.reason}`);
    if (result.kind === 'published') sink.emit('SKP524', { cluster, what: `${commit.slice(0, 8)} by ${author}` });
    await clone.publishStatus(join(layout.status, `${cluster}.json`));
    return true;
  }

  for (;;) {
    let problem = '';
    const isConfigured = await poll().catch((error: Error) => {
      signal.throwIfAborted();
      problem = error.message;
      return true;
    });
    if (problem !== '' && problem !== lastProblem) sink.emit('SKP525', { cluster, what: problem });
    lastProblem = problem;
    const what = `skep cannot synchronize with the git repository: ${problem}`;
    const cure = 'check the git server and the deploy key. Meanwhile, the last fetched commit stays in effect';
    context.notice('git', problem === '' ? null : { what, cure });
    await clock.sleep(isConfigured ? POLL_MS : IDLE_MS, signal);
  }
};
