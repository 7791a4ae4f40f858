import type { Clock } from '../../base/clock.ts';
import { controllerStack } from '../../model/aws-controller.ts';
import { SKEP } from '../../model/commands.ts';
import { commandStep, type NextStep, remediedBy } from '../../model/diagnosis.ts';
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
    const spec = record && deployedSpecOf(record);
    const own = Release ? { key: releaseKey(Release), sha256 } : null;
    const agent = spec && agentReleaseOf(spec, bucket);
    const ownFault = own && (await releaseFault(account.bucket(bucket), own));
    const agentFault = agent && (await releaseFault(account.bucket(bucket), agent));
    // An installation uploads only the controller's release. If that is intact, the nodes must change to it.
    const source = agent && own && !ownFault && spec?.spec.aws?.agent?.source.replace(agent.key, own.key);
    const agentRemediation = source
      ? commandStep('replace the nodes, one at a time: ', SKEP.updateAgent(cluster, { source, sha256 }))
      : commandStep('', SKEP.install(cluster));
    return [
      ...noticesOf('node', agentFault, agentRemediation),
      ...noticesOf('controller', ownFault, commandStep('', SKEP.install(cluster))),
    ];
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

function noticesOf(instance: string, fault: string | null, step: NextStep): Notices {
  const subject = { kind: 'Controller', name: `${instance} release` } as const;
  const what = `${fault}, so a lost ${instance} cannot be replaced`;
  return fault ? [{ kind: 'BucketObjectMissing', subject, what, ...remediedBy(step) }] : [];
}
