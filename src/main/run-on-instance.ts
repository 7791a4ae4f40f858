import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { badInput, CliError } from '../base/exit.ts';
import { observe } from '../controller/observe.ts';
import { bucketDestination, fileSetObject } from '../install/aws/bucket-files.ts';
import { INSTANCE_FILES, type Leader } from '../install/aws/controller-state.ts';
import { followFiles } from '../install/aws/follow-files.ts';
import { watchReleases } from '../install/aws/watch-releases.ts';
import { SWARM_LEASE_TIMES } from '../install/copy/times.ts';
import { controllerStack, INSTANCE_LEASE_PLACE, INSTANCE_VARIABLE } from '../model/aws-controller.ts';
import type { ClusterName } from '../model/ids.ts';
import type { FileSet } from '../model/installed/file-set.ts';
import { PUSHED_PATHS } from '../model/installed/routes.ts';
import { describeProblem } from '../model/problem.ts';
import type { RunOptions } from '../model/run-options.ts';
import { planWithoutExecuting } from '../operations/preview/check-installed.ts';
import { openAwsAccount } from '../providers/aws/launcher/open-account.ts';
import { fileSetTarget } from '../spec-files/delivery/git/file-set-target.ts';
import { createGitFollower } from '../spec-files/delivery/git/follow.ts';
import { formatValidationErrors, readSpecDirectory, specsNamed, validationErrorsIn } from '../spec-files/spec-files.ts';
import { buildProvider } from './providers.ts';
import { type RunDeps, runSkep } from './run-skep.ts';

const ANNOUNCE_POLL_MS = 1_000;

/**
 * `skep run` on the controller's own EC2 instance: takes its files from the bucket, and reports to CloudFormation that
 * it works. The working directory is its home.
 */
export async function runOnInstance(options: RunOptions, deps: RunDeps, signal: AbortSignal): Promise<number> {
  const { clock } = deps;
  function setting(name: string): string {
    const value = deps.variable(name);
    if (!value) throw badInput(`${INSTANCE_VARIABLE} is set, but ${name} is not.`);
    return value;
  }
  const cluster = setting(INSTANCE_VARIABLE) as ClusterName;
  const instance = setting('SKEP_INSTANCE_ID');
  const stack = controllerStack(cluster);
  const home = process.cwd();
  const account = await openAwsAccount(null, { ...deps, signal });
  const done = new AbortController();
  try {
    const bucket = setting('SKEP_BUCKET');
    const destination = bucketDestination(account.bucket(bucket), clock);
    const restore = (set: FileSet) => fileSetObject(account.bucket(bucket)).put(set, null);
    const releases = watchReleases({ account, cluster, bucket, table: setting('SKEP_TABLE'), clock });
    const files = await followFiles({ source: destination, restore, home, registry: setting('SKEP_REGISTRY'), clock });
    void files.run(AbortSignal.any([signal, done.signal]));

    // boot.sh waits for this file. The signal precedes the election, because a rollback cannot undo what a leader wrote.
    const started = join(home, 'started');
    if (!existsSync(started)) {
      const own = await account.stack(stack);
      if (own?.status === 'UPDATE_IN_PROGRESS') await assertCanManage(cluster, options, deps, signal);
      // Also if the stack seems idle: that read may be stale, and a needless signal is ignored.
      await account.signalSuccess(stack, instance);
      await writeFile(started, '');
    }

    /** Tells commands which instance leads, and which files it has. */
    async function announce(leading: AbortSignal): Promise<void> {
      const table = account.table(setting('SKEP_TABLE'));
      for (let announced = ''; !leading.aborted; await clock.sleep(ANNOUNCE_POLL_MS, leading).catch(() => {})) {
        const text = JSON.stringify({ instance, files: files.active()?.sequence ?? 0 } satisfies Leader);
        if (text === announced) continue;
        announced = await table.writeFile(stack, INSTANCE_FILES.leader, text).then(
          () => text,
          () => '',
        );
      }
    }
    const target = fileSetTarget({
      cluster,
      destination,
      directory: join(home, 'git'),
      key: join(home, 'files/current', PUSHED_PATHS.gitKey),
      status: options.paths.status,
      env: process.env,
    });
    const extend: NonNullable<RunDeps['extend']> = (state, sink) => {
      const git = createGitFollower({ target, cluster, clock, sink });
      return {
        // The bucket is the only source of files, so no other host can have newer ones.
        state: { ...state, fileLedger: undefined, lease: { ...state.lease, storeId: () => INSTANCE_LEASE_PLACE } },
        isInstalled: true,
        onlyCluster: cluster,
        git: {
          ...git,
          notices: () => [...releases.notices(), ...(files.notices().length > 0 ? files.notices() : git.notices())],
        },
        activeFiles: files.active,
        whileLeading: async (leading) =>
          void (await Promise.all([git.run(leading), announce(leading), releases.run(leading)])),
      };
    };
    return await runSkep(options, { ...deps, lease: SWARM_LEASE_TIMES, extend }, signal);
  } finally {
    done.abort();
    account.close();
  }
}

/** Rejects unless this version of skep understands the spec and the record, and can observe and plan the cluster. */
async function assertCanManage(cluster: ClusterName, { paths, owner }: RunOptions, deps: RunDeps, signal: AbortSignal) {
  const files = await readSpecDirectory(paths.specs);
  const errors = files.flatMap(validationErrorsIn);
  if (errors.length > 0) throw new CliError(formatValidationErrors(errors).join('\n'));
  const { state, specs, table: stateTable } = paths;
  const provider = await buildProvider('aws', { ...deps, owner, state, stateTable, specs });
  try {
    const record = await provider.records.read(cluster, signal);
    if (!record.ok) throw new CliError(describeProblem(record.problem));
    if (record.value === null) return;
    const { spec, source, images = {}, swarmId } = record.value;
    const ref = { cluster, spec, path: source.path, images, swarm: swarmId };
    // A swarm that is down is no reason to refuse the upgrade, which may be what repairs it.
    const observed = await observe(ref, record, provider, deps.clock, signal);
    if (!observed.infrastructure.ok) throw new CliError(describeProblem(observed.infrastructure.problem));
    const declared = specsNamed(files, cluster)[0]?.document.spec ?? null;
    const inputs = { spec: declared, record: record.value, observed, owner: controllerStack(cluster) };
    await planWithoutExecuting(inputs, paths, { env: process.env, signal });
  } finally {
    await provider.close();
  }
}
