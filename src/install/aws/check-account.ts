import { CliError } from '../../base/exit.ts';
import { isArm } from '../../model/cluster-spec/warnings.ts';
import type { AwsAccount } from '../../providers/aws-account.ts';
import { type EstimatedInstances, vcpusOf } from './estimate.ts';
import { VCPU_REMEDY, VERIFICATION_REMEDY } from './remedies.ts';

export interface NewCluster {
  readonly controller: EstimatedInstances;
  /** The managers come first. */
  readonly nodes: readonly EstimatedInstances[];
  /** The ID of the controller's image. */
  readonly image: string;
  /** The zones of an earlier attempt's subnets, which cannot change. Null if they are yet to be chosen. */
  readonly zones: readonly string[] | null;
}

export interface AccountCheck {
  /** Up to three zones that offer all the instance types. Null if that is unknown. */
  readonly zones: readonly string[] | null;
  /** For the prompt: the checks that could not run, and risks that do not prevent the start. */
  readonly notes: readonly string[];
}

const MAX_ZONES = 3;
/** The Free plan's types that can run a node, best first. */
const FREE_NODE_TYPES = ['c7i-flex.large', 'm7i-flex.large', 't3.small', 't4g.small'];
/** The families of the quota for standard instances. Those such as `inf` and `dl` have their own. */
const STANDARD_FAMILY = /^([acdhimrtz]|im|is)\d/;

const vcpusIn = (all: readonly Pick<EstimatedInstances, 'count' | 'type' | 'isSpot'>[]): number =>
  all.reduce(
    (sum, { count, type, isSpot }) => sum + (isSpot || !STANDARD_FAMILY.test(type) ? 0 : count * (vcpusOf(type) || 0)),
    0,
  );

/**
 * Asks the account whether it can run a new cluster, and rejects if AWS says that it cannot. A question that AWS does
 * not answer blocks nothing. Changes nothing.
 */
export async function checkAccount(cluster: NewCluster, { limits, region }: AwsAccount): Promise<AccountCheck> {
  const { controller, nodes, image } = cluster;
  const all = [controller, ...nodes.filter(({ count }) => count > 0)];
  const types = [...new Set(all.map(({ type }) => type))];
  const unknown = new Map<string, string>();
  const ask = <T>(subject: string, question: Promise<T>): Promise<T | null> =>
    question.catch((error: unknown) => {
      if (!(error instanceof CliError)) throw error;
      unknown.set(subject, error.message);
      return null;
    });
  const [blocked, freeTypes, quota, running, offerings] = await Promise.all([
    ask("the account's verification", limits.launchRefusal(image, controller.type)),
    ask(
      "the account's plan",
      limits.isOnFreePlan().then((isFree) => (isFree ? limits.freePlanTypes() : null)),
    ),
    ask('the vCPU quota', limits.vcpuQuota()),
    ask('the vCPUs in use', limits.runningInstances()),
    ask('the zones', Promise.all(types.map((type) => limits.zonesOffering(type)))),
  ]);

  const used = vcpusIn((running ?? []).map((instance) => ({ ...instance, count: 1 })));
  const available = (quota ?? Number.POSITIVE_INFINITY) - used;
  const needed = vcpusIn(all);
  const ineligible = freeTypes?.length ? types.filter((type) => !freeTypes.includes(type)) : [];
  const zones = offerings?.reduce((common, each) => common.filter((zone) => each.includes(zone))) ?? null;
  const usable = zones?.filter((zone) => cluster.zones?.includes(zone) ?? true) ?? null;
  const reasons = [
    blocked !== null && `EC2 launches nothing in this account yet: ${blocked} ${VERIFICATION_REMEDY}`,
    ineligible.length > 0 &&
      `The account is on the Free plan, which does not allow ${ineligible.join(' or ')}. Upgrade the plan, or use one of ${freeTypes?.toSorted().join(', ')}.`,
    needed > available &&
      `The cluster needs ${needed} vCPUs, but the account's quota is ${quota}${used > 0 ? `, of which ${used} are in use` : ''}. ${VCPU_REMEDY}`,
    usable?.length === 0 &&
      `No zone of ${cluster.zones?.join(', ') ?? region} offers ${types.join(' and ')}. Choose another instance type or region.`,
  ].filter((reason) => reason !== false);
  if (reasons.length > 0) {
    const isTooLarge = blocked === null && usable?.length !== 0;
    const smaller = isTooLarge ? smallerCluster(cluster, available, ineligible.length > 0 ? freeTypes : null) : null;
    const advice = smaller ? [`A cluster with these options would fit: ${smaller}`] : [];
    throw new CliError(
      ['The cluster cannot start in this account, so nothing was launched.', ...reasons, ...advice].join('\n'),
    );
  }

  const surge = Math.max(...all.map((each) => vcpusIn([{ ...each, count: 1 }])));
  return {
    zones: usable?.slice(0, MAX_ZONES) ?? null,
    notes: [
      ...(needed + surge > available
        ? [`The quota of ${quota} vCPUs leaves no room for a replacement, so upgrades will wait until you raise it.`]
        : []),
      ...(usable && usable.length < MAX_ZONES
        ? [`Only ${usable.join(' and ')} can run these instance types, so the loss of one zone can stop the cluster.`]
        : []),
      ...[...unknown].sort().map(([subject, reason]) => `Unknown: ${subject}. ${reason}`),
    ],
  };
}

/** The options of `skep create` for the largest cluster that fits, or null if none does. Prefers three managers to workers. */
function smallerCluster({ controller, nodes }: NewCluster, available: number, allowed: readonly string[] | null) {
  const [managers, workers] = nodes;
  if (!managers || allowed?.includes(controller.type) === false) return null;
  const isUsable = (type: string): boolean =>
    isArm(type) === isArm(controller.type) && (allowed?.includes(type) ?? true);
  const room = available - vcpusIn([controller]);
  const type = [managers.type, ...FREE_NODE_TYPES].find((each) => isUsable(each) && vcpusOf(each) <= room);
  if (!type) return null;
  const count = Math.floor(room / vcpusOf(type));
  const managerCount = [7, 5, 3, 1].find((each) => each <= Math.min(count, managers.count)) ?? 1;
  return `--managers ${managerCount} --size ${Math.min(workers?.count ?? 0, count - managerCount)} --instance-type ${type}`;
}
