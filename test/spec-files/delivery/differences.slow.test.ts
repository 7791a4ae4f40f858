import { describe, expect, it, vi } from 'vitest';
import { SKEP } from '../../../src/model/commands.ts';
import { runAdvice } from '../../support/run-advice.ts';
import {
  aSharedController,
  copyRevertAndPush,
  MON_FILE,
  takeOffer,
  threeProjects,
  wikiWith,
} from './support/projects.ts';

const SILENT = { isRefused: false, output: '' };
const note = (pattern: RegExp) => ({ isRefused: false, output: expect.stringMatching(pattern) });

async function aShop(hasRemote = true) {
  const controller = aSharedController();
  const shop = controller.repository('shop', { engine: 1, shop: 1, mon: 1 }, hasRemote);
  await shop.push();
  await shop.release();
  return { controller, shop };
}

describe('a release', () => {
  it.each([
    ['both have a remote', true, true],
    ['the shop has no remote', false, true],
    ['the blog has no remote', true, false],
    ['neither has a remote', false, false],
  ])("does not undo another repository's setting with the revert of its copy, if %s", async (_, ofShop, ofBlog) => {
    const controller = aSharedController();
    const shop = controller.repository('shop', { shop: 1 }, ofShop);
    await shop.push();
    await shop.release();
    const blog = controller.repository('blog', { blog: 1 }, ofBlog);
    await blog.release();
    shop.commit({ engine: 2, metadata: 2 });
    await shop.release();
    blog.commit({ engine: 2, metadata: 2 });
    await blog.release();
    blog.git('revert', '--no-edit', 'HEAD');
    const result = await blog.release();
    expect(result).toEqual(note(/not change metadata \(sent by shop.*, engine \(sent by shop/));
    expect(controller.versions()).toMatchObject({ engine: 2, metadata: 2, shop: 1 });
    const differences = await blog.differences();
    expect(differences.match(/^demo: Another .* metadata .* engine /gm)).toHaveLength(1);
    expect(differences).toContain(
      ofShop ? "undoes another repository's change of metadata, engine." : 'Do not push yet',
    );
    const pushed = await runAdvice(result.output, 'skep push demo', () => blog.push());
    // Without the shop's remote, the blog looks like a clone that lacks an entry.
    expect(pushed.isRefused).toBe(!ofShop);
    if (pushed.isRefused) {
      takeOffer(pushed);
      await blog.push();
    }
    expect([controller.versions().engine, controller.versions().metadata]).toEqual([undefined, 0]);
  });

  it.each(['with skep 0.11', 'before it had a remote'])(
    'does not undo a setting with the revert of its copy, if another repository sent it %s',
    async (when) => {
      const isOlder = when === 'with skep 0.11';
      const controller = aSharedController();
      const shop = controller.repository('shop', { shop: 1 }, isOlder);
      await shop.push();
      await shop.release();
      const blog = controller.repository('blog', { blog: 1 });
      await blog.release();
      shop.commit({ engine: 2, blog: 1 });
      await (isOlder ? shop.publishAs011('shop') : shop.release());
      if (!isOlder) shop.git('remote', 'add', 'origin', `file://${shop.directory}`);
      await shop.release();
      blog.commit({ engine: 2 });
      blog.git('revert', '--no-edit', 'HEAD');
      expect([await controller.job('blog').release(), controller.versions().engine]).toEqual([
        note(/not change engine/),
        2,
      ]);
      // The shop's history has the commit that sent it.
      shop.commit({ engine: undefined });
      await controller.job('shop').release();
      expect(controller.versions().engine).toBeUndefined();
    },
  );

  it('does not undo the parts of a repository whose commits it has merged and reverted', async () => {
    const { controller, shop } = await aShop();
    const blog = controller.clone('shop');
    blog.git('remote', 'set-url', 'origin', 'file:///blog');
    blog.commit({ blog: 1 });
    await blog.release('blog');
    shop.commit({ engine: 2, mon: 2 });
    await shop.release();
    blog.git('pull', '--no-rebase', '--no-edit', shop.directory, 'main');
    blog.git('revert', '--no-edit', '--mainline=1', 'HEAD');
    const result = await blog.release('blog');
    expect(result).toEqual(note(/not change engine \(sent by shop.*stacks.mon \(sent by shop/));
    expect(controller.versions()).toMatchObject({ engine: 2, mon: 2 });
    expect(await blog.differences()).toContain("undoes another repository's change of engine, stacks.mon");
    await runAdvice(result.output, 'skep push demo', () => blog.push());
    expect(controller.versions()).toMatchObject({ engine: 1, mon: 1 });
  });

  it('does not remove a setting of the repository that it was cloned from', async () => {
    const { controller } = await aShop();
    const blog = controller.clone('shop');
    blog.git('remote', 'set-url', 'origin', 'file:///blog');
    blog.commit({ engine: undefined, blog: 1 });
    expect([await blog.release('blog'), controller.versions().engine]).toEqual([note(/not change engine/), 1]);
  });

  it("reverts a setting that a contributor's fork has pushed", async () => {
    const { controller, shop } = await aShop();
    const fork = controller.clone('shop');
    fork.git('remote', 'set-url', 'origin', 'file:///fork');
    fork.commit({ engine: 2 });
    await fork.push();
    expect(controller.versions().engine).toBe(2);
    shop.git('pull', '--ff-only', fork.directory, 'main');
    shop.git('revert', '--no-edit', 'HEAD');
    expect([await shop.release(), controller.versions().engine]).toEqual([SILENT, 1]);
  });

  it('does not repeat a reverted setting because its copy is committed late', async () => {
    const { controller, shop, blog } = await threeProjects();
    for (const engine of [2, 1]) {
      shop.commit({ engine });
      await shop.release();
    }
    blog.commit({ engine: 2 });
    expect([await controller.job('blog').release(), controller.versions().engine]).toEqual([
      note(/not change engine/),
      1,
    ]);
  });

  it('reverts its own setting in a repository without a remote', async () => {
    const { controller, shop } = await aShop(false);
    for (const engine of [2, 1]) {
      shop.edit({ engine });
      expect(await shop.release()).toEqual(SILENT);
      shop.commit();
    }
    shop.commit({ mon: undefined });
    expect([await shop.release(), controller.versions()]).toEqual([SILENT, { metadata: 0, engine: 1, shop: 1 }]);
  });

  it("takes the entry back with the code, but not a colleague's later one", async () => {
    const { controller, shop } = await aShop();
    const laptop = controller.clone('shop');
    laptop.commit({ shop: 2 });
    await laptop.release();
    laptop.git('reset', '--hard', 'HEAD~');
    expect([await laptop.release(), controller.versions().shop]).toEqual([SILENT, 1]);
    expect(laptop.planned()).toMatch(/shop.*timeout: .*2s → .*1s/);

    laptop.commit();
    await laptop.release();
    shop.commit({ shop: 3 });
    await shop.push();
    laptop.git('reset', '--hard', 'HEAD~');
    expect([await laptop.release(), controller.versions().shop]).toEqual([note(/keeps its stacks.shop/), 3]);
  });

  it('with --replace leaves an entry that no commit has', async () => {
    const { controller, shop } = await aShop();
    shop.edit({ shop: 2 });
    await shop.release();
    const clone = controller.clone('shop');
    expect(await clone.release('shop', true)).toEqual(note(/keeps its stacks.shop.*\n.* unwanted.*skep status demo$/));
    expect(await clone.differences()).not.toContain('--replace');
    await copyRevertAndPush(clone);
    expect(controller.versions().shop).toBe(1);
  });

  it('sends a file only with its entry, and names the others', async () => {
    const { controller, shop } = await aShop();
    const named = note(/not send your version of stacks\/mon\/compose.yaml \(.* sent by shop/);
    shop.write(MON_FILE, wikiWith(2));
    shop.edit({ shop: 2 });
    expect([await shop.release(), controller.file(MON_FILE)]).toEqual([named, wikiWith(0)]);
    shop.commit();
    shop.commit({ shop: 3 });
    expect([await controller.job('shop').release(), controller.layer()?.commit]).toEqual([named, null]);
    shop.commit({ mon: 2 });
    const job = controller.job('shop');
    expect([await job.release(), controller.file(MON_FILE)]).toEqual([SILENT, wikiWith(2)]);
    expect(job.planned()).toContain(`file ${MON_FILE}`);
  });

  it.each(['has no remote', 'was cloned'])(
    'leaves the entries of a repository that %s to a push, which asks',
    async (kind) => {
      const { controller, shop } = await aShop(kind === 'was cloned');
      const blog = kind === 'was cloned' ? controller.clone('shop') : controller.repository('blog', shop.versions());
      blog.git('remote', 'set-url', 'origin', 'file:///blog');
      blog.commit({ shop: undefined, mon: undefined, blog: 1 });
      const result = await blog.release('blog');
      expect(result).toEqual(note(/not remove .*stacks.mon \(sent by shop/));
      expect(await blog.differences()).toMatch(/A push removes .*stacks.mon.*, which may belong to another/);
      // As skep deploy does for a copied stack.
      expect(await blog.push({ needed: ['stacks.blog'] })).toEqual(note(/not remove .*stacks.mon/));
      expect(controller.versions()).toMatchObject({ shop: 1, mon: 1, blog: 1 });
      const confirmRemoval = vi.fn(async () => {});
      await runAdvice(result.output, 'skep push demo', () => blog.push({ confirmRemoval }));
      expect([confirmRemoval.mock.calls, controller.versions().mon]).toEqual([
        [[expect.arrayContaining(['mon'])]],
        undefined,
      ]);
    },
  );

  it("removes its own repository's entry, and so does a push, without a question", async () => {
    const { controller, shop } = await aShop();
    shop.commit({ mon: undefined });
    expect([await controller.job('shop').release(), controller.versions().mon]).toEqual([SILENT, undefined]);
    shop.commit({ shop: undefined });
    const confirmRemoval = vi.fn(async () => {});
    await shop.push({ confirmRemoval });
    expect([confirmRemoval.mock.calls, controller.versions().shop]).toEqual([[], undefined]);
  });
});

describe("a file at the path that another repository's stack uses", () => {
  const RENAMED = 'stacks/news/compose.yaml';

  /** The blog's stack `news` is the shop's `mon` under another name, and its file has been edited since. */
  async function aBlog(kind: string) {
    const { controller, shop } = await aShop();
    const blog = kind === 'a clone' ? controller.clone('shop') : controller.repository('blog', { engine: 1, mon: 1 });
    blog.git('remote', 'set-url', 'origin', 'file:///blog');
    blog.commit({ shop: undefined, blog: 1 });
    const edit = (from: string, to: string) => blog.write('demo.yaml', blog.text().replace(from, to));
    edit('name: mon', 'name: news');
    blog.write(MON_FILE, wikiWith(7));
    blog.commit();
    return { controller, shop, blog, edit };
  }

  it.each(['a clone', 'a copy'])('stays after a release from %s, until it is renamed as advised', async (kind) => {
    const { controller, blog, edit } = await aBlog(kind);
    expect(await blog.release('blog')).toEqual(note(/not send your version of stacks\/mon\/compose.yaml/));
    expect(controller.file(MON_FILE)).toBe(wikiWith(0));
    expect(await blog.differences()).toMatch(/compose.yaml \(sent by shop.* stacks.mon .* another path/);
    blog.write(RENAMED, wikiWith(7));
    edit(MON_FILE, RENAMED);
    blog.commit();
    await blog.release('blog');
    expect([controller.file(MON_FILE), controller.file(RENAMED)]).toEqual([wikiWith(0), wikiWith(7)]);
  });

  it('stays after a push, and its own repository can still change it', async () => {
    const { controller, shop, blog } = await aBlog('a copy');
    expect(await blog.push()).toEqual(note(/keeps its version of these files.*stacks\/mon\/compose.yaml/));
    expect(controller.file(MON_FILE)).toBe(wikiWith(0));
    shop.write(MON_FILE, wikiWith(2));
    await shop.push();
    expect(controller.file(MON_FILE)).toBe(wikiWith(2));
  });
});

describe('the advice for a checkout that differs', () => {
  it('is a push for a newer version, also after a release that has skipped it', async () => {
    const { controller, shop } = await aShop();
    expect(await shop.differences()).toBe('');
    shop.write(MON_FILE, wikiWith(2));
    shop.commit({ shop: 2 });
    await shop.release();
    const lines = await shop.differences();
    expect(lines).toMatch(
      /^demo: This checkout is newer than the controller's stacks\/mon\/compose.yaml \(sent by shop/,
    );
    await runAdvice(lines, 'skep push demo', () => shop.push());
    expect([await shop.differences(), controller.file(MON_FILE)]).toEqual(['', wikiWith(2)]);
  });

  it("is a release for a released stack's newer entry, whose code a push does not send", async () => {
    const { controller, shop } = await aShop();
    const previous = controller.clone('shop');
    shop.commit({ shop: 2, staging: 1 });
    await shop.release();
    await previous.release('shop', true);
    const lines = await shop.differences();
    expect(lines).toMatch(/A push sends no code.*run skep deploy .*skep push demo$/);
    await runAdvice(lines, SKEP.deploy('demo', 'shop'), () => shop.release());
    await runAdvice(lines, SKEP.deploy('demo', 'staging'), () => shop.release('staging'));
    expect([controller.versions(), await shop.differences()]).toEqual([shop.versions(), '']);
  });

  it("is also a release after the copy of a released stack's uncommitted entry", async () => {
    const { controller, shop } = await aShop();
    const experiment = controller.clone('shop');
    experiment.edit({ shop: 2 });
    await experiment.release();
    const output = await shop.differences();
    takeOffer({ output });
    shop.commit();
    shop.git('revert', '--no-edit', 'HEAD');
    await runAdvice(await shop.differences(), SKEP.deploy('demo', 'shop'), () => shop.release());
    expect([controller.versions(), await shop.differences()]).toEqual([shop.versions(), '']);
  });

  it('is a pull for a clone that is behind, and only that once it has fetched', async () => {
    const { controller, shop } = await aShop();
    const behind = controller.clone('shop');
    shop.write(MON_FILE, wikiWith(2));
    shop.commit({ engine: 2, shop: 2 });
    await shop.push();
    expect(await behind.differences()).toContain('If this clone is behind, run git pull.');
    behind.git('fetch');
    const lines = await behind.differences();
    expect(lines).toMatch(/^demo: This clone is behind .*engine .*stacks.shop .*compose.yaml .*Run: git pull$/);
    await runAdvice(lines, 'git pull', async () => behind.git('pull'));
    expect(await behind.differences()).toBe('');
  });

  it('is no copy before a pull, which that copy would undo', async () => {
    const { controller, shop, blog } = await threeProjects();
    const behind = controller.clone('shop');
    shop.commit({ engine: 2 });
    await shop.release();
    blog.commit({ metadata: 2 });
    await blog.release();
    behind.git('fetch');
    const lines = await behind.differences();
    await runAdvice(lines, 'git pull', async () => behind.git('pull'));
    takeOffer({ output: lines.includes(' cp ') ? lines : await behind.differences() });
    behind.commit();
    await behind.release();
    expect([controller.versions(), await behind.differences()]).toMatchObject([{ engine: 2, metadata: 2 }, '']);
  });

  it('is a new copy after a pull, if the clone has not fetched', async () => {
    const { controller, shop, blog } = await threeProjects();
    const behind = controller.clone('shop');
    shop.commit({ search: 1 });
    await shop.release('search');
    blog.commit({ metadata: 2 });
    await blog.release();
    expect(await behind.differences()).toMatch(/undo a pull .* again after one\. To keep the controller's version/);
    behind.commit({ metadata: 3 });
    expect((await behind.release()).output).toContain('After a pull or a merge, repeat this command');
    behind.git('pull', '--no-rebase', '--no-edit');
    takeOffer(await behind.release());
    expect(behind.versions()).toMatchObject({ metadata: 2, search: 1 });
  });

  it('says what a push would undo on an older branch of the directory that sent it, and is a pull if that is behind', async () => {
    const { controller, shop } = await aShop();
    const laptop = controller.clone('shop');
    laptop.git('checkout', '-b', 'later');
    laptop.write(MON_FILE, wikiWith(2));
    laptop.commit({ engine: 2, staging: 1 });
    await laptop.push();
    laptop.git('checkout', 'main');
    expect(await laptop.differences()).toMatch(
      /^demo: This checkout predates the controller's engine .*stacks.staging .*compose.yaml .*\n.*removes stacks.staging\. That undoes the later change of engine, [^\n]*$/,
    );
    laptop.edit({ metadata: 2 });
    expect(await laptop.differences()).toMatch(
      /sends your version of metadata, .*undoes the later change of engine, stacks.staging, .*Only if you want all of that/,
    );
    laptop.git('checkout', '--', '.');
    shop.git('pull', laptop.directory, 'later');
    laptop.git('fetch');
    expect(await laptop.differences()).toMatch(/^demo: This clone is behind .*staging .*compose.yaml .*Run: git pull$/);
  });

  it('is a push for an experiment that its directory has discarded, and for one that it has edited again', async () => {
    const { controller, shop } = await aShop();
    async function experiment(version: number): Promise<void> {
      shop.write(MON_FILE, wikiWith(version));
      shop.edit({ engine: version });
      await shop.push();
    }
    await experiment(2);
    shop.git('checkout', '--', '.');
    await runAdvice(await shop.differences(), 'skep push demo', () => shop.push());
    expect([controller.versions().engine, controller.file(MON_FILE)]).toEqual([1, wikiWith(0)]);
    await experiment(3);
    shop.write(MON_FILE, wikiWith(4));
    shop.commit({ engine: 4 });
    expect(await shop.differences()).toMatch(/^demo: This checkout is newer .*engine .*compose.yaml /);
  });

  it('says that a push removes what a commit has deleted', async () => {
    const { shop } = await aShop();
    shop.commit({ engine: undefined, mon: undefined });
    expect(await shop.differences()).toMatch(/is newer .*\n.* A push removes engine, stacks.mon\. /);
  });

  it('is --replace for the entry of an abandoned branch, and a reverted copy for its setting and file', async () => {
    const { controller } = await aShop();
    const laptop = controller.clone('shop');
    laptop.git('checkout', '-b', 'trial');
    laptop.write(MON_FILE, wikiWith(2));
    laptop.commit({ engine: 2, shop: 2 });
    await laptop.push();
    const main = controller.clone('shop');
    expect((await main.release()).output).toContain('skep deploy demo --name shop --replace');
    await runAdvice(await main.differences(), SKEP.replaceRelease('demo', 'shop'), () => main.release('shop', true));
    expect(controller.versions()).toMatchObject({ engine: 2, shop: 1 });
    expect((await main.push()).isRefused).toBe(true);
    await copyRevertAndPush(main);
    expect([controller.versions().engine, controller.file(MON_FILE), await main.differences()]).toEqual([
      1,
      wikiWith(0),
      '',
    ]);
  });

  it('is a reverted copy for an image that an abandoned branch has set, which no release takes out', async () => {
    const { controller } = await aShop();
    const laptop = controller.clone('shop');
    laptop.write('demo.yaml', laptop.text().replace(/^( *)- name: shop\n/m, '$&$1  built: {web: "acme/web:9"}\n'));
    laptop.commit();
    await laptop.push();
    const main = controller.clone('shop');
    await copyRevertAndPush(main);
    expect([controller.file('demo.yaml'), await main.differences()]).toEqual([main.text(), '']);
  });

  it("takes one line for another repository's settings, and its copy leaves a preview alone", async () => {
    const { controller, shop, blog } = await threeProjects();
    const preview = controller.clone('shop');
    preview.edit({ preview: 1 });
    await preview.release('preview');
    blog.commit({ engine: 2, metadata: 2 });
    await blog.release();
    expect((await shop.differences()).split('\n')).toEqual([
      expect.stringMatching(/Another repository has changed metadata \(sent by blog.*, engine \(sent by blog/),
      expect.stringMatching(/also has stacks.preview .*skep push demo --remove-stack preview$/),
    ]);
    await copyRevertAndPush(shop);
    expect(controller.versions()).toMatchObject({ engine: 1, metadata: 0, preview: 1, blog: 1 });
  });

  it.each(['release', 'push'] as const)("has no preview's entry in the copy that a %s offers", async (command) => {
    const { controller, shop } = await aShop();
    const colleague = controller.clone('shop');
    colleague.commit({ engine: 2 });
    await colleague.push();
    colleague.edit({ preview: 1 });
    await colleague.release('preview');
    takeOffer(await shop[command]());
    expect(shop.versions()).toEqual({ metadata: 0, engine: 2, shop: 1, mon: 1 });
    expect((await shop[command]()).output).toMatch(/^The controller keeps its stacks.preview .*skep status demo$/);
  });

  it("undoes no setting or file of another repository together with its own repository's", async () => {
    const { controller, shop } = await aShop();
    const blog = controller.repository('blog', { blog: 1, mon: 1 });
    await blog.release();
    shop.write(MON_FILE, wikiWith(2));
    shop.commit();
    await shop.push();
    const abandoned = controller.clone('blog');
    abandoned.commit({ metadata: 2 });
    await abandoned.release();
    takeOffer({ output: await blog.differences() });
    expect([blog.versions(), blog.read(MON_FILE)]).toEqual([{ metadata: 2, blog: 1, mon: 1 }, wikiWith(0)]);
    blog.commit();
    blog.git('revert', '--no-edit', 'HEAD');
    await blog.release();
    expect(controller.versions()).toMatchObject({ metadata: 0, engine: 1 });
    const output = await blog.differences();
    expect(output).toMatch(/^demo: Another .* engine .*compose.yaml .*cp /);
    takeOffer({ output });
    blog.commit();
    blog.git('revert', '--no-edit', 'HEAD');
    expect(await blog.differences()).toMatch(
      /A push removes engine\. That undoes another repository's change of engine, /,
    );
  });

  it('keeps the edits that were not committed', async () => {
    const { controller, shop } = await aShop();
    const abandoned = controller.clone('shop');
    abandoned.commit({ engine: 2 });
    await abandoned.release();
    shop.edit({ staging: 1 });
    await shop.release('staging');
    shop.edit({ engine: 3 });
    expect(await shop.differences()).toContain('Commit any edits first');
    shop.commit();
    await copyRevertAndPush(shop);
    expect(controller.versions()).toMatchObject({ engine: 3, staging: 1 });
  });

  it("is no plain push while that would undo another repository's setting", async () => {
    const { shop, blog } = await threeProjects();
    shop.commit({ engine: 2 });
    await shop.release();
    blog.commit({ engine: 2 });
    blog.commit({ engine: 1, blog: 2 });
    expect(await blog.differences()).toMatch(
      /newer than the controller's stacks.blog .*\n.* another repository's change of engine\. .*Only if you want all of that/,
    );
  });

  it('is one push, with all of its effects, if several differences lead to it', async () => {
    const { shop, blog } = await threeProjects();
    shop.commit({ engine: 2 });
    await shop.release();
    blog.commit({ engine: 2 });
    blog.commit({ engine: 1 });
    blog.git('checkout', '-b', 'later');
    blog.commit({ metadata: 2 });
    await blog.release();
    blog.git('checkout', 'main');
    const lines = (await blog.differences()).split('\n');
    expect(lines.filter((line) => line.includes('skep push'))).toEqual([
      expect.stringMatching(/later change of metadata\. That undoes another repository's change of engine\./),
    ]);
  });

  it("ends its own copy's steps before a push that would undo another repository's setting", async () => {
    const { controller, shop, blog } = await threeProjects();
    shop.commit({ engine: 2 });
    await shop.release();
    blog.commit({ engine: 2 });
    blog.commit({ engine: 1 });
    const abandoned = controller.clone('blog');
    abandoned.commit({ metadata: 2 });
    await abandoned.release();
    const output = await blog.differences();
    expect(output).not.toContain('skep push');
    takeOffer({ output });
    blog.commit();
    blog.git('revert', '--no-edit', 'HEAD');
    takeOffer({ output: await blog.differences() });
    blog.commit();
    await runAdvice(await blog.differences(), 'skep push demo', () => blog.push());
    expect([controller.versions(), await blog.differences()]).toMatchObject([{ engine: 2, metadata: 0 }, '']);
  });

  it.each(['blog', 'shop'])('is one copy for a removed entry and its file, in a clone of the %s', async (project) => {
    const { controller, shop } = await aShop();
    const clone = project === 'shop' ? controller.clone('shop') : controller.repository('blog', { ...shop.versions() });
    shop.commit({ mon: undefined });
    await shop.push();
    const output = await clone.differences();
    expect(output).toMatch(/^[^\n]* stacks.mon \(removed by shop[^\n]*compose.yaml \(absent\)[^\n]* cp [^\n]*$/);
    takeOffer({ output });
    expect(await clone.differences()).toBe('');
  });

  it("says that a push replaces another repository's file", async () => {
    const { controller, shop } = await aShop();
    const blog = controller.repository('blog', { ...shop.versions() });
    shop.write(MON_FILE, wikiWith(2));
    shop.commit();
    await shop.push();
    takeOffer({ output: await blog.differences() });
    blog.commit();
    blog.git('revert', '--no-edit', 'HEAD');
    expect(await blog.differences()).toContain(`That undoes another repository's change of ${MON_FILE}.`);
  });

  it('is a remote for the repository whose entry blocks a push', async () => {
    const { controller, shop } = await aShop();
    const blog = controller.repository('blog', { engine: 1, blog: 1 }, false);
    await blog.release();
    expect(await shop.differences()).toMatch(/also has stacks.blog .*A push is refused.*give that a git remote/);
    blog.git('remote', 'add', 'origin', 'file:///blog');
    await blog.release();
    expect([await shop.differences(), await shop.push()]).toEqual(['', SILENT]);
  });

  it('omits secrets and ignored files, but not a committed env file', async () => {
    const { shop } = await aShop();
    const compose = `services: {web: {image: web, env_file: [tag.env, local.env], secrets: [key], configs: [site, own]}}
secrets: {key: {file: key.txt}}
configs: {site: {file: site.conf}, own: {file: own.conf}}
`;
    const write = (text: string) => {
      for (const name of ['tag.env', 'local.env', 'key.txt', 'site.conf', 'own.conf'])
        shop.write(`stacks/mon/${name}`, text);
    };
    shop.write(MON_FILE, compose);
    shop.write('.gitignore', 'own.conf\n');
    write('A=1\n');
    shop.git('add', '--all', '--', '.', ':!*local.env');
    shop.commit();
    await shop.push();
    write('A=2\n');
    expect((await shop.differences()).match(/stacks\/mon\/\S+(?= \()/g)?.sort()).toEqual([
      'stacks/mon/site.conf',
      'stacks/mon/tag.env',
    ]);
  });
});
