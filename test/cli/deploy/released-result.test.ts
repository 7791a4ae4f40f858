import { expect, it } from 'vitest';
import { aReleasedTeam, aTeam, composeWith } from '../support/team.ts';

it("names the commit of each image that a run without a build keeps, because it is not the release's", async () => {
  const { ana, release } = await aReleasedTeam();
  const built = release().commit?.commit.slice(0, 8);
  const { code, output } = await ana.deploy({ buildMode: 'none' });
  expect([code, output]).toEqual([0, expect.stringContaining(`keep their images: web (${built}).`)]);
});

it("deploys the image of skep set-image in a run without a build, but not over a colleague's later one", async () => {
  const { ana, clone, stack } = await aReleasedTeam();
  const text = ana.read('clusters/demo.yaml');
  const withImage = (tag: number) => ({
    'clusters/demo.yaml': text.replace(/^( *)released: true\n/m, `$&$1built: {web: "example.com/web:${tag}"}\n`),
  });
  await ana.commit('Set the image', withImage(6));
  ana.git('push');
  const ben = clone('ben');
  ana.write(withImage(7));
  const sent = await ana.deploy({ buildMode: 'none' });
  expect([sent.code, stack()?.services?.[0]?.image], sent.output).toEqual([0, 'example.com/web:7']);
  expect(sent.output).not.toContain('keep their images');
  expect((await ben.deploy({ buildMode: 'none' })).output).toMatch(/example\.com\/web:6 for web.*skep push demo/);
  expect(stack()?.services?.[0]?.image).toBe('example.com/web:7');
});

it("gains no right to undo a colleague's release by repeating it", async () => {
  const { ana, clone, reconcile, release, sequence } = await aReleasedTeam();
  await ana.deploy();
  await reconcile();
  const { releasedFrom } = release();
  const before = sequence();
  const ben = clone('ben');
  // A simulated build has another image in each clone.
  expect([(await ben.deploy({ buildMode: 'none' })).code, sequence()]).toEqual([0, before]);
  const { code, output } = await ben.deploy({ buildMode: 'none', registryAuth: true });
  expect([code, release().releasedBy, release().releasedFrom], output).toEqual([0, 'ben', releasedFrom]);
});

it('gives advice that works in a clone whose spec lacks the entry, and whose status directory is not ignored', async () => {
  const { ana, clone, release, stack } = await aTeam();
  const ben = clone('ben');
  await ana.deploy();
  await ben.commit('Change 1', { 'compose.yaml': composeWith(1) });
  ben.write({ 'status/demo.json': '{}' });
  const { output } = await ben.deploy({ isInterrupted: true });
  expect([release().commit?.commit, release().commit?.isDirty], output).toEqual([ben.head(), false]);
  expect(output).toContain('To follow it: skep status demo.');
  // The status is still that of the previous release.
  expect([stack()?.state, output]).toEqual(['Healthy', expect.stringMatching(/ shop {2}Waiting {2}/)]);
  await expect(ben.push()).rejects.toThrow('removed these stacks from the spec: shop');
});

it('asks nothing again after a race that leaves its plan unchanged, and names no secret that the stack never reads', async () => {
  const withSource = (code: number) => composeWith(code, '    volumes: [".:/app"]\n');
  const { ana, destination } = await aReleasedTeam({ 'compose.yaml': withSource(0), '.gitignore': '.env*\n/.skep/\n' });
  await ana.commit('Change 1', { 'compose.yaml': withSource(1), '.env.staging': 'KEY=minnow1\n' });
  async function releaseAnotherStack(): Promise<void> {
    const { files, commit = null } = (await destination.read())?.pushed ?? {};
    await destination.publish({ layer: 'pushed', files: { ...files, 'releases/blog.json': '' }, commit, by: 'ben' });
  }
  const { code, output } = await ana.deploy({ answers: ['y'], beforePublish: releaseAnotherStack });
  expect([code, output.match(/Checking this release again|\[y\/N\]/g)?.length], output).toEqual([0, 2]);
  expect(output).not.toContain('--secret .env.staging');
});

it('keeps the answers about plain files after a race', async () => {
  const { ana, destination, spec } = await aTeam({ 'compose.yaml': composeWith(0, '    volumes: [/uploads]\n') });
  async function releaseAnotherStack(): Promise<void> {
    const { files, commit = null } = (await destination.read())?.pushed ?? {};
    await destination.publish({ layer: 'pushed', files: { ...files, 'releases/blog.json': '' }, commit, by: 'ben' });
  }
  const { code, output } = await ana.deploy({ answers: ['yse', 'y', 'y'], beforePublish: releaseAnotherStack });
  expect([code, spec().spec.stacks?.[0]?.plainFiles], output).toEqual([0, { web_uploads: true }]);
  expect(output).toContain('web writes to the volume web_uploads at /uploads');
  expect(output.match(/hold only plain files|Answer y or n|Checking this release again/g)).toHaveLength(3);
});

it('says after a timeout that the release continues', async () => {
  const { ana } = await aReleasedTeam();
  await ana.commit('Change 1', { 'compose.yaml': composeWith(1) });
  const { code, output } = await ana.deploy({ timeoutMs: 1_000 });
  expect([code, output]).toEqual([1, expect.stringContaining('the controller deploys this version when it can')]);
});
