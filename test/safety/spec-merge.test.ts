import { expect, it } from 'vitest';
import { aSharedController, MON_FILE, wikiWith } from '../spec-files/delivery/support/projects.ts';

it("a release changes neither another repository's setting or entry, nor the file of a part that it does not send", async () => {
  const controller = aSharedController();
  const shop = controller.repository('shop', { engine: 1, shop: 1, mon: 1 }, false);
  await shop.push();
  const blog = controller.repository('blog', { ...shop.versions(), blog: 1 });
  blog.commit({ engine: undefined, shop: undefined, mon: undefined });
  await blog.release();
  shop.write(MON_FILE, wikiWith(2));
  shop.edit({ shop: 2 });
  await shop.release();
  expect([controller.versions(), controller.file(MON_FILE)]).toEqual([
    { metadata: 0, engine: 1, shop: 2, mon: 1, blog: 1 },
    wikiWith(0),
  ]);
});
