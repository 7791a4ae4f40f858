import { afterAll, beforeAll, expect, it } from 'vitest';
import { startTeamSite, type TeamSite } from '../support/hosts/team-site.ts';

/** The short form of test/long/team.test.ts. */

let site: TeamSite;
beforeAll(async () => {
  site = await startTeamSite('team', ['s1']);
});
afterAll(() => site?.down());

it('a laptop and two jobs release to an installed controller, and a stale clone cannot undo that', async () => {
  const { ana } = site;
  await ana.type('skep deploy --yes && git commit -qam "Deploy the shop" && git push -q');
  expect(await site.page()).toBe('1 swordfish1');
  const stale = await site.clone('ben');

  await ana.pushVersion('2');
  const first = await site.job({ FILES: 'compose.yaml' });
  expect([first.code, first.changes, await site.page()], first.text).toEqual([0, '', '2 swordfish1']);
  expect(first.text).toContain('building with');
  await ana.pushVersion('3');
  const second = await site.job({ SECRETS: 'KEY', KEY: 'swordfish3' });
  expect([second.code, second.changes, await site.page()], second.text).toEqual([0, '', '3 swordfish3']);
  expect(first.text + second.text).not.toContain('swordfish');

  const refused = await stale.attempt('skep deploy --yes');
  expect(refused, refused.text).toMatchObject({ code: 1, text: expect.stringMatching(/Version 3.*--replace/s) });
  expect(await site.page()).toBe('3 swordfish3');
});
