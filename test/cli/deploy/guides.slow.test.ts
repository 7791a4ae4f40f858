import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { aReleasedTeam } from '../support/team.ts';

/** Deploys the guides' examples to a simulated cluster, which neither builds nor runs an image. */

function blocksOf(guide: string, language = 'yaml'): string[] {
  const page = readFileSync(new URL(`../../../docs/guides/${guide}.md`, import.meta.url), 'utf8');
  return [...page.matchAll(/```(\w+)\n(.*?) *```/gs)].flatMap(([, type, text = '']) => (type === language ? text : []));
}

const MIGRATING = {
  'compose.yaml': `name: shop\n${blocksOf('releases')[0]}`,
  '.env': 'POSTGRES_PASSWORD=swordfish1\n',
};

describe('the guide', () => {
  it('to one-off commands gives a task while the migration fails, and removes it again', async () => {
    const { ana, sim, reconcile } = await aReleasedTeam(MIGRATING);
    const shell = () => sim.status().status.services?.find(({ name }) => name === 'shop_shell');
    const failing = '[bin/other]\n    deploy: {labels: {skep.simulated: fails}}';
    await ana.commit('Break it', { 'compose.yaml': MIGRATING['compose.yaml'].replace('[bin/migrate]', failing) });
    expect(await ana.deploy()).toMatchObject({ code: 1 });
    await ana.commit('Add a shell', { 'compose.skep.yaml': blocksOf('one-off-commands')[0] ?? '' });
    const { code, output } = await ana.deploy();
    await reconcile(10);
    expect([code, shell()?.running], output).toEqual([1, 1]);
    ana.git('rm', 'compose.skep.yaml');
    await ana.commit('Correct it', MIGRATING);
    expect(await ana.deploy()).toMatchObject({ code: 0, output: expect.stringMatching(/shell +removed/) });
  });

  it('to passwords sends the URL from a clone without secrets, and restarts only the application', async () => {
    const { clone, released } = await aReleasedTeam(MIGRATING);
    const ben = clone('ben');
    await ben.commit('Use a URL', { 'compose.skep.yaml': blocksOf('rotate-password')[0] ?? '' });
    const url = 'postgres://shop_b:swordfish2@db/shop';
    const { code, output } = await ben.deploy({ secrets: ['DATABASE_URL'], answers: [url, 'y'] });
    expect([code, output.match(/^ {2}restart \w+/gm)], output).toEqual([0, ['  restart web']]);
    expect(released('.env')).toContain(url);
  });

  it('to nginx has services that can be routed', async () => {
    const { ana } = await aReleasedTeam();
    const services = blocksOf('nginx');
    expect(services).toHaveLength(2);
    for (const text of services) {
      await ana.commit('Add nginx', { 'compose.skep.yaml': text, 'nginx.conf': blocksOf('nginx', 'nginx').join('') });
      const result = await ana.deploy({ routes: ['www.shop.test=nginx:8080'], acmeEmail: 'ops@shop.test' });
      expect(result).toMatchObject({ code: 0, output: expect.stringMatching(/nginx +runs the new version/) });
    }
  });

  it('to database upgrades reaches the hold, which lists its options with the safest first', async () => {
    const { ana, reconcile, stack } = await aReleasedTeam(MIGRATING);
    const backups = '  backups: {to: "rest:https://backup.test/", env: backup.env}\n';
    await ana.commit('Back up', {
      'clusters/demo.yaml': ana.read('clusters/demo.yaml') + backups,
      'clusters/backup.env': 'RESTIC_PASSWORD=swordfish3\n',
    });
    await ana.push();
    await reconcile(15);
    const upgraded = MIGRATING['compose.yaml'].replace(':17', ':18').replace('postgresql/data', 'postgresql');
    await ana.commit('Upgrade', { 'compose.yaml': upgraded });
    const { code, output } = await ana.deploy({ answers: ['y'] });
    expect([code, output]).toEqual([1, expect.stringMatching(/db +runs the previous version \(postgres:17\)/)]);
    expect(output).toMatch(/once the hold is cleared.*will hold this.*major version of shop_db.*will hold it\?/s);
    expect(output.trim().split('\n').slice(-4)).toEqual([
      expect.stringMatching(/^Next: to retain the data/),
      'Other options:',
      expect.stringContaining(`skep confirm demo --upgrade ${stack()?.change}`),
      expect.stringMatching(/^ {2}Can lose data: .*--as-is/),
    ]);
  });
});
