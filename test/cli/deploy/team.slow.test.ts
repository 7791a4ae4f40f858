// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of Compose files
import { execFileSync } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { PUSHED_PATHS } from '../../../src/model/installed/routes.ts';
import { rollbackRequestOf } from '../../../src/model/stack.ts';
import { encodeFile, filterFiles } from '../../../src/spec-files/delivery/cluster-files.ts';
import { specOf } from '../support/compose-project.ts';
import { aProjectWithController } from '../support/deploy-controller.ts';
import { aReleasedTeam, aTeam, composeWith, DEVELOPMENT_ENV, PRODUCTION_ENV, type Team } from '../support/team.ts';

async function pushCode(author: Team['ana'], code: number): Promise<void> {
  await author.commit(`Change ${code}`, { 'compose.yaml': composeWith(code) });
  author.git('push');
}
const withTimeout = (text: string, minutes: number): string =>
  text.replace(/ *timeout: .*\n/, '').replace(/^( *)released: true\n/m, `$&$1timeout: ${minutes}m\n`);

/** `web` has a variable for a database, so its previous version restarts only with the second label. */
const BROKEN = composeWith(1, '    deploy: {labels: {skep.simulated: fails, skep.backward-compatible: "true"}}\n');

describe('a stack whose controller keeps its release', () => {
  it('is released by one shallow job after another, without secrets, and nothing is committed', async () => {
    const { ana, runner, release, released, spec } = await aTeam();
    const first = await ana.deploy();
    expect(first.code, first.output).toBe(0);
    expect(first.output).toMatch(/Secrets to send: \.env\n.*git add -- clusters\/demo\.yaml\n/s);
    expect(spec().spec.stacks?.[0]).toMatchObject({ released: true });
    expect([spec().spec.stacks?.[0]?.built, existsSync(join(ana.directory, 'clusters/stacks'))]).toEqual([
      undefined,
      false,
    ]);
    ana.git('checkout', '--', '.');
    for (const codes of [[1], [2, 3]]) {
      const before = ana.head().slice(0, 8);
      for (const code of codes) await pushCode(ana, code);
      const job = runner();
      const { code, output } = await job.deploy();
      const after = job.head().slice(0, 8);
      expect([code, job.git('status', '--porcelain')], output).toEqual([0, '']);
      expect(release()).toMatchObject({
        releasedBy: 'ci',
        commit: { commit: job.head(), author: 'ana', isDirty: false },
      });
      expect(output).toContain(`${after} “Change ${codes.at(-1)}” by ana, ${codes.length} commit`);
      expect(output).toContain(`restart web: image ${before} → ${after}`);
      expect(output).not.toMatch(/127\.0\.0\.1:0|swordfish/);
      expect(output.trim().split('\n').length, output).toBeLessThanOrEqual(10);
    }
    expect(released('.env')).toBe(PRODUCTION_ENV);
  });

  it('keeps its secrets against a development .env, and replaces only what --secret names', async () => {
    const { clone, released, sequence } = await aReleasedTeam();
    const ben = clone('ben');
    ben.write({ '.env': DEVELOPMENT_ENV });
    await pushCode(ben, 1);
    const kept = await ben.deploy();
    expect([kept.code, released('.env')], kept.output).toEqual([0, PRODUCTION_ENV]);
    expect(kept.output).toContain('Production keeps its .env. Yours differs in DATABASE_URL, STRIPE_KEY;');

    const before = sequence();
    expect([(await ben.deploy({ secrets: ['STRIPE_KEY'] })).code, sequence()]).toEqual([2, before]);
    const value = 'sword "fish" $3';
    const rotated = await ben.deploy({ secrets: ['STRIPE_KEY'], buildMode: 'none', env: { STRIPE_KEY: value } });
    expect(released('.env')).toBe(PRODUCTION_ENV.replace('swordfish2', '"sword \\"fish\\" \\$3"'));
    expect(rotated.output).toMatch(/restart web: variable STRIPE_KEY\n.*differs in DATABASE_URL;.*--save/s);
    expect(rotated.output).not.toMatch(/fish|minnow/);
    await ben.deploy({ secrets: ['.env'] });
    expect(released('.env')).toBe(DEVELOPMENT_ENV);
  });

  it('gets an edited variable from the directory that sent it, unless a colleague has changed it since', async () => {
    const { ana, clone, released } = await aReleasedTeam();
    ana.write({ '.env': PRODUCTION_ENV.replace('info', 'debug') });
    await ana.deploy();
    expect(released('.env')).toContain('LEVEL=debug');

    // Once a run has reported a value as production's, only --secret replaces it.
    const edited = PRODUCTION_ENV.replace('info', 'debug').replace('swordfish1', 'minnow1');
    ana.write({ '.env': edited });
    expect((await ana.deploy({ answers: ['n', 'y'] })).output).toContain('edited DATABASE_URL in .env');
    await clone('ben').deploy({ secrets: ['STRIPE_KEY'], answers: ['rotated1', 'y'] });
    ana.write({ '.env': `${edited}NEW=minnow3\n` });
    await pushCode(ana, 1);
    expect((await ana.deploy()).output).toContain('Production keeps its .env.');
    ana.write({ '.env': `${edited.replace('debug', 'warn')}NEW=minnow3\n` });
    await ana.deploy();
    expect(released('.env')).toBe(PRODUCTION_ENV.replace('swordfish2', 'rotated1').replace('info', 'warn'));
  });

  it('needs --secret for a new secret, and keeps an ignored directory that a clone lacks', async () => {
    const dist = '    volumes: ["./dist:/html:ro"]\n';
    const team = await aReleasedTeam({ 'compose.yaml': composeWith(0, dist), 'dist/a.js': 'a' });
    const { ana, runner, release } = team;
    const names = () =>
      Object.keys(release().files)
        .map((path) => path.replace('stacks/shop/', ''))
        .sort();
    expect([(await runner().deploy()).code, names()]).toEqual([0, ['.env', 'compose.yaml', 'dist/a.js']]);
    rmSync(join(ana.directory, 'dist/a.js'));
    const compose = `${composeWith(0, dist)}    secrets: [token]\nsecrets: {token: {file: token}}\n`;
    await ana.commit('Add a token', { 'compose.yaml': compose, 'dist/b.js': 'b' });
    ana.write({ token: 'swordfish3' });
    expect(await ana.deploy()).toMatchObject({ code: 2, output: expect.stringContaining('add --secret token.') });
    const { code, output } = await ana.deploy({ secrets: ['token'] });
    expect([code, names(), release().commit?.isDirty], output).toEqual([
      0,
      ['.env', 'compose.yaml', 'dist/b.js', 'token'],
      false,
    ]);
    expect(output).toContain('git does not ignore token');
  });

  it("is not undone by a clone that is behind, except with consent or by the release's own directory", async () => {
    const { ana, clone, release, sequence } = await aReleasedTeam();
    const [ben, cyd] = [clone('ben'), clone('cyd')];
    await pushCode(ana, 1);
    await ana.deploy();
    const before = sequence();
    for (const options of [{}, { isForced: true }, { answers: ['y'] }]) {
      const { code, output } = await ben.deploy(options);
      expect([code, sequence()]).toEqual([1, before]);
      expect(output).toMatch(/This undoes:\n.*“Change 1” by ana.*release of shop by ana.*--replace/s);
      expect(output).not.toContain('Not built');
    }
    ana.git('checkout', 'HEAD~');
    expect(await ana.deploy()).toMatchObject({ code: 0, output: expect.stringMatching(/This undoes:\n.*Change 1/) });
    ana.git('checkout', 'main');
    for (const [actor, options] of [
      [ben, { isReplacing: true }],
      [cyd, { answers: ['yes', 'y'] }],
    ] as const) {
      await ana.deploy();
      expect([(await actor.deploy(options)).code, release().commit?.commit]).toEqual([0, actor.head()]);
    }
  });

  it('moves on after a squash, and after an experiment whose commit it has, but not from a shallow clone that cannot fetch', async () => {
    const { ana, clone, runner } = await aReleasedTeam();
    const ben = clone('ben');
    await ben.commit('On a branch', { 'compose.yaml': composeWith(1) });
    await ben.deploy();
    await pushCode(ana, 1);
    await pushCode(ana, 2);
    const offline = runner();
    const url = offline.git('remote', 'get-url', 'origin');
    offline.git('config', `url.${offline.directory}/nowhere.insteadOf`, url);
    expect(await offline.deploy()).toMatchObject({ code: 1, output: expect.stringContaining('fetch-depth: 0') });
    expect((await runner().deploy()).code).toBe(0);

    ben.git('fetch');
    ben.git('reset', '--hard', 'origin/main');
    await ben.commit('Not pushed');
    ben.write({ 'compose.yaml': composeWith('experiment') });
    expect((await ben.deploy()).output).toContain(`${ben.head().slice(0, 8)}+dirty`);
    expect((await ana.deploy()).code).toBe(1);
    await pushCode(ana, 3);
    expect(await runner().deploy()).toMatchObject({ code: 1, output: expect.stringContaining('“Not pushed” by ben') });
    ben.git('checkout', '--', '.');
    ben.git('pull', '--no-rebase', '--no-edit');
    ben.git('push');
    expect(await runner().deploy()).toMatchObject({
      code: 0,
      output: expect.stringContaining('uncommitted changes by ben'),
    });
  });

  it.each([1, 2])("gets main's entry again after the squash of an older branch with %i releases", async (count) => {
    const { ana, clone, runner, spec } = await aReleasedTeam();
    const timeout = () => spec().spec.stacks?.[0]?.timeout;
    const ben = clone('ben');
    await ana.commit('Wait longer', { 'clusters/demo.yaml': withTimeout(ana.read('clusters/demo.yaml'), 20) });
    await ana.deploy();
    ben.git('checkout', '-b', 'hotfix');
    for (let code = 1; code <= count; code++) {
      await ben.commit('Repair it', { 'compose.yaml': composeWith(code) });
      await ben.deploy({ isReplacing: true });
    }
    expect(timeout()).not.toBe('20m');
    if (count > 1) ben.git('push', 'origin', 'hotfix');
    await pushCode(ana, count);
    const { code, output } = await runner().deploy({ env: { SKEP_PIPELINE: 'true' } });
    expect([code, timeout()], output).toEqual([0, '20m']);
  });

  it.each(['a pipeline has released', 'has changed after its release'])(
    "gets main's entry again after the squash of an older branch that %s",
    async (kind) => {
      const { ana, clone, runner, spec } = await aReleasedTeam();
      const env = { SKEP_PIPELINE: 'true' };
      const timeout = () => spec().spec.stacks?.[0]?.timeout;
      const ben = clone('ben');
      await ana.commit('Wait longer', { 'clusters/demo.yaml': withTimeout(ana.read('clusters/demo.yaml'), 20) });
      await ana.deploy();
      ben.git('checkout', '-b', 'hotfix');
      await ben.commit('Repair it', { 'compose.yaml': composeWith(1) });
      ben.git('push', 'origin', 'hotfix');
      if (kind === 'a pipeline has released')
        await clone('ci', '--depth=1', '--branch=hotfix').deploy({ env, isReplacing: true });
      else {
        await ben.deploy({ isReplacing: true });
        await ben.commit('Explain it', { 'compose.yaml': `# Repaired.\n${composeWith(1)}` });
      }
      expect(timeout()).not.toBe('20m');
      await ana.commit('Squash the repair', { 'compose.yaml': ben.read('compose.yaml') });
      ana.git('push');
      const { code, output } = await runner().deploy({ env });
      expect([code, timeout()], output).toEqual([0, '20m']);
    },
  );

  it('advises --replace to the job of an amended commit that edits the entry again', async () => {
    const { ana, runner, spec } = await aReleasedTeam();
    const env = { SKEP_PIPELINE: 'true' };
    const edit = (minutes: number) => ({ 'clusters/demo.yaml': withTimeout(ana.read('clusters/demo.yaml'), minutes) });
    await ana.commit('Wait longer', edit(20));
    ana.git('push');
    await runner().deploy({ env });
    ana.write(edit(30));
    ana.git('commit', '--all', '--amend', '--no-edit');
    ana.git('push', '--force');
    expect(await runner().deploy({ env })).toEqual({ code: 1, output: expect.stringContaining('add --replace') });
    expect(spec().spec.stacks?.[0]?.timeout).toBe('20m');
    const { code, output } = await runner().deploy({ env, isReplacing: true });
    expect([code, spec().spec.stacks?.[0]?.timeout], output).toEqual([0, '30m']);
  });

  it("gets main's entry again when a directory releases an older branch, and then its rebase", async () => {
    const { ana, spec } = await aReleasedTeam();
    ana.git('branch', 'feature');
    await ana.commit('Wait longer', { 'clusters/demo.yaml': withTimeout(ana.read('clusters/demo.yaml'), 20) });
    await ana.deploy();
    ana.git('checkout', 'feature');
    await ana.commit('Add a feature', { 'compose.yaml': composeWith(1) });
    await ana.deploy();
    ana.git('rebase', 'main');
    const { code, output } = await ana.deploy();
    expect([code, spec().spec.stacks?.[0]?.timeout], output).toEqual([0, '20m']);
  });

  it('takes the entry back with the code of a branch that was amended between two releases', async () => {
    const { ana, spec } = await aReleasedTeam();
    ana.git('checkout', '-b', 'trial');
    await ana.commit('Start slowly', { 'clusters/demo.yaml': withTimeout(ana.read('clusters/demo.yaml'), 20) });
    await ana.deploy();
    ana.write({ 'compose.yaml': composeWith(1) });
    ana.git('commit', '--all', '--amend', '--no-edit');
    await ana.deploy();
    ana.git('checkout', 'main');
    const { code, output } = await ana.deploy();
    expect([code, spec().spec.stacks?.[0]?.timeout], output).toEqual([0, '10m']);
  });

  it("gets main's entry again after the squash of an older branch that was amended between two releases", async () => {
    const { ana, clone, runner, spec } = await aReleasedTeam();
    const ben = clone('ben');
    await ana.commit('Wait longer', { 'clusters/demo.yaml': withTimeout(ana.read('clusters/demo.yaml'), 20) });
    await ana.deploy();
    ben.git('checkout', '-b', 'hotfix');
    await ben.commit('Repair it', { 'compose.yaml': composeWith(1) });
    await ben.deploy({ isReplacing: true });
    ben.write({ 'compose.yaml': composeWith(2) });
    ben.git('commit', '--all', '--amend', '--no-edit');
    await ben.deploy();
    ben.git('push', 'origin', 'hotfix');
    await pushCode(ana, 2);
    const { code, output } = await runner().deploy({ env: { SKEP_PIPELINE: 'true' } });
    expect([code, spec().spec.stacks?.[0]?.timeout], output).toEqual([0, '20m']);
  });

  it("keeps a colleague's later revert to the released entry, although the released commit has that version", async () => {
    const { ana, clone, spec } = await aReleasedTeam();
    await ana.deploy();
    await ana.commit('Wait longer', { 'clusters/demo.yaml': withTimeout(ana.read('clusters/demo.yaml'), 20) });
    ana.git('push');
    await ana.push();
    const ben = clone('ben');
    await ben.commit('Later');
    ben.git('revert', '--no-edit', 'HEAD~');
    await ben.push();
    const { code, output } = await ana.deploy();
    expect([code, spec().spec.stacks?.[0]?.timeout], output).toEqual([0, '10m']);
  });

  it('keeps the entry with its images when an older branch builds nothing, and takes both back with a build', async () => {
    const { ana, spec } = await aReleasedTeam();
    const timeout = () => spec().spec.stacks?.[0]?.timeout;
    ana.git('checkout', '-b', 'trial');
    const edited = withTimeout(ana.read('clusters/demo.yaml'), 20);
    await ana.commit('Start slowly', { 'clusters/demo.yaml': edited, 'compose.yaml': composeWith(1) });
    await ana.deploy();
    ana.git('checkout', 'main');
    const rotated = await ana.deploy({ buildMode: 'none', secrets: ['STRIPE_KEY'], env: { STRIPE_KEY: 'rotated1' } });
    expect([rotated.code, timeout()], rotated.output).toEqual([0, '20m']);
    expect(rotated.output).toContain('The controller keeps its stacks.shop');
    const built = await ana.deploy();
    expect([built.code, timeout()], built.output).toEqual([0, '10m']);
  });

  it("writes a new route to a file that has reverted its copy of another repository's https", async () => {
    const { ana, clone } = await aReleasedTeam();
    const blog = clone('blog');
    blog.git('remote', 'set-url', 'origin', 'file:///blog');
    blog.git('checkout', '--orphan', 'blog');
    const compose = composeWith(0).replace('shop', 'blog');
    await blog.commit('Start the blog', { 'clusters/demo.yaml': specOf('demo'), 'compose.yaml': compose, '.env': '' });
    await ana.deploy({ routes: ['shop.test=web:8080'], acmeEmail: 'ana@shop.test' });
    await blog.commit('Copy', { 'clusters/demo.yaml': `${specOf('demo')}  https: {acme: {email: ana@shop.test}}\n` });
    blog.git('revert', '--no-edit', 'HEAD');
    const { code, output } = await blog.deploy({ routes: ['blog.test=web:8080'] });
    expect([code, blog.read('clusters/demo.yaml')], output).toEqual([0, expect.stringContaining('blog.test')]);
  });

  it("sends a second stack's other edits from a default branch with another name once origin/HEAD names it", async () => {
    const { ana, clone, spec } = await aReleasedTeam();
    const options = { name: 'store', secrets: ['.env'] };
    await ana.deploy(options);
    const text = ana.read('clusters/demo.yaml').replace('  name: demo\n', '$&  labels: {team: shop}\n');
    await ana.commit('Add a label', { 'clusters/demo.yaml': text });
    ana.git('push', 'origin', 'main:trunk');
    const job = clone('ci', '--depth=1', '--branch=trunk');
    const release = () => job.deploy({ name: 'store', env: { SKEP_PIPELINE: 'true' } });
    expect((await release()).output).toContain('does not send the changes to metadata');
    job.git('remote', 'set-head', 'origin', 'trunk');
    const { code, output } = await release();
    expect([code, spec().metadata.labels], output).toEqual([0, { team: 'shop' }]);
  });

  it('names an image and a domain, although its env file has them as values', async () => {
    const cloud = (tag: number) => ({ 'compose.yaml': composeWith(0, `  app: {image: "nextcloud:${tag}"}\n`) });
    const { ana } = await aReleasedTeam({ ...cloud(30), '.env': 'DB_PASSWORD=nextcloud\nAPP_HOST=shop.test\n' });
    await ana.commit('Upgrade', cloud(31));
    const routes = ['shop.test=web:8080'];
    expect((await ana.deploy({ routes, acmeEmail: 'ana@shop.test' })).output).toContain('nextcloud:30 → nextcloud:31');
    expect((await ana.deploy({ routes, name: 'staging' })).output).toContain('--remove-route shop.test');
  });

  it('checks a run again that has lost a race, and builds only once', async () => {
    const { ana, runner, release } = await aReleasedTeam();
    await pushCode(ana, 1);
    const older = runner();
    await pushCode(ana, 2);
    const newer = runner();
    const won = await newer.deploy({ beforePublish: () => older.deploy() });
    expect([won.code, won.output.match(/Not built|first\. Checking/g)?.length], won.output).toEqual([0, 2]);
    await pushCode(ana, 3);
    const rotation = { buildMode: 'none', secrets: ['STRIPE_KEY'], env: { STRIPE_KEY: 'rotated1' } } as const;
    const lost = await newer.deploy({ ...rotation, beforePublish: () => ana.deploy() });
    expect([lost.code, release().commit?.commit], lost.output).toEqual([1, ana.head()]);
  });

  it("sends a newer spec, keeps the controller's against an older one, and refuses two edits", async () => {
    const { ana, clone, runner, spec } = await aReleasedTeam();
    const timeout = () => spec().spec.stacks?.[0]?.timeout;
    const edit = (actor: typeof ana, minutes: number) => ({
      'clusters/demo.yaml': withTimeout(actor.read('clusters/demo.yaml'), minutes),
    });
    await ana.commit('Wait longer', edit(ana, 20));
    ana.git('push');
    const sent = await runner().deploy();
    expect([sent.code, timeout()], sent.output).toEqual([0, '20m']);
    expect(sent.output).toMatch(/Also sends demo\.yaml:\n {2}stacks\.shop\.timeout: .* → 20m/);

    const ben = clone('ben');
    ana.write(edit(ana, 30));
    await ana.deploy();
    await pushCode(ben, 1);
    const kept = await ben.deploy({ registryAuth: true });
    expect([kept.code, timeout(), ben.git('status', '--porcelain')], kept.output).toEqual([
      0,
      '30m',
      'M clusters/demo.yaml',
    ]);
    expect(kept.output.match(/keeps its stacks\.shop|Pull, or run/g)).toEqual(['keeps its stacks.shop']);
    expect(ben.read('clusters/demo.yaml')).toMatch(/timeout: 30m.*registryAuth: true/s);
    ben.git('checkout', '--', '.');
    await expect(ben.push()).rejects.toThrow(/Nothing was sent.*\n {2}cp /s);
    expect((await ben.deploy({ env: { SKEP_PIPELINE: 'true' } })).output).toMatch(
      /has an earlier version\. .*skep status demo$/m,
    );
    expect([(await ben.deploy()).code, timeout(), spec().spec.stacks?.[0]?.registryAuth]).toEqual([0, '30m', true]);
    ben.write(edit(ben, 40));
    const refused = await ben.deploy();
    expect([refused.code, timeout()]).toEqual([1, '30m']);
    expect(refused.output).toMatch(/Both .* have changed.*timeout: 30m → 40m/s);
    execFileSync('sh', ['-c', /^ {2}(cp .*)/m.exec(refused.output)?.[1] ?? 'false']);
    await ben.commit("Take the controller's spec");
    ben.write(edit(ben, 40));
    expect([(await ben.deploy()).code, timeout(), spec().spec.stacks?.[0]?.registryAuth]).toEqual([0, '40m', true]);
  });

  it('refuses a run that builds nothing after a rollback but not after a withdrawal, and ends a failure with the service', async () => {
    const { ana, reconcile, stack, sim } = await aReleasedTeam();
    await reconcile(5);
    await ana.commit('Break it', { 'compose.yaml': BROKEN });
    const failed = await ana.deploy();
    expect([failed.code, failed.output.trim().split('\n').at(-1)], failed.output).toEqual([
      1,
      expect.stringMatching(/^Next: read the log of web: skep logs demo shop_web/),
    ]);
    await reconcile(15);
    expect(stack()?.rollback?.by).toBeNull();
    await ana.commit('Correct it', { 'compose.yaml': composeWith(1) });
    const corrected = await ana.deploy({ buildMode: 'none' });
    expect(corrected.code, corrected.output).toBe(0);

    const change = rollbackRequestOf(stack() ?? { name: '', hash: '' });
    sim.intents.push({ id: 'r', kind: 'rollback', change, by: 'ana', at: sim.clock.now(), reason: null, until: null });
    await reconcile(15);
    expect(await ana.deploy({ buildMode: 'none' })).toMatchObject({
      code: 1,
      output: expect.stringContaining('--cancel'),
    });
    expect((await ana.deploy({ answers: ['n'] })).output).toContain('Production is rolled back from');
  });

  it('refuses to rotate a key with a withdrawn image, but adds a variable', async () => {
    const { ana, reconcile, released } = await aReleasedTeam();
    await reconcile(5);
    await ana.commit('Break it', {
      'compose.yaml': composeWith(
        1,
        '    deploy: {labels: {skep.simulated: fails, skep.backward-compatible: "true"}}\n',
      ),
    });
    await ana.deploy();
    const send = (name: string) => ana.deploy({ buildMode: 'none', secrets: [name], env: { [name]: 'another-value' } });
    expect(await send('STRIPE_KEY')).toMatchObject({ code: 1, output: expect.stringContaining('withdrawn image') });
    expect(released('.env')).toBe(PRODUCTION_ENV);
    await send('MAIL_KEY');
    expect(released('.env')).toContain('MAIL_KEY');
  });

  it('needs its secrets named after the controller has lost the release', async () => {
    const { clone, destination, released } = await aReleasedTeam();
    const files = filterFiles((await destination.read())?.pushed?.files ?? {}, (path) => !path.startsWith('releases/'));
    await destination.publish({ layer: 'pushed', files, commit: null, by: 'ana' });
    const ben = clone('ben');
    ben.write({ '.env': PRODUCTION_ENV });
    expect(await ben.deploy()).toMatchObject({ code: 2, output: expect.stringMatching(/no release.*--secret \.env/) });
    expect([(await ben.deploy({ secrets: ['.env'] })).code, released('.env')]).toEqual([0, PRODUCTION_ENV]);
  });

  it('is what a refusal advises for a copy, whose conversion keeps its images and secrets', async () => {
    const entry = '  stacks:\n    - name: shop\n      format: Compose\n      compose: [stacks/shop/compose.yaml]\n';
    const { ana, clone, reconcile, stack, released, spec } = await aTeam();
    ana.write({ 'clusters/demo.yaml': specOf('demo') + entry, 'clusters/stacks/shop/.skep-copied.json': '{}' });
    await ana.deploy({ timeoutMs: 0 });
    await ana.commit('Deploy the shop');
    ana.git('push');
    await ana.push();
    await reconcile(15);
    const before = stack();
    expect([before?.state, spec().spec.stacks?.[0]?.released]).toEqual(['Healthy', undefined]);

    const ben = clone('ben');
    expect(await ben.deploy()).toMatchObject({ code: 2, output: expect.stringContaining('add released: true') });
    const text = ben.read('clusters/demo.yaml').replace(/^( *)format: Compose\n/m, '$&$1released: true\n');
    ben.write({ 'clusters/demo.yaml': text });
    const { code, output } = await ben.deploy({ buildMode: 'none' });
    expect([code, stack()?.hash, stack()?.since, released('.env')], output).toEqual([
      0,
      before?.hash,
      before?.since,
      PRODUCTION_ENV,
    ]);
    expect(spec().spec.stacks?.[0]?.released).toBe(true);
  });

  it('leaves the spec to git if the controller follows a branch, and refuses a choice that the branch lacks', async () => {
    const { ana, runner, destination, release } = await aReleasedTeam();
    const source = { url: ana.git('remote', 'get-url', 'origin'), branch: 'main', path: 'clusters', knownHosts: '' };
    const releases = filterFiles((await destination.read())?.pushed?.files ?? {}, (path) =>
      path.startsWith('releases/'),
    );
    const branch = { 'project/demo.yaml': encodeFile(ana.read('clusters/demo.yaml')) };
    await destination.publish({ layer: 'git', files: branch, commit: ana.head(), by: 'ana' });
    const files = { ...releases, [PUSHED_PATHS.git]: encodeFile(JSON.stringify(source)) };
    await destination.publish({ layer: 'pushed', files, commit: null, by: 'ana' });
    for (const change of [1, 2]) {
      await pushCode(ana, change);
      const { code, output } = await runner().deploy();
      expect([code, release().commit?.commit], output).toEqual([0, ana.head()]);
    }
    const refused = await ana.deploy({ registryAuth: true });
    expect(refused).toMatchObject({ code: 2, output: expect.stringMatching(/branch main.*registryAuth/s) });
    expect((await destination.read())?.pushed?.files['project/demo.yaml']).toBeUndefined();
  });

  it("shows the log of a failed service on a terminal, without production's values", async () => {
    const { runner, ana } = await aReleasedTeam({ '.env': 'DB_HOST=db:5432\n' });
    await ana.commit('Break it', { 'compose.yaml': BROKEN });
    ana.git('push');
    const { output } = await runner().deploy({ isTerminal: true });
    expect(output).toMatch(/Last lines of the log of shop_web:\n.*connecting to \$\{DB_HOST\}.*Next: correct web/s);
  });

  it('is converted from a copy without a restart, on a controller on this computer', async () => {
    const files = { 'compose.yaml': 'services: {web: {image: web, env_file: .env}}', 'compose.override.yaml': '{}' };
    const { deploy, run, put, stack, sim, harness, path, read } = await aProjectWithController(files, '0.10');
    await deploy();
    expect(read('prod.yaml')).not.toContain('released');
    const before = stack()?.hash;
    await run('update', 'demo', '--set', 'spec.stacks[0].released=true');
    rmSync(join(harness.dir, 'My.Shop/.env'));
    const { code, output } = await deploy();
    expect([code, stack()?.hash, sim.status().status.deployments?.length], output).toEqual([0, before, 1]);
    expect(output).toContain('replaces the copy in clusters/stacks/myshop');
    rmSync(path('stacks'), { recursive: true });
    await put('My.Shop', { '.env': 'TAG=2' });
    expect((await deploy()).output).toMatch(/None of them changes.*Yours differs in TAG/s);
    expect((await deploy('--secret', '.env')).output).toContain('restart web: variable TAG');
    expect(await deploy('--secret', 'TAG=swordfish')).toMatchObject({
      code: 2,
      output: expect.not.stringContaining('swordfish'),
    });
  });
});
