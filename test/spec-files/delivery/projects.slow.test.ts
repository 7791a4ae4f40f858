import { describe, expect, it, vi } from 'vitest';
import { CliError } from '../../../src/base/exit.ts';
import { readLastPush } from '../../../src/spec-files/delivery/last-push.ts';
import { aSharedController, takeOffer, threeProjects, WIKI_FILE, wikiWith } from './support/projects.ts';

const SILENT = { isRefused: false, output: '' };
const refusal = (pattern: RegExp) => ({ isRefused: true, output: expect.stringMatching(pattern) });
const note = (pattern: RegExp) => ({ isRefused: false, output: expect.stringMatching(pattern) });

describe('repositories that share a cluster', () => {
  it('each change their own parts, and leave nothing that skep 0.11 would take for its own', async () => {
    const { controller, shop, blog, wiki } = await threeProjects();
    shop.commit({ shop: 2, engine: 2 });
    blog.commit({ blog: 2, metadata: 2 });
    expect(await controller.job('shop').release()).toEqual(SILENT);
    expect(await blog.release()).toEqual(note(/^The controller keeps its engine \(sent by shop/));
    expect([controller.layer()?.commit, (await readLastPush('demo', blog.paths))?.own]).toEqual([null, {}]);
    wiki.write(WIKI_FILE, wikiWith(2));
    wiki.commit({ engine: 2, metadata: 2 });
    expect((await controller.job('wiki').push()).isRefused).toBe(false);
    expect(Object.entries(controller.versions()).join(' ')).toBe('metadata,2 engine,2 shop,2 staging,1 blog,2 wiki,1');
    expect([controller.file(WIKI_FILE), controller.layer()?.commit]).toEqual([wikiWith(2), null]);
    expect(await blog.push({ needed: ['engine'] })).toEqual(refusal(/engine \(sent by shop/));
  });

  it('refuse the second edit of a part, with advice that retains the other edits', async () => {
    const { controller, shop, blog } = await threeProjects();
    shop.commit({ engine: 2 });
    await shop.release();
    blog.commit({ engine: 3, blog: 3 });
    const refused = await blog.release();
    expect(refused).toEqual(refusal(/changed engine \(sent by shop.*\n {2}engine.version: 28.5.2 → 28.5.3\nNothing/));
    expect(refused.output + (await blog.push()).output).not.toContain('--force');
    takeOffer(refused);
    blog.commit();
    blog.commit({ engine: 3 });
    expect(await blog.release()).toEqual(SILENT);
    expect(controller.versions()).toMatchObject({ engine: 3, blog: 3, wiki: 1 });
    // For a push, a revert is an edit, although the controller once had that version.
    shop.commit({ engine: 1 });
    expect(await controller.job('shop').release()).toEqual(note(/not change engine \(sent by blog.*skep status demo$/));
    expect([(await shop.push()).isRefused, controller.versions().engine]).toEqual([true, 3]);
  });

  it("do not repeat an edit after another one's revert, because a rebase has given its commit a later date", async () => {
    const { controller, blog, wiki } = await threeProjects();
    blog.commit({ engine: 2 });
    await blog.release();
    wiki.commit({ engine: 2 });
    wiki.commit({ engine: 1 });
    await wiki.push();
    expect(controller.versions().engine).toBe(1);
    blog.git('commit', '--amend', '--no-edit');
    expect((await blog.release()).output).toContain('engine');
    expect(controller.versions().engine).toBe(1);
  });

  it('remove only their own entries, which a stale copy does not bring back', async () => {
    const { controller, shop, blog } = await threeProjects();
    blog.commit({ shop: 2 });
    await blog.push();
    blog.commit({ shop: undefined });
    expect(await blog.push()).toEqual(note(/keeps stacks.shop, because only/));
    shop.commit({ staging: undefined });
    await shop.push();
    blog.commit({ blog: 2 });
    await blog.push();
    expect(controller.versions()).toEqual({ metadata: 0, engine: 1, shop: 2, blog: 2, wiki: 1 });

    const confirmRemoval = vi.fn(async () => {}).mockRejectedValueOnce(new CliError('declined'));
    await shop.push({ force: true, confirmRemoval });
    expect([confirmRemoval.mock.calls, controller.versions().blog]).toEqual([[[['blog', 'wiki']]], 2]);
    await shop.push({ force: true, confirmRemoval });
    expect(controller.file('demo.yaml')).toBe(shop.text());
    expect([await controller.clone('wiki').push(), controller.versions().wiki]).toEqual([SILENT, 1]);
    await shop.publishAs011();
    await controller.clone('wiki').push({ needed: ['stacks.wiki'] });
    expect(controller.versions().wiki).toBe(1);
  });

  it('are told to push a domain that one commit moves between two released stacks', async () => {
    const { controller, shop } = await threeProjects();
    const text = `${shop.text()}  https: {acme: {email: ops@shop.test}}\n`;
    function route(stack: string): void {
      shop.write(
        'demo.yaml',
        text.replace(`name: ${stack}\n`, '$&      routes: [{host: shop.test, service: web, port: 80}]\n'),
      );
      shop.commit();
    }
    route('staging');
    await shop.release('staging');
    route('shop');
    expect(await shop.release()).toEqual(
      refusal(/duplicate "shop.test".*stacks.staging too, first check .* run: skep push demo$/s),
    );
    expect([await shop.push(), await shop.release()]).toEqual([SILENT, SILENT]);
    expect(controller.spec()?.spec.stacks?.map(({ routes = [] }) => routes.length)).toEqual([1, 0, 0, 0]);
  });

  it("depend on another one's later stack through a copy of its entry", async () => {
    const { controller, shop, wiki } = await threeProjects();
    const [, entry = ''] = wiki.text().split('stacks:\n');
    shop.write('demo.yaml', shop.text().replace('    - name: shop\n', `${entry}$&      after: [wiki]\n`));
    shop.commit();
    expect([await shop.release(), await shop.isAwaited(), await wiki.push()]).toEqual([SILENT, true, SILENT]);
    expect(Object.keys(controller.versions()).join(' ')).toBe('metadata engine wiki shop staging blog');
    expect([controller.file(WIKI_FILE), await wiki.isAwaited()]).toEqual([wikiWith(0), true]);
  });

  it('do not lose a released stack to a fork that deletes its entry', async () => {
    const { controller } = await threeProjects();
    const fork = controller.clone('shop');
    fork.git('remote', 'set-url', 'origin', 'file:///fork');
    fork.commit({ shop: undefined, staging: undefined, fork: 1 });
    await fork.release('fork');
    expect(controller.versions()).toMatchObject({ shop: 1, staging: 1, fork: 1 });
  });

  it('keep releasing after skep 0.11 has forgotten their spec', async () => {
    const controller = aSharedController();
    const shop = controller.repository('shop', { engine: 1, shop: 1 });
    await shop.publishAs011('shop');
    const blog = controller.repository('blog', { engine: 2, shop: 1, blog: 1 });
    for (let n = 2; n < 24; n++) {
      blog.edit({ blog: n });
      await blog.publishAs011(n === 23 ? 'blog' : undefined);
    }
    blog.commit({ shop: undefined });
    expect(await blog.push()).toEqual(note(/keeps stacks.shop/));
    for (const version of [2, 3]) {
      shop.commit({ shop: version });
      expect(await controller.job('shop').release()).toEqual(note(/keeps its engine/));
    }
    expect(controller.versions()).toMatchObject({ engine: 2, shop: 3, blog: 23 });
  });

  it('do not lose their entries when the controller starts to follow one of them', async () => {
    const { controller, wiki } = await threeProjects();
    const refused = await wiki.planGit();
    expect(refused).toEqual(refusal(/other repositories: stacks.shop, stacks.staging, stacks.blog\./));
    takeOffer(refused);
    wiki.commit();
    expect([await wiki.planGit(), wiki.versions()]).toEqual([SILENT, controller.versions()]);
  });

  it('keep a stack file from skep 0.11 once its repository has changed the entry', async () => {
    const controller = aSharedController();
    const wiki = controller.repository('wiki', { wiki: 1 });
    await wiki.publishAs011();
    wiki.commit({ wiki: 2 });
    await wiki.push();
    const blog = controller.repository('blog', { wiki: 2, blog: 1 });
    blog.commit({ wiki: undefined });
    expect([await blog.release(), controller.versions().wiki]).toEqual([note(/keeps stacks.wiki/), 2]);
  });

  it('remove a stack file from skep 0.11 only where its Compose file has been', async () => {
    const { controller, blog, wiki } = await threeProjects(true);
    blog.commit({ wiki: 1, blog: 2 });
    await blog.publishAs011('blog');
    blog.commit({ wiki: undefined });
    const kept = note(/keeps stacks.wiki/);
    expect([await controller.job('blog').release(), await blog.push(), await blog.push()]).toEqual([kept, kept, kept]);
    expect([controller.versions().wiki, controller.file(WIKI_FILE)]).toEqual([1, wikiWith(0)]);
    wiki.git('rm', `clusters/${WIKI_FILE}`);
    wiki.commit({ wiki: undefined, blog: undefined });
    await controller.job('wiki').push();
    expect(controller.versions()).not.toHaveProperty('wiki');
  });

  it('can still release with skep 0.11 after a merge of all their edits', async () => {
    const { shop, wiki } = await threeProjects();
    shop.commit({ shop: 2 });
    await shop.release();
    expect([await shop.isEarlierFor011(), await wiki.isEarlierFor011()]).toEqual([true, true]);
    shop.commit({ shop: 3, staging: 3 });
    await shop.release();
    expect(await shop.isEarlierFor011()).toBe(false);
  });

  it('replace no spec that they cannot read', async () => {
    const { controller, shop, blog } = await threeProjects();
    blog.edit({ wiki: 1 });
    blog.write('demo.yaml', `${blog.text()}  laterField: true\n`);
    blog.commit();
    await blog.publishAs011();
    const before = controller.layer();
    expect(await shop.release()).toEqual(refusal(/cannot read.*demo.yaml:\d+:\d+.*laterField.*upgrade/s));
    const pushed = await shop.push();
    expect([pushed, controller.layer()]).toEqual([refusal(/cannot read/), before]);
    expect(pushed.output).not.toContain('--force');
    blog.edit({});
    expect([await blog.push(), await shop.release()]).toEqual([SILENT, SILENT]);
  });
});

describe('a staging branch', () => {
  it('sends only its entry, and production sends the rest after the merge', async () => {
    const { controller, shop } = await threeProjects();
    shop.git('checkout', '-b', 'staging');
    shop.commit({ engine: 2, shop: 2, staging: 2 });
    shop.git('checkout', 'main');
    const job = controller.job('shop', 'staging');
    expect(await job.release('staging', true)).toEqual(
      note(/changes to engine, stacks.shop in .*merged.*skep status demo$/),
    );
    expect([await job.isAwaited(), (await shop.push()).isRefused]).toEqual([true, false]);
    expect(controller.versions()).toMatchObject({ engine: 1, shop: 1, staging: 2 });

    shop.git('checkout', '-b', 'other');
    shop.commit({ staging: 3 });
    const other = controller.job('shop', 'other');
    // `guardRelease`, which this fixture omits, requires `--replace` from a branch that lacks the current release.
    expect(await other.release('staging', true)).toEqual(SILENT);
    shop.git('checkout', 'main');
    shop.git('merge', '--squash', 'staging');
    shop.commit();
    await controller.job('shop').release();
    expect(controller.versions()).toMatchObject({ engine: 2, shop: 2, staging: 3 });
  });
});

describe('a single project', () => {
  it('does not call a missing part an earlier version', async () => {
    const controller = aSharedController();
    const shop = controller.repository('shop', { shop: 1 });
    const behind = controller.clone('shop');
    shop.commit({ engine: 2 });
    await shop.push();
    expect(await behind.release()).toEqual(note(/keeps its engine .*demo.yaml predates that\./));
  });

  it('sends its file byte for byte, and refuses the push of a clone that is behind', async () => {
    const controller = aSharedController();
    const shop = controller.repository('shop', { shop: 1 });
    await shop.push();
    const behind = controller.clone('shop');
    shop.edit({ engine: 2, shop: 2 });
    shop.write('demo.yaml', `# Production\n${shop.text()}`);
    shop.commit();
    await shop.release();
    expect(await behind.push()).toEqual(refusal(/Pull or merge.*--force/));
    expect(await behind.isAwaited()).toBe(false);
    expect([controller.file('demo.yaml'), controller.layer()?.commit]).toEqual([
      shop.text(),
      shop.git('rev-parse', 'HEAD'),
    ]);
  });
});
