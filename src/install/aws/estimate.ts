import { badInput } from '../../base/exit.ts';
import { minCountOf } from '../../model/cluster-spec/pool-count.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { DISK_PRICE_PER_GIB_MONTH } from '../../model/instance.ts';

/** Instances of one kind. */
export interface EstimatedInstances {
  readonly count: number;
  readonly type: string;
  readonly diskGiB: number;
  readonly isSpot?: boolean;
}

/** On-demand prices for Linux in us-east-1, in US dollars. */
const PRICES_DATE = 'December 2026';
/** Per hour, for the size `large`. The other sizes of a family cost in proportion. */
const LARGE: Readonly<Record<string, number>> = {
  t3: 0.0832,
  t3a: 0.0752,
  t4g: 0.0672,
  m5: 0.096,
  m6a: 0.0864,
  m6g: 0.077,
  m6i: 0.096,
  m7g: 0.0816,
  m7i: 0.1008,
  'm7i-flex': 0.09576,
  c5: 0.085,
  c6g: 0.068,
  c6i: 0.085,
  c7g: 0.0725,
  c7i: 0.08925,
  'c7i-flex': 0.08479,
  r5: 0.126,
  r6i: 0.126,
  r7g: 0.1071,
  r7i: 0.1323,
};
const PUBLIC_IPV4_PER_HOUR = 0.005;
const BALANCER_PER_HOUR = 0.0225;
/** Half of it is billed in each of the two zones. */
const CROSS_ZONE_PER_GB = 0.02;
/** What a burstable instance pays for each vCPU-hour above its baseline. */
const CPU_CREDIT = 0.05;
const HOURS_PER_MONTH = 730;

const SIZES: Readonly<Record<string, number>> = { nano: 1 / 16, micro: 1 / 8, small: 1 / 4, medium: 1 / 2, large: 1 };

/** The size of an instance type as a multiple of `large`. NaN for sizes such as `metal`. */
function sizeOf(type: string): number {
  const [, size = ''] = type.split('.');
  return SIZES[size] ?? 2 * Number(/^(\d*)xlarge$/.exec(size)?.[1]?.replace(/^$/, '1'));
}

/** A `large` has two vCPUs, and so do the smaller burstable types. */
export const vcpusOf = (type: string): number => Math.max(/^t[34]/.test(type) ? 2 : 1, 2 * sizeOf(type));
const hourlyPriceOf = (type: string): number => (LARGE[type.split('.')[0] ?? ''] ?? Number.NaN) * sizeOf(type);

/** The nodes that a spec starts with. */
export const nodesOf = ({ spec }: ClusterSpec): readonly EstimatedInstances[] =>
  [spec.managers, ...spec.workers].map(({ count, machine }) => ({
    count: minCountOf(count),
    type: machine?.instanceType ?? 't3.medium',
    diskGiB: machine?.disk.sizeGiB ?? 20,
    ...(machine && 'spot' in machine && machine.spot && { isSpot: true }),
  }));

/** E.g. `3 × t3.medium, 2 × m6i.large`. */
export function describeInstances(all: readonly EstimatedInstances[]): string {
  const counts = new Map<string, number>();
  for (const { type, count } of all) if (count > 0) counts.set(type, (counts.get(type) ?? 0) + count);
  return [...counts].map(([type, count]) => `${count} × ${type}`).join(', ');
}

/** Catches a misspelled size before anything is billed. Only AWS knows which families a region has. */
export function assertKnownSizes(all: readonly EstimatedInstances[]): void {
  const unknown = all.find(({ type }) => Number.isNaN(sizeOf(type)) && !type.includes('.metal'));
  if (unknown)
    throw badInput(
      `${unknown.type} is not an instance type: the size must be ${Object.keys(SIZES).join(', ')}, xlarge, a multiple such as 2xlarge, or metal. Nothing was changed.`,
    );
}

/** The monthly cost and the vCPU quota of these instances, with their disks and public addresses. The controller comes first. */
export function describeEstimate(
  all: readonly EstimatedInstances[],
  balancer?: { readonly crossZone?: boolean | undefined },
): string {
  const sum = (each: (instances: EstimatedInstances) => number): number =>
    all.reduce((total, instances) => total + instances.count * (each(instances) || 0), 0);
  const monthly =
    sum(({ type }) => hourlyPriceOf(type) * HOURS_PER_MONTH) +
    sum(({ diskGiB }) => diskGiB * DISK_PRICE_PER_GIB_MONTH + PUBLIC_IPV4_PER_HOUR * HOURS_PER_MONTH) +
    // A load balancer has a public address in each zone.
    (balancer ? (BALANCER_PER_HOUR + 3 * PUBLIC_IPV4_PER_HOUR) * HOURS_PER_MONTH : 0);
  const unknown = describeInstances(all.filter(({ type }) => Number.isNaN(hourlyPriceOf(type))));
  const surge = Math.max(...all.map(({ type }) => vcpusOf(type) || 0));
  const atLeast = all.some(({ type }) => Number.isNaN(vcpusOf(type))) ? 'more than ' : '';
  return [
    `About $${Math.round(monthly)} a month at the us-east-1 list prices of ${PRICES_DATE}, without traffic.`,
    ...(all.slice(1).some(({ type, count }) => count > 0 && /^t\d/.test(type))
      ? [`Sustained load on a burstable type adds up to $${CPU_CREDIT} per vCPU-hour.`]
      : []),
    ...(balancer?.crossZone
      ? [`Traffic that the load balancer forwards to another zone adds $${CROSS_ZONE_PER_GB} per GB.`]
      : []),
    ...(unknown ? [`Not included: ${unknown}, whose price skep does not know.`] : []),
    `Needs an EC2 quota of ${atLeast}${sum(({ type }) => vcpusOf(type)) + surge} vCPUs, including one instance that is being replaced.`,
  ].join(' ');
}
