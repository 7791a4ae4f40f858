import { describe, expect, it } from 'vitest';
import { aSharedController, type Checkout, MON_FILE } from './support/projects.ts';

const [RULE, CONFIG] = ['stacks/mon/rules/more/b.yml', 'stacks/mon/c.conf'];
const stackWith = (tag: number, config = 'c.conf'): string =>
  `services: {web: {image: "web:${tag}", configs: [c], volumes: ["./rules:/etc/rules:ro"]}}\nconfigs: {c: {file: "${config}"}}\n`;

/** @param prepare runs before the commit that the controller gets */
async function aShop(isShared: boolean, prepare?: (shop: Checkout) => void) {
  const controller = aSharedController();
  const shop = controller.repository('shop', { shop: 1, mon: 1 });
  shop.write('demo.yaml', shop.text().replace('- name: mon\n', '- name: mon\n      format: Compose\n'));
  shop.write(MON_FILE, stackWith(1));
  for (const path of ['stacks/mon/rules/a.yml', RULE, CONFIG]) shop.write(path, path);
  prepare?.(shop);
  commitAll(shop);
  await shop.push();
  await shop.release();
  if (isShared) await controller.repository('blog', { blog: 1 }).release();
  return { controller, shop };
}

function commitAll(checkout: Checkout): void {
  checkout.git('add', '--all');
  checkout.commit();
}

function editEntry(checkout: Checkout): void {
  checkout.write('demo.yaml', checkout.text().replaceAll('601s', '602s'));
  commitAll(checkout);
}

describe('a release that sends the entry of a stack with files', () => {
  it("leaves a file that the controller's version of the stack file refers to", async () => {
    const { controller, shop } = await aShop(false);
    const colleague = controller.clone('shop');
    colleague.write(MON_FILE, stackWith(2));
    colleague.commit();
    await colleague.push();
    shop.git('mv', `clusters/${CONFIG}`, 'clusters/stacks/mon/d.conf');
    shop.write(MON_FILE, stackWith(1, 'd.conf'));
    editEntry(shop);
    const { output } = await shop.release();
    expect([controller.file(MON_FILE), controller.file(CONFIG)]).toEqual([stackWith(2), CONFIG]);
    expect(output).toMatch(/does not send your version of .*c.conf/);
  });

  it('lists a file that leaves with its last reference', async () => {
    const { controller, shop } = await aShop(false);
    shop.git('mv', `clusters/${CONFIG}`, 'clusters/stacks/mon/d.conf');
    shop.write(MON_FILE, stackWith(1, 'd.conf'));
    editEntry(shop);
    expect([(await shop.release()).output, controller.file(CONFIG)]).toEqual(['', '']);
    expect(shop.planned()).toContain(`file ${CONFIG}`);
  });
});
