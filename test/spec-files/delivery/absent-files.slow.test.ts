import { describe, expect, it } from 'vitest';
import { runAdvice } from '../../support/run-advice.ts';
import { aSharedController, type Checkout, copyRevertAndPush, MON_FILE } from './support/projects.ts';

const [RULE, CONFIG, USERS] = ['stacks/mon/rules/more/b.yml', 'stacks/mon/c.conf', 'stacks/mon/rules/htpasswd'];
const UNCERTAIN = /^demo: skep cannot tell whether \S+more\/b.yml was deleted here, or is not checked out/;
const stackWith = (tag: number, config = 'c.conf'): string =>
  `services: {web: {image: "web:${tag}", configs: [c], volumes: ["./rules:/etc/rules:ro"]}}\nconfigs: {c: {file: "${config}"}}\n`;

/** @param prepare runs before the commit that the controller gets */
async function aShop(isShared: boolean, prepare?: (shop: Checkout) => void) {
  const controller = aSharedController();
  const shop = controller.repository('shop', { shop: 1, mon: 1 });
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
    expect(shop.planned()).toContain(`file ${CONFIG}: removed`);
  });
});

describe.each([
  ['one repository', false],
  ['two repositories', true],
])('a file that only the controller has, with %s', (_, isShared) => {
  /** Returns the next steps. */
  async function renameMount(shop: Checkout): Promise<string> {
    expect(await shop.differences()).toContain('rename the mounted directory, and run skep status demo');
    shop.git('mv', 'clusters/stacks/mon/rules', 'clusters/stacks/mon/rules2');
    shop.write(MON_FILE, stackWith(1).replace('./rules', './rules2'));
    shop.commit();
    return shop.differences();
  }

  it('is named if main has deleted it, and leaves only with the advised steps', async () => {
    const { controller, shop } = await aShop(isShared);
    shop.git('mv', `clusters/${RULE}`, 'clusters/stacks/mon/rules/new.yml');
    shop.commit();
    const { output } = await controller.job('shop').release();
    expect(output).toMatch(/new.yml \(the controller lacks it\).*b.yml \(/);
    editEntry(shop);
    expect((await controller.job('shop').release()).output).toMatch(/your version of \S+b.yml \(/);
    if (isShared) await shop.push();
    expect(controller.file(RULE)).toBe(RULE);
    const lines = isShared ? await renameMount(shop) : await shop.differences();
    expect(lines).toMatch(/A push removes .*b.yml/);
    await runAdvice(lines, 'skep push demo', () => shop.push());
    expect([controller.file(RULE), await shop.differences()]).toEqual(['', '']);
    expect('blog' in controller.versions()).toBe(isShared);
  });

  it('leaves with the advised steps if an abandoned branch has sent it', async () => {
    const { controller, shop } = await aShop(isShared);
    const [extra, laptop] = ['stacks/mon/rules/other/x.yml', controller.clone('shop')];
    laptop.write(extra, 'x');
    commitAll(laptop);
    await laptop.push();
    expect((await controller.job('shop').release()).output).toContain('other/x.yml (');
    if (isShared) await renameMount(shop);
    expect([(await shop.push()).isRefused, controller.file(extra)]).toEqual([true, 'x']);
    await copyRevertAndPush(shop);
    expect([controller.file(extra), await shop.differences()]).toEqual(['', '']);
  });

  it('stays and is named if main has deleted it, but still refers to it', async () => {
    const { controller, shop } = await aShop(isShared);
    shop.git('rm', `clusters/${CONFIG}`);
    shop.commit();
    expect((await controller.job('shop').release()).output).toContain('c.conf (');
    await shop.push();
    expect(await shop.differences()).toMatch(/A push keeps \S+c.conf .*remove the reference/);
    shop.write(MON_FILE, stackWith(1, 'rules/a.yml'));
    shop.commit();
    await runAdvice(await shop.differences(), 'skep push demo', () => shop.push());
    expect([controller.file(CONFIG), await shop.differences()]).toEqual(['', '']);
  });

  it('is named with both possible causes in a sparse checkout, until that is complete', async () => {
    const { controller } = await aShop(isShared);
    const clone = controller.clone('shop');
    clone.git('sparse-checkout', 'set', 'clusters/stacks/mon/rules/other');
    expect(await clone.differences()).toMatch(UNCERTAIN);
    clone.git('sparse-checkout', 'disable');
    expect(await clone.differences()).toBe('');
  });

  it('is named with both possible causes if its submodule is empty, and no release deletes it', async () => {
    const { controller, shop } = await aShop(isShared, (first) => {
      first.git('-C', 'clusters/stacks/mon/rules/more', 'init');
      first.git('-C', 'clusters/stacks/mon/rules/more', 'add', '--all');
      first.git('-C', 'clusters/stacks/mon/rules/more', 'commit', '--message', 'Rules');
    });
    editEntry(shop);
    const job = controller.job('shop');
    expect([(await job.release()).output, controller.file(RULE)]).toEqual([expect.stringContaining('b.yml ('), RULE]);
    expect(await job.differences()).toMatch(UNCERTAIN);
  });

  it('stays if git ignores it, and a clone without it releases and then pushes', async () => {
    const { controller, shop } = await aShop(isShared, (first) => {
      first.write('.gitignore', 'htpasswd\n');
      first.write(USERS, 'ann');
    });
    editEntry(shop);
    const job = controller.job('shop');
    await job.release();
    expect([(await job.push()).isRefused, controller.file(USERS), await job.differences()]).toEqual([false, 'ann', '']);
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
