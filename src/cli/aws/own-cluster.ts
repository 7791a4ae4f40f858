import { assertOwnCluster } from '../../install/aws/identity.ts';
import { tableOf } from '../../model/aws-controller.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import type { CliContext } from '../context.ts';

const checks = new WeakMap<ClusterSpec, Promise<void>>();

/** Rejects if the credentials lead to another cluster of the same name. Asks AWS once for each parsed spec. */
export function checkOwnCluster(spec: ClusterSpec, context: CliContext): Promise<void> {
  const check =
    checks.get(spec) ??
    context
      .awsAccount(tableOf(spec).region)
      .then((account) => assertOwnCluster(spec, account).finally(() => account.close()));
  checks.set(spec, check);
  return check;
}
