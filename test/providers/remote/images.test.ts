import { describe, expect, it } from 'vitest';
import type { Engine } from '../../../src/docker/engine.ts';
import { EngineError } from '../../../src/docker/engine-error.ts';
import type { ClusterName, MachineId } from '../../../src/model/ids.ts';
import type { ClusterRef } from '../../../src/providers/refs.ts';
import { createImages } from '../../../src/providers/remote/maintenance/images.ts';
import { parseDiskSpace } from '../../../src/providers/remote/maintenance/parse-conditions.ts';
import { createFakeClock } from '../../support/fake-clock.ts';
import { aHostsSpec } from '../../support/hosts/hosts-world.ts';

const PROD = 'prod' as ClusterName;
const W1 = 'w1' as MachineId;
const DAY = 86_400_000;
const GB = 1_000_000_000;
const CARED = aHostsSpec({ more: '  care: {images: {above: 80%}}' });
const digest = (id: string): string => `sha256:d${id}`;

interface Image {
  readonly Id: string;
  readonly RepoTags: readonly string[] | null;
  readonly RepoDigests: readonly string[] | null;
  readonly Size: number;
}
/** As a service leaves it: pulled by its digest. */
const left = (id: string, over: Partial<Image> = {}): Image => ({
  ...{ Id: `sha256:${id}`, RepoTags: null, RepoDigests: [`app@${digest(id)}`], Size: GB },
  ...over,
});

/** An engine with these images, on a disk of 100 GB. */
function aServer(images: readonly Image[], containers: readonly object[] = []) {
  const clock = createFakeClock();
  const there = {
    images,
    containers,
    used: 90,
    apart: '',
    isSlow: false,
    refuses: (_id: string): number | null => null,
  };
  const calls: string[] = [];
  const told: string[] = [];
  const answers: Readonly<Record<string, () => unknown>> = {
    'GET /images/json': () => there.images,
    'GET /containers/json': () => there.containers,
    'GET /system/df': () => {
      if (there.isSlow) throw new Error('no response within 60 s');
      return { Volumes: [{ Name: 'db', UsageData: { Size: 64 * GB } }] };
    },
  };
  const engine = {
    async call({ method, path, query }: { method: string; path: string; query: object }) {
      calls.push(`${method} ${path} ${JSON.stringify(query)}`);
      const known = answers[`${method} ${path}`];
      if (known) return known();
      const id = decodeURIComponent(path.replace('/images/', ''));
      const status = there.refuses(id);
      if (status !== null) throw new EngineError(status, 'conflict: unable to delete');
      there.images = there.images.filter(({ Id }) => Id !== id);
      return undefined;
    },
  } as unknown as Engine;
  const listeners = { onFull: () => void told.push('full'), onSpaceFreed: () => void told.push('room') };
  const signal = new AbortController().signal;
  const cares = createImages({ to: () => engine }, listeners, clock, signal);
  return {
    ...{ there, calls, told, cares },
    /** Looks after so many days, and returns what skep may remove, with the days for which it was unused. */
    async look(days = 0, spec = CARED): Promise<readonly string[] | undefined> {
      await clock.step(days * DAY);
      const [used, free] = [there.used, 100 - there.used].map((part) => part * 1_000_000);
      // The file system keeps the rest for root.
      await cares.diskUsageHandler(PROD, W1, spec)?.(`disk 120000000 ${free} ${used}${there.apart}\tmemory 1 1\t`);
      return cares.diskOf(PROD, W1)?.images.map(({ id, unusedMs }) => `${id.slice(7)} ${unusedMs / DAY}`);
    },
    remove: (...ids: readonly string[]) =>
      cares.removeImages(
        { cluster: PROD } as ClusterRef,
        W1,
        ids.map((id) => `sha256:${id}`),
        signal,
      ),
    deleted: () => calls.flatMap((call) => /^DELETE \/images\/sha256(?::|%3A)(\w+)/.exec(call)?.[1] ?? []),
  };
}

describe('unused service images on a server', () => {
  it.each<[string, Image, readonly object[]]>([
    ['has a tag', left('a', { RepoTags: ['app:v1'] }), []],
    ['was built there, so Docker cannot pull it again', left('a', { RepoDigests: [] }), []],
    ['has a container, even a stopped one', left('a'), [{ ImageID: 'sha256:a', State: 'exited' }]],
    ['a container references by another name', left('a'), [{ ImageID: 'sha256:x', Image: `app@${digest('a')}` }]],
  ])('do not include one that %s', async (_, image, containers) => {
    const { look, calls } = aServer([image, left('b')], containers);
    expect(await look()).toEqual(['b 0']);
    expect(calls).toContain('GET /containers/json {"all":true}');
  });

  it.each([
    ['of the classic image store, with an old API version', ['<none>:<none>']],
    ['of the containerd image store', [`app:v1@${digest('a')}`]],
  ])('are recognized in the image list %s', async (_, RepoTags) =>
    expect(await aServer([left('a', { RepoTags })]).look()).toEqual(['a 0']),
  );

  it('count as unused from when skep first sees them without a container', async () => {
    const { look, there } = aServer([left('a')]);
    await look();
    there.images = [left('a'), left('b')];
    expect(await look(3)).toEqual(['a 3', 'b 0']);
    there.containers = [{ ImageID: 'sha256:a' }];
    await look(1);
    there.containers = [];
    expect(await look(1)).toEqual(['a 0', 'b 2']);
  });

  it('are not listed if the spec does not allow removing them', async () => {
    const { look, calls } = aServer([left('a')]);
    await look();
    calls.length = 0;
    expect(await look(1, aHostsSpec())).toBeUndefined();
    expect(calls).toEqual([]);
  });
});

it('volumes are measured only on a full disk, and only a few times a day', async () => {
  const { look, there, calls, told, cares } = aServer([]);
  const measured = () => calls.filter((call) => call.startsWith('GET /system/df')).length;
  there.used = 80;
  await look();
  expect([measured(), told]).toEqual([0, []]);
  there.used = 81;
  await look();
  await look(0.1);
  expect([measured(), told]).toEqual([1, ['full', 'full']]);
  expect(cares.diskOf(PROD, W1)?.volumes).toEqual([{ name: 'db', size: 64 * GB }]);
  await look(0.2);
  expect(measured()).toBe(2);
});

it('images are still removed from a disk that is too slow to measure', async () => {
  const { look, there } = aServer([left('a')]);
  there.isSlow = true;
  expect(await look()).toEqual(['a 0']);
});

describe('removing images', () => {
  it('removes them by ID, without force and without pruning others', async () => {
    const { look, remove, deleted, calls, told, cares } = aServer([left('a'), left('b'), left('c')]);
    await look();
    expect(await remove('a', 'c')).toEqual({ ok: true, value: undefined });
    expect(deleted()).toEqual(['a', 'c']);
    expect(calls.at(-1)).toMatch(/ \{"noprune":true\}$/);
    expect(told).toEqual(['full', 'room']);
    // How full the disk is now, only the server knows.
    expect(cares.diskOf(PROD, W1)).toBeUndefined();
  });

  it('skips an image that gained a container or a tag meanwhile', async () => {
    const { look, there, remove, deleted } = aServer([left('a'), left('b'), left('c')]);
    await look();
    there.images = [left('a'), left('b', { RepoTags: ['app:mine'] }), left('c')];
    there.containers = [{ ImageID: 'sha256:a' }];
    await remove('a', 'b', 'c');
    expect(deleted()).toEqual(['c']);
  });

  it("continues if Docker refuses to remove an image, and resets that image's age", async () => {
    const { look, there, remove, deleted, told } = aServer([left('a'), left('b')]);
    await look();
    there.refuses = (id) => (id === 'sha256:a' ? 409 : null);
    expect(await remove('a', 'b')).toMatchObject({ ok: true });
    expect(deleted()).toEqual(['a', 'b']);
    expect(told).toEqual(['full', 'room']);
    expect(await look(1)).toEqual(['a 0']);
  });

  it('reports other failures, and lists the images again before retrying', async () => {
    const { look, there, remove, deleted, told, cares } = aServer([left('a'), left('b')]);
    await look();
    there.refuses = () => 500;
    expect(await remove('a', 'b')).toMatchObject({ ok: false });
    expect([deleted(), told, cares.diskOf(PROD, W1)]).toEqual([['a'], ['full'], undefined]);
  });
});

it("containerd's disk is checked if it stores the images and the volumes are on another disk", async () => {
  const { look, there, calls, told, cares } = aServer([left('a')]);
  there.used = 99;
  there.apart = '\tdisk 100 50 50 /var/lib/containerd';
  await look();
  expect(told).toEqual([]);
  there.apart = '\tdisk 100 10 90 /var/lib/containerd';
  await look();
  expect(told).toEqual(['full']);
  expect(cares.diskOf(PROD, W1)).toMatchObject({ total: 102_400, imagesAt: '/var/lib/containerd', volumes: [] });
  expect(calls.filter((call) => call.startsWith('GET /system/df'))).toEqual([]);
});

it("images are assumed to be in Docker's data directory if the server reports no other location", () => {
  expect(parseDiskSpace('disk 102400 20 80  \tnow 1766448000 \t')).toEqual({ total: 102_400, free: 20_480 });
});
