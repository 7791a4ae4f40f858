import { describeError } from '../base/events.ts';
import { FILE_SET_KEY } from '../model/aws-controller.ts';
import type { ClusterName, SwarmId } from '../model/ids.ts';
import { describeProblem } from '../model/problem.ts';
import {
  CHECKS_ON,
  type CheckResult,
  failed,
  type InstanceRole,
  notChecked,
  passed,
  type Verdict,
  wronglyAllowed,
} from '../model/self-test.ts';
import { isDenied } from '../providers/aws/self-test/requests.ts';
import { joinKey, leaseKey, pollKey, reportKey } from '../providers/aws/table/keys.ts';
import type { Table } from '../providers/aws/table/table.ts';
import { GROUP_TAG, readTag } from './identity.ts';
import { type MetadataClient, metadataUrlOf } from './metadata.ts';

export interface AgentSelfTestOptions {
  readonly cluster: ClusterName;
  /** This instance's ARN. */
  readonly arn: string;
  readonly table: Pick<Table, 'read' | 'write'>;
  readonly metadata: MetadataClient;
  /** Requests an object's headers from the controller's bucket. Null if the cluster has none. */
  readonly headObject: ((key: string) => Promise<unknown>) | null;
  /** Returns the program's exit code. Its output may be secret, and is discarded. Rejects if it cannot be started. */
  run(program: string, args: readonly string[], input?: string): Promise<number | null>;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** No item has this partition key, so a write with this condition changes nothing, whether or not IAM allows it. */
const NEVER = { is: { pk: '-' } };
/** Like every task, this network namespace reaches the host through the bridge `docker_gwbridge`. */
const BRIDGED_NAMESPACE = '--net=/var/run/docker/netns/ingress_sbox';
const CURL_TIMED_OUT = 28;

/** Runs an instance's share of the self-test of `skep doctor`, with the instance's credentials. Changes nothing. */
export async function runSelfTest(
  role: InstanceRole,
  { cluster, arn, table, metadata, headObject, run, env }: AgentSelfTestOptions,
  signal: AbortSignal,
): Promise<readonly CheckResult[]> {
  const endpoint = env.AWS_ENDPOINT_URL;
  const expectDenied = async (request: string, call: Promise<unknown>): Promise<Verdict> =>
    (await isDenied(call)) ? passed() : wronglyAllowed(request, endpoint);
  const writeReportOf = (instance: string) =>
    table.write(reportKey(cluster, instance), { columns: {}, body: '' }, NEVER, signal);

  // A denial proves something only if the permitted variant of the same request succeeds.
  const checks: Record<(typeof CHECKS_ON)[InstanceRole][number], () => Promise<Verdict>> = {
    async 'own-report-only'() {
      if (await isDenied(writeReportOf(arn))) return failed('writing its own report was denied');
      return expectDenied("writing another node's report", writeReportOf(`${arn}0`));
    },
    async 'mixed-batch'() {
      await table.read([pollKey(cluster)], signal);
      return expectDenied(
        'reading the lease in a batch',
        table.read([pollKey(cluster), leaseKey('self-test')], signal),
      );
    },
    async 'group-metadata'() {
      const group = await readTag(metadata, GROUP_TAG, signal);
      if (!group.ok) return notChecked(describeProblem(group.problem));
      const state = await metadata.read('meta-data/autoscaling/target-lifecycle-state', signal);
      if (!state.ok) return notChecked(describeProblem(state.problem));
      if (group.value === null) return failed(`the tag ${GROUP_TAG} is missing`);
      return state.value === null
        ? failed('the target lifecycle state is missing')
        : passed(`${group.value}, ${state.value}`);
    },
    'private-files': async () =>
      headObject
        ? expectDenied(`reading ${FILE_SET_KEY}`, headObject(FILE_SET_KEY))
        : notChecked('the cluster has no bucket'),
    async 'container-credentials'() {
      const url = `${metadataUrlOf(env.AWS_EC2_METADATA_SERVICE_ENDPOINT || undefined)}/api/token`;
      const curl = [
        '-fsS',
        '-m',
        '3',
        '--noproxy',
        '*',
        '-X',
        'PUT',
        '-H',
        'X-aws-ec2-metadata-token-ttl-seconds: 1',
        url,
      ];
      if ((await run('curl', curl)) !== 0) return notChecked('curl gets no token on the host either');
      const code = await run('nsenter', [BRIDGED_NAMESPACE, 'curl', ...curl]);
      if (code === 0) return wronglyAllowed('a request for a metadata token from a bridge network', endpoint);
      // With a hop limit of 1, the response is dropped at the bridge.
      return code === CURL_TIMED_OUT ? passed() : notChecked(`the request from a bridge network exited with ${code}`);
    },
    async 'join-token'() {
      await table.read([pollKey(cluster)], signal);
      return expectDenied('reading the join item', table.read([joinKey(cluster, 'self-test' as SwarmId)], signal));
    },
    async 'ecr-token'() {
      if (endpoint) return notChecked(`the controller uses ${endpoint} instead of AWS`);
      const code = await run('docker-credential-ecr-login', ['get'], env.SKEP_REGISTRY ?? '');
      return code === 0 ? passed() : failed(`docker-credential-ecr-login exited with ${code}`);
    },
  };
  return Promise.all(
    CHECKS_ON[role].map(async (id) => ({
      id,
      ...(await checks[id]().catch((error: unknown) => notChecked(describeError(error)))),
    })),
  );
}
