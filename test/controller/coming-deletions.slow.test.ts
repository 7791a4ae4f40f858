import { describe, expect, it } from 'vitest';
import { createRunningLoop, MINUTE } from './support/running-loop.ts';

const GRACE = 30_000;
/** Without a hint skep lists the directory this often. */
const LISTED = 10_000;
const SECOND = 1_000;

/** A cluster that is kept, beside one whose document stays. */
async function aFleet() {
  const loop = createRunningLoop();
  const files = { prod: 'prod.yaml', other: 'other.yaml' } as const;
  for (const [name, file] of Object.entries(files)) await loop.write(file, name);
  const controller = loop.start();
  await loop.untilReady('prod', 'other');
  const isThere = (): boolean => loop.standing('prod').length > 0 && loop.standing('prod')[0] !== 'deletion marked';
  return Object.assign(loop, {
    controller,
    isThere,
    deletesIn: async () => {
      const at = (await loop.statusOf('prod'))?.deletesAt;
      return at === undefined ? null : Date.parse(at) - loop.clock.now();
    },
    async untilComing() {
      await loop.clock.until(async () => (await loop.statusOf('prod'))?.deletesAt !== undefined, MINUTE);
    },
  });
}

describe('a cluster whose spec was removed', () => {
  it.each([
    ['a resume', async (fleet: Awaited<ReturnType<typeof aFleet>>) => fleet.ask('prod', 'resume')],
    ['its expiry', async () => {}],
  ])('gets the full grace period after a pause that was ended by %s', async (_, end) => {
    const fleet = await aFleet();
    await fleet.remove('prod.yaml');
    await fleet.untilComing();
    const isTimed = end.length === 0;
    await fleet.ask('prod', 'pause', isTimed ? fleet.clock.now() + 2 * MINUTE : null);
    await fleet.clock.step(2 * MINUTE - SECOND);
    expect(await fleet.statusOf('prod')).toMatchObject({ phase: 'Paused', holds: [{ beginsDeletion: true }] });
    expect(await fleet.deletesIn()).toBeNull();
    await end(fleet);
    await fleet.untilComing();
    expect(await fleet.deletesIn()).toBeGreaterThan(GRACE - SECOND);
    await fleet.clock.step(GRACE - 2 * SECOND);
    expect(fleet.isThere()).toBe(true);
    await fleet.clock.step(2 * SECOND + LISTED);
    expect(fleet.isThere()).toBe(false);
    await fleet.controller.end();
  });

  it('is deleted immediately after a pause if the deletion is confirmed, and a new pause revokes the confirmation', async () => {
    const fleet = await aFleet();
    await fleet.remove('prod.yaml');
    await fleet.untilComing();
    await fleet.confirm('prod');
    await fleet.clock.step(LISTED);
    await fleet.ask('prod', 'pause');
    await fleet.clock.step(2 * MINUTE);
    await fleet.ask('prod', 'resume');
    await fleet.clock.step(GRACE / 2);
    expect(fleet.isThere()).toBe(true);
    await fleet.confirm('prod');
    await fleet.clock.step(LISTED + SECOND);
    expect(fleet.isThere()).toBe(false);
    await fleet.controller.end();
  });

  it('is deleted at the time in its status, even after a controller restart', async () => {
    const fleet = await aFleet();
    await fleet.remove('prod.yaml');
    await fleet.untilComing();
    const said = (await fleet.statusOf('prod'))?.deletesAt;
    await fleet.controller.end();
    const next = fleet.start('two');
    await fleet.clock.step(LISTED);
    expect((await fleet.statusOf('prod'))?.deletesAt).toBe(said);
    await fleet.clock.step(((await fleet.deletesIn()) ?? 0) + 3 * SECOND);
    expect(fleet.isThere()).toBe(false);
    await next.end();
  });

  it('gets a new grace period if the old one expired while no controller was running', async () => {
    const fleet = await aFleet();
    await fleet.remove('prod.yaml');
    await fleet.untilComing();
    await fleet.controller.end();
    await fleet.clock.step(60 * MINUTE);
    const next = fleet.start('two');
    await fleet.clock.step(GRACE - 2 * SECOND);
    expect(fleet.isThere()).toBe(true);
    await fleet.clock.step(2 * SECOND + LISTED);
    expect(fleet.isThere()).toBe(false);
    await next.end();
  });

  it('stays held across a restart, and never appears healthy in between', async () => {
    const fleet = await aFleet();
    await fleet.write('third.yaml', 'third');
    await fleet.untilReady('third');
    await fleet.remove('third.yaml');
    await fleet.clock.until(() => fleet.standing('third').length === 0, 2 * MINUTE);
    await fleet.remove('prod.yaml');
    await fleet.clock.step(2 * MINUTE);
    const held = (await fleet.statusOf('prod'))?.holds[0];
    expect(held).toMatchObject({ reason: 'DeletionHeld' });
    await fleet.controller.end();
    const next = fleet.start('two');
    for (let i = 0; i < 20; i++) {
      await fleet.clock.step(2 * SECOND);
      expect((await fleet.statusOf('prod'))?.holds[0]?.since).toBe(held?.since);
    }
    await next.end();
  });
});
