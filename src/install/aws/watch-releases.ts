import type { Clock } from '../../base/clock.ts';
import { controllerStack } from '../../model/aws-controller.ts';
import { SKEP } from '../../model/commands.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import type { AwsAccount } from '../../providers/aws-account.ts';
import { deployedSpecOf } from './identity.ts';
import { agentReleaseOf, releaseFault, releaseKey } from './releases.ts';

type Notices = NonNullable<ClusterStatus['notices']>;

interface WatchOptions {
  readonly account: AwsAccount;
  readonly cluster: string;
  /** The names of the controller's bucket and table. */
  readonly bucket: string;
  readonly table: string;
  readonly clock: Clock;
}

const POLL_MS = 60_000;

/** Watches the archives from which a replacement node or controller would boot. Otherwise a loss shows only then. */
export function watchReleases({ account, cluster, bucket, table, clock }: WatchOptions) {
  let notices: Notices = [];

  async function check(): Promise<Notices> {
    const stack = await account.stack(controllerStack(cluster));
    const record = await account.table(table).record(cluster);
    const { Release, ReleaseSha256: sha256 = '' } = stack?.parameters ?? {};
    const needed = [
      ['node', record && agentReleaseOf(deployedSpecOf(record), bucket)],
      ['controller', Release ? { key: releaseKey(Release), sha256 } : null],
    ] as const;
    const found: Notices[number][] = [];
    for (const [instance, release] of needed) {
      const subject = { kind: 'Controller', name: `${instance} release` } as const;
      const fault = release && (await releaseFault(account.bucket(bucket), release));
      const what = `${fault}, so a lost ${instance} cannot be replaced`;
      if (fault) found.push({ kind: 'BucketObjectMissing', subject, what, cure: SKEP.install(cluster) });
    }
    return found;
  }

  return {
    notices: (): Notices => notices,
    /** Polls until `signal` aborts. Never rejects: after a failed check, the previous result stands. */
    async run(signal: AbortSignal): Promise<void> {
      for (; !signal.aborted; await clock.sleep(POLL_MS, signal).catch(() => {}))
        notices = await check().catch(() => notices);
    },
  };
}
