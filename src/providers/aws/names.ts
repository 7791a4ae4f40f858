import { DIGEST_TAG_PREFIX } from '../../model/cloudformation/secret-parameters.ts';
import { sha256 } from '../../model/hash.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { ClusterRef } from '../refs.ts';

/** The stack of manifests/cloudformation/account.yaml. There is one per account and region. */
export const ACCOUNT_STACK = 'skep-account';

/** Cluster and pool names are lowercase, so the capital letter acts as a delimiter and prevents name collisions. */
export const baseStack = (cluster: ClusterName): string => `skep-${cluster}-Base`;
export const balancerStack = (cluster: ClusterName): string => `skep-${cluster}-Balancer`;
/**
 * Name prefix of the load balancer's target groups, which identifies them after their stack is deleted. Uses a hash
 * because AWS allows 32 characters and a cluster name may be longer.
 */
export const targetsPrefix = (cluster: ClusterName): string => `skep-${sha256(cluster).slice(0, 10)}-`;
/** Also the name of the pool's Auto Scaling group. */
export const poolStack = (cluster: ClusterName, pool: string): string => `skep-${cluster}-Pool-${pool}`;

export const isPoolStack = (stack: string): boolean => /^skep-[a-z0-9-]+-Pool-/.test(stack);
/** Null if the stack is not a pool of this cluster. */
export function poolOf(cluster: ClusterName, stack: string): string | null {
  const prefix = poolStack(cluster, '');
  return stack.startsWith(prefix) ? stack.slice(prefix.length) : null;
}

/** `template` holds the hash of the stack's custom template. `instance` is on the root volumes that skep has protected. */
export const TAG = {
  owner: 'skep:owner',
  cluster: 'skep:cluster',
  template: 'skep:template',
  instance: 'skep:instance',
} as const;

/** Tags for all of a cluster's stacks: those in the cluster spec, plus the owner and cluster name. */
export const tagsOf = (
  { cluster, spec }: Pick<ClusterRef, 'cluster' | 'spec'>,
  owner: string,
): Readonly<Record<string, string>> => ({
  ...spec.metadata.labels,
  ...spec.spec.aws?.tags,
  [TAG.owner]: owner,
  [TAG.cluster]: cluster,
});

/** The tag of a stack that holds the digest of a secret parameter. */
export const digestTag = (parameter: string): string => DIGEST_TAG_PREFIX + parameter;
