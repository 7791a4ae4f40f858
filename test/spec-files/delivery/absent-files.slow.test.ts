import { describe, expect, it } from 'vitest';
import { aSharedController, type Checkout, MON_FILE } from './support/projects.ts';

const [RULE, CONFIG, USERS] = ['stacks/mon/rules/more/b.yml', 'stacks/mon/c.conf', 'stacks/mon/rules/htpasswd'];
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

describe.each([
  ['one repository', false],
  ['two repositories', true],
])('a file of a mounted directory, with %s', (_, isShared) => {
  it('stays and is named if a sparse checkout lacks it', async () => {
    const { controller } = await aShop(isShared);
    const clone = controller.clone('shop');
    clone.git('sparse-checkout', 'set', 'clusters/stacks/mon/rules/other');
    const lines = await clone.differences();
    const { isRefused, output } = await clone.push();
    expect([isRefused, controller.file(RULE)]).toEqual([false, RULE]);
    expect(output).toMatch(/keeps .*more\/b.yml/);
    expect(lines).toMatch(/^demo: .*more\/b.yml.* not compared[^\n]*$/);
  });

  it('stays and is named if its submodule is not checked out', async () => {
    const { controller } = await aShop(isShared, (shop) => {
      shop.git('-C', 'clusters/stacks/mon/rules/more', 'init');
      shop.git('-C', 'clusters/stacks/mon/rules/more', 'add', '--all');
      shop.git('-C', 'clusters/stacks/mon/rules/more', 'commit', '--message', 'Rules');
    });
    const job = controller.job('shop');
    expect((await job.release()).output).toContain('more/b.yml');
    const lines = await job.differences();
    expect([(await job.push()).isRefused, controller.file(RULE)]).toEqual([false, RULE]);
    expect(lines).toMatch(/^demo: .*more\/b.yml.* not compared[^\n]*$/);
  });

  it("stays if only the sender's clone ignores it", async () => {
    const { controller } = await aShop(isShared, (shop) => {
      shop.write('../.git/info/exclude', 'htpasswd\n');
      shop.write(USERS, 'ann');
    });
    const job = controller.job('shop');
    const lines = await job.differences();
    await job.push();
    expect(controller.file(USERS)).toBe('ann');
    expect(lines).toMatch(/another version of .*htpasswd/);
  });

  it('stays if git ignores it, and a clone without it releases and then pushes', async () => {
    const { controller, shop } = await aShop(isShared, (first) => {
      first.write('.gitignore', 'htpasswd\n');
      first.write(USERS, 'ann');
    });
    editEntry(shop);
    const job = controller.job('shop');
    await job.release();
    expect([(await job.push()).isRefused, controller.file(USERS)]).toEqual([false, 'ann']);
  });
});

describe('a stack with a submodule', () => {
  it('does not make the status compare the files that git ignores', async () => {
    const inModule = (shop: Checkout, ...args: string[]) => shop.git('-C', 'clusters/stacks/mon/rules/more', ...args);
    const { controller, shop } = await aShop(false, (first) => {
      first.write('.gitignore', 'htpasswd\n');
      first.write(USERS, 'ann');
      inModule(first, 'init');
      inModule(first, 'add', '--all');
      inModule(first, 'commit', '--message', 'Rules');
    });
    shop.write(USERS, 'ben');
    shop.write(RULE, 'new');
    inModule(shop, 'commit', '--all', '--message', 'Rules');
    editEntry(shop);
    const lines = await shop.differences();
    await shop.release();
    expect([controller.file(RULE), controller.file(USERS)]).toEqual(['new', 'ann']);
    expect(lines).not.toContain('htpasswd');
  });
});

describe('a release that cannot compare the files of another stack', () => {
  it('says so', async () => {
    const { controller, shop } = await aShop(false);
    shop.write(MON_FILE, stackWith(2, '../../../c.conf'));
    shop.commit();
    const result = await controller.job('shop').release();
    expect(result).toEqual({ isRefused: false, output: expect.stringMatching(/were not compared .*c\.conf/) });
  });
});
