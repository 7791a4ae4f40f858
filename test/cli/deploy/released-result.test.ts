import { expect, it } from 'vitest';
import { aReleasedTeam } from '../support/team.ts';

it("names the commit of each image that a run without a build keeps, because it is not the release's", async () => {
  const { ana, release } = await aReleasedTeam();
  const built = release().commit?.commit.slice(0, 8);
  const { code, output } = await ana.deploy({ buildMode: 'none' });
  expect([code, output]).toEqual([0, expect.stringContaining(`keep their images: web (${built}).`)]);
});

it('warns that it does not send the image of skep set-image, and names the command that does', async () => {
  const { ana, reconcile, stack } = await aReleasedTeam();
  const text = ana.read('clusters/demo.yaml');
  ana.write({
    'clusters/demo.yaml': text.replace(/^( *)released: true\n/m, '$&$1built: {web: "example.com/web:7"}\n'),
  });
  expect((await ana.deploy({ buildMode: 'none' })).output).toMatch(/example\.com\/web:7 for web.*skep push demo/);
  await ana.push();
  await reconcile();
  expect(stack()?.services?.[0]?.image).toBe('example.com/web:7');
});
