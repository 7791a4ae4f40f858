import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { describeError } from '../../base/events.ts';
import { CliError } from '../../base/exit.ts';
import { replaceFile } from '../../base/replace-file.ts';
import { openFileSets } from '../../controller/store/file-sets.ts';
import { FILE_SET_KEY } from '../../model/aws-controller.ts';
import { remediedBy } from '../../model/diagnosis.ts';
import { type FileSet, type FileSetHead, fileSetId, filesOf } from '../../model/installed/file-set.ts';
import { FILE_SET_PATHS } from '../../model/installed/layout.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { decodeFile } from '../../spec-files/delivery/cluster-files.ts';
import type { FileDestination } from '../../spec-files/delivery/destination.ts';
import { DELETION_MARKER, UnreadableFileSet } from './bucket-files.ts';

/** The copy of the bucket's file set on the controller's instance. */
export interface FileFollower {
  active(): FileSetHead | null;
  /** The problem of the last poll, if any. */
  notices(): NonNullable<ClusterStatus['notices']>;
  /** Polls until `signal` aborts. Never rejects. */
  run(signal: AbortSignal): Promise<void>;
}

export interface FileFollowerOptions {
  readonly source: FileDestination;
  /** Stores the set unless the bucket has one again. */
  restore(set: FileSet): Promise<unknown>;
  /** Receives `files/current` and `docker/config.json`. */
  readonly home: string;
  /** The host name of the account's ECR registry. */
  readonly registry: string;
  readonly clock: Clock;
}

class MissingFileSet extends CliError {}

const POLL_MS = 5_000;

/** Rejects unless there are files afterwards: to a controller, an empty directory looks like a removed spec. */
export async function followFiles({
  source,
  restore,
  home,
  registry,
  clock,
}: FileFollowerOptions): Promise<FileFollower> {
  const store = await openFileSets(join(home, 'files'));
  let problem: unknown = null;

  /** The copy has everything that was pushed, including the notify file, the git source and the keys. */
  async function restoreActive(active: FileSetHead | null): Promise<void> {
    const missing = `${source.name} has no ${FILE_SET_KEY}`;
    const copy = active && (await store.get(fileSetId(active)));
    if (!copy) throw new MissingFileSet(missing);
    // `skep rm` has emptied the bucket, and could not delete it otherwise.
    if (DELETION_MARKER in filesOf(copy)) return;
    await restore(copy).catch((error: unknown) => {
      throw new MissingFileSet(`${missing}, and restoring it failed: ${describeError(error)}`);
    });
  }

  async function update(): Promise<void> {
    const set = await source.read();
    const active = store.active();
    if (set === null) return restoreActive(active);
    if (active && fileSetId(active) === fileSetId(set)) return;
    await store.put(set);
    const pushedConfig = decodeFile(filesOf(set)[`${FILE_SET_PATHS.dockerConfig}/config.json`]);
    const config = { ...JSON.parse(pushedConfig || '{}'), credHelpers: { [registry]: 'ecr-login' } };
    await mkdir(join(home, 'docker'), { recursive: true, mode: 0o700 });
    await replaceFile(join(home, 'docker/config.json'), JSON.stringify(config));
    await store.activate(set);
  }
  async function poll(): Promise<void> {
    problem = await update().then(
      () => null,
      (error: unknown) => error,
    );
  }

  await (store.active() ? poll() : update());
  return {
    active: store.active,
    notices() {
      if (problem === null) return [];
      if (problem instanceof MissingFileSet || problem instanceof UnreadableFileSet) {
        const what = `a lost controller cannot be replaced: ${problem.message.replace(/\.$/, '')}`;
        return [
          {
            kind: 'BucketObjectMissing',
            subject: { kind: 'Controller', name: 'files' },
            what,
            ...remediedBy('resolve that before the controller stops'),
          },
        ];
      }
      const what = `the controller cannot update its files from the bucket: ${describeError(problem)}`;
      const cure = 'resolve that error. Meanwhile, the previous files stay in effect';
      return [{ kind: 'ControllerTask', what, ...remediedBy(cure) }];
    },
    async run(signal) {
      while (!signal.aborted) await clock.sleep(POLL_MS, signal).then(poll, () => {});
    },
  };
}
