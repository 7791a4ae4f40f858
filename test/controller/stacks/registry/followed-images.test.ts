import { describe, expect, it } from 'vitest';
import { createFollowedImages } from '../../../../src/controller/stacks/registry/followed-images.ts';
import type { TagLookupResult } from '../../../../src/controller/stacks/registry/registry-api.ts';
import { createFakeClock } from '../../../support/fake-clock.ts';

const MINUTE = 60_000;
const context = { recordedDigests: {}, isInsecure: () => false, signal: new AbortController().signal };

/** A registry in which `tags` lead where the test says. */
function harness() {
  const clock = createFakeClock();
  const tags: Record<string, TagLookupResult> = {};
  const asked: string[] = [];
  let logins = 0;
  const followed = createFollowedImages(
    async ({ image }) => {
      asked.push(image);
      return tags[image] ?? { ok: false, why: 'r.test has none', waitMs: 0 };
    },
    async () => ({}),
    { clock, random: () => 0.5, stampOfLogins: () => String(logins) },
  );
  /** What happens after so many minutes, when the controller asks now and then. */
  async function later(minutes: number): Promise<readonly string[]> {
    asked.length = 0;
    await clock.step(minutes * MINUTE);
    followed.changed();
    await new Promise((resolve) => setImmediate(resolve));
    return followed.changed();
  }
  function logIn(): void {
    logins += 1;
  }
  return { clock, tags, asked, followed, later, logIn };
}
const leadsTo = (digest: string): TagLookupResult => ({ ok: true, digest });

describe('a followed image', () => {
  it('is resolved immediately and then every five minutes, and a change is reported once', async () => {
    const { tags, asked, followed, later } = harness();
    tags['r.test/web:main'] = leadsTo('one');
    const follow = () => followed.follow('demo shop', ['r.test/web:main'], context);
    expect(await follow()).toEqual({ digests: { 'r.test/web:main': 'one' }, notices: [] });
    expect(await later(4)).toEqual([]);
    expect(asked).toEqual([]);
    tags['r.test/web:main'] = leadsTo('two');
    expect(await later(1)).toEqual(['demo shop']);
    expect(asked).toEqual(['r.test/web:main']);
    expect((await follow()).digests).toEqual({ 'r.test/web:main': 'two' });
    expect(await later(0)).toEqual([]);
  });

  it('retains the recorded digest while its registry returns errors, reports why, and backs off', async () => {
    const { tags, asked, followed, later } = harness();
    const recordedDigests = { 'r.test/web:main': 'one' };
    const follow = () => followed.follow('demo shop', ['r.test/web:main'], { ...context, recordedDigests });
    expect((await follow()).digests).toEqual(recordedDigests);
    expect(asked).toEqual([]);
    expect(await later(0)).toEqual(['demo shop']);
    expect(await follow()).toEqual({
      digests: recordedDigests,
      notices: ['skep cannot follow its images: r.test has none'],
    });
    await later(5);
    expect(asked).toHaveLength(1);
    await later(5);
    expect(asked).toHaveLength(0);
    tags['r.test/web:main'] = leadsTo('two');
    expect(await later(5)).toEqual(['demo shop']);
    expect(await follow()).toEqual({ digests: { 'r.test/web:main': 'two' }, notices: [] });
  });

  it('waits with all other images of a registry that is rate limiting', async () => {
    const { tags, asked, followed, later } = harness();
    const images = ['r.test/a', 'r.test/b', 'other.test/c'];
    for (const image of images) tags[image] = leadsTo('one');
    await followed.follow('demo shop', images, context);
    tags['r.test/a'] = { ok: false, why: 'too many requests', waitMs: 30 * MINUTE };
    await later(5);
    expect(asked.sort()).toEqual(['other.test/c', 'r.test/a']);
    await later(29);
    expect(asked).toEqual(['other.test/c']);
    tags['r.test/a'] = leadsTo('one');
    await later(1);
    expect(asked.sort()).toEqual(['r.test/a', 'r.test/b']);
  });

  it('is resolved immediately after a retry or a new login', async () => {
    const { tags, asked, followed, later, logIn } = harness();
    tags['r.test/web'] = { ok: false, why: 'r.test rejected the credentials', waitMs: 0 };
    const follow = (retriedAt: number) => followed.follow('demo shop', ['r.test/web'], { ...context, retriedAt });
    await follow(1);
    await follow(1);
    await later(0);
    expect(asked).toEqual([]);
    await follow(2);
    await later(0);
    expect(asked).toEqual(['r.test/web']);
    tags['r.test/web'] = leadsTo('one');
    logIn();
    expect(await later(0)).toEqual(['demo shop']);
    expect(asked).toEqual(['r.test/web']);
  });

  it('is forgotten with its stack', async () => {
    const { tags, asked, followed, later } = harness();
    tags['r.test/web'] = leadsTo('one');
    await followed.follow('demo shop', ['r.test/web'], context);
    followed.forget('demo shop');
    await later(60);
    expect(asked).toEqual([]);
  });
});
