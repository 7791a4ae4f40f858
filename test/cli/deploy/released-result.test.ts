import { expect, it } from 'vitest';
import { aReleasedTeam } from '../support/team.ts';

it("names the commit of each image that a run without a build keeps, because it is not the release's", async () => {
  const { ana, release } = await aReleasedTeam();
  const built = release().commit?.commit.slice(0, 8);
  const { code, output } = await ana.deploy({ buildMode: 'none' });
  expect([code, output]).toEqual([0, expect.stringContaining(`keep their images: web (${built}).`)]);
});
