import { describe, expect, it } from 'vitest';
import { adoptedRecord, labellingSteps, withLabels } from '../../../../src/controller/plan/lifecycle/adoption.ts';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import { noticesOf } from '../../../../src/controller/status/notices.ts';
import type { Declared } from '../../../../src/model/declared.ts';
import { expand } from '../../../../src/model/desired.ts';
import type { DiskUse, UnusedImage } from '../../../../src/model/hosts/disk-use.ts';
import type { Observed } from '../../../../src/model/observed.ts';
import type { ObservedStack } from '../../../../src/model/stack.ts';
import type { ServiceView, SwarmView, TaskView } from '../../../../src/model/swarm/swarm-view.ts';
import { aHostsSpec, hostsSeen } from '../../../support/hosts/hosts-world.ts';
import { aService, aTask, SOURCE, START } from '../../../support/planner/builders.ts';

const FACTS = {
  ...{ owner: 'me', term: 1, writer: '0.4', listedAt: START },
  ...{ deletionsLastHour: 0, maxDeletions: 1, unreachableSince: null },
};
const ALL = ['m1', 'm2', 'm3', 'w1', 'w2'];
const DAY = 86_400_000;
const GB = 1_000_000_000;
const digestOf = (image: string): string => `sha256:${Buffer.from(image).toString('hex').padEnd(64, '0')}`;

/** An image of 5 GB. */
const left = (id: string, days = 30): UnusedImage => ({
  ...{ id: `image-${id}`, digests: [digestOf(id)], size: 5 * GB, unusedMs: days * DAY },
});
/** A disk of 100 GB. */
const disk = (used: number, images: readonly UnusedImage[], volumes: DiskUse['volumes'] = []): DiskUse => ({
  ...{ total: 100 * GB, free: (100 - used) * GB, images, volumes },
});

interface World {
  readonly care?: string;
  /** The document as skep last accepted it. Left out: the same. */
  readonly before?: string;
  readonly disks: Readonly<Record<string, DiskUse>>;
  readonly services?: readonly ServiceView[];
  readonly tasks?: readonly TaskView[];
  readonly stacks?: readonly ObservedStack[];
  /** A server that a person drained. */
  readonly drained?: string;
  /** The document is gone. */
  readonly isAbsent?: true;
}

const ABSENT: Declared = {
  kind: 'absent',
  absence: { firstMissedAt: 1, settled: false, settlesAt: null, suspicion: null },
};

const CARE = '  care: {images: {above: 80%}}';

function planOf({
  care = CARE,
  before = care,
  disks,
  drained,
  isAbsent,
  services = [],
  tasks = [],
  stacks = [],
}: World) {
  const desired = expand(aHostsSpec({ more: care }), SOURCE);
  const seen = hostsSeen(desired.spec, ALL, { services, tasks });
  const accepted = expand(aHostsSpec({ more: before }), SOURCE);
  const record = adoptedRecord(accepted, (seen.swarm.ok && seen.swarm.value) as SwarmView, FACTS, START);
  const { infrastructure, swarm } = withLabels(seen, labellingSteps(desired, seen));
  if (!infrastructure.ok || !swarm.ok || swarm.value === null) throw new Error('no look');
  const machines = infrastructure.value.machines.map((m) => ({ ...m, ...(disks[m.id] && { disk: disks[m.id] }) }));
  const members = swarm.value.members.map((m) => (m.hostname === drained ? { ...m, availability: 'drain' } : m));
  const observed = {
    ...{ ...seen, record: { ok: true, value: record }, stacks },
    infrastructure: { ok: true, value: { ...infrastructure.value, machines } },
    swarm: { ok: true, value: { ...swarm.value, members } },
  } as Observed;
  const { batch } = planCluster(isAbsent ? ABSENT : { kind: 'document', desired }, observed, FACTS);
  return {
    removed: batch.flatMap((step) =>
      step.kind === 'remove-images' ? [[step.machine, ...step.images].join(' ').replaceAll('image-', '')] : [],
    ),
    notices: noticesOf(observed, desired, record).flatMap(({ kind, what }) => (kind === 'HostSick' ? [what] : [])),
  };
}
const removedIn = (world: World): readonly string[] => planOf(world).removed;

const THREE = [left('a', 8), left('b', 20), left('c', 10)];

describe('unused service images', () => {
  it.each<[string, World, readonly string[]]>([
    ['are retained unless the spec enables pruning', { care: '', disks: { w1: disk(99, THREE) } }, []],
    [
      'are retained when the spec no longer enables pruning',
      { care: '', before: CARE, disks: { w1: disk(99, THREE) } },
      [],
    ],
    ['are retained while disk usage is within the threshold', { disks: { w1: disk(80, THREE) } }, []],
    [
      'are removed until another tenth of the disk is free, least recently used first',
      { disks: { w1: disk(79.9 + 0.2, THREE) } },
      ['w1 b c a'],
    ],
    [
      'are removed one by one, only as needed',
      { disks: { w1: disk(81, [left('a'), left('b'), left('c'), left('d')]) } },
      ['w1 a b c'],
    ],
    ['are retained while the spec is missing', { isAbsent: true, disks: { w1: disk(90, THREE) } }, []],
    [
      'are removed from one server at a time',
      { disks: { w1: disk(90, [left('a')]), w2: disk(95, [left('a')]) } },
      ['w1 a'],
    ],
    [
      'are retained for as long as the spec specifies',
      { disks: { w1: disk(90, [left('a', 6), left('b', 7)]) } },
      ['w1 b'],
    ],
    [
      'are retained on all servers while the current or previous spec of a service references them',
      { disks: { w1: disk(90, THREE) }, services: [aService('api', { digests: [digestOf('b'), digestOf('c')] })] },
      ['w1 a'],
    ],
    [
      'are retained when the cluster spec references them',
      {
        care: `  care: {images: {above: 80%}}\n  local: {preloadImages: ['app@${digestOf('a')}']}`,
        disks: { w1: disk(90, THREE) },
      },
      ['w1 b c'],
    ],
    [
      'are retained when a declared but undeployed stack references them',
      {
        disks: { w1: disk(90, THREE) },
        stacks: [
          {
            ...{ name: 'shop', inProgress: null, last: null },
            desired: {
              ok: true,
              value: {
                hash: 'h',
                services: [
                  { name: 'shop_web', hash: 'h', ports: [], isLive: false, image: `app:v1@${digestOf('a')}` },
                  { name: 'shop_api', hash: 'h', ports: [], isLive: false, image: 'api:v1' },
                ],
                followed: { filesHash: 'h', images: { 'api:v1': digestOf('b') } },
              },
            },
          },
        ],
      },
      ['w1 c'],
    ],
    [
      'are removed while a service updates and a task is preparing, because both may need the space',
      {
        disks: { w1: disk(90, THREE) },
        services: [aService('api', { updating: true })],
        tasks: [aTask('t', 'api', { state: 'preparing' })],
      },
      ['w1 b c a'],
    ],
    [
      'are retained on an unavailable server',
      { disks: { w1: disk(90, THREE), w2: disk(90, THREE) }, drained: 'w1' },
      ['w2 b c a'],
    ],
    [
      'are removed ten at a time, because the reconciliation waits for the removal',
      {
        disks: {
          w1: disk(
            99,
            [...'abcdefghijkl'].map((id) => ({ ...left(id), size: GB })),
          ),
        },
      },
      ['w1 a b c d e f g h i j'],
    ],
  ])('%s', (_, world, removed) => expect(removedIn(world)).toEqual(removed));
});

it('a disk that stays full is reported with its largest volumes, but only when skep has no image left to remove', () => {
  const volumes = [
    { name: 'cache', size: 6.4 * GB },
    { name: 'postgres_data', size: 64 * GB },
    { name: 'small', size: 9_000 },
  ];
  const noticesWith = (world: World) => planOf(world).notices;
  const full = 'w1: its disk is more than 80% full, and skep has no image to remove there';
  expect(noticesWith({ disks: { w1: disk(91, [], volumes) } })).toEqual([
    `${full}; its largest volumes are postgres_data (about 60 GB), cache (about 6 GB)`,
  ]);
  const services = [aService('api', { digests: [digestOf('a')] })];
  expect(noticesWith({ disks: { w1: disk(91, [left('a')]) }, services })).toEqual([full]);
  // It goes now, or when it was unused for long enough.
  expect(noticesWith({ disks: { w1: disk(91, [left('a', 1)], volumes) } })).toEqual([]);
  expect(noticesWith({ disks: { w1: disk(80, [], volumes) } })).toEqual([]);
  const apart = { ...disk(91, []), imagesAt: '/var/lib/containerd' };
  expect(noticesWith({ disks: { w1: apart } })).toEqual([full.replace('its disk', `the disk with ${apart.imagesAt}`)]);
});
