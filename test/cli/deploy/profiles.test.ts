import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { SKEP } from '../../../src/model/commands.ts';
import { runAdvice } from '../../support/run-advice.ts';
import { aReleasedTeam, composeWith, PRODUCTION_ENV, type Team } from '../support/team.ts';

const project = (code: number) => ({
  'compose.yaml': `${composeWith(code, '    ports: ["80:80"]\n')}  seed: {image: "seed${code}:finishes-1s", restart: "no", profiles: [tools]}
  mail: {image: "mail:1", restart: always, profiles: [mail]}\n`,
});
const servicesOf = ({ sim }: Team) => sim.status().status.services?.map(({ name }) => name);

describe('skep deploy --profile', () => {
  it("says that the profile stays, names its script in every plan, and is undone by --profile ''", async () => {
    const team = await aReleasedTeam(project(0));
    const { ana } = team;
    const first = await ana.deploy({ profiles: ['tools'] });
    expect(first.output).toContain('--profile tools stays for all later releases');
    expect(first.output).toContain('runs the script seed again');
    expect(first.output).toContain(SKEP.exec('demo', 'shop_web', 'COMMAND'));

    // The edit of the spec is never committed.
    ana.git('checkout', 'clusters');
    await ana.commit('Change the code', project(1));
    ana.git('push');
    const later = await team.runner().deploy();
    expect(later.output).toContain('This release runs the script seed again');
    expect(later.output).toContain("deploy with --profile ''");

    const undone = await team.clone('ben').deploy({ profiles: [''] });
    expect(undone.code, undone.output).toBe(0);
    expect(team.specText()).not.toContain('profiles');
    expect(team.release().entry.profiles).toBeUndefined();
    expect((await team.runner().deploy()).output).not.toContain('runs the script');
    expect(team.stack()?.services?.map(({ name }) => name)).toEqual(['shop_web']);
  });

  it('names the long-running services that its advice would remove too', async () => {
    const admin = '  admin: {image: "admin:1", restart: always, profiles: [tools]}\n';
    const { ana } = await aReleasedTeam({ 'compose.yaml': project(0)['compose.yaml'] + admin });
    const { output } = await ana.deploy({ profiles: ['tools', 'mail'] });
    expect(output).toContain('deploy with --profile mail, which also removes admin.');
    expect((await ana.deploy({ profiles: ['mail'] })).output).toContain('remove admin');
  });

  it('deletes a committed field from the file, and retains its comments', async () => {
    const team = await aReleasedTeam(project(0));
    const before = team.ana.read('clusters/demo.yaml');
    await team.ana.deploy({ profiles: ['mail'] });
    await team.ana.commit('Enable mail');
    expect((await team.ana.deploy({ profiles: [''] })).output).toContain('deletes profiles from the entry');
    expect(team.ana.read('clusters/demo.yaml')).toContain('# my comment');
    expect(parse(team.ana.read('clusters/demo.yaml'))).toEqual(parse(before));
    expect(team.specText()).not.toContain('profiles');
  });

  it('is refused if it omits a profile of COMPOSE_PROFILES with a running service', async () => {
    const team = await aReleasedTeam({ ...project(0), '.env': `${PRODUCTION_ENV}COMPOSE_PROFILES=mail,unused\n` });
    const sequence = team.sequence();
    const { code, output } = await team.ana.deploy({ profiles: ['tools'] });
    expect([code, team.sequence()]).toEqual([2, sequence]);
    const command = SKEP.deployWith(['demo', '--profile', 'tools', '--profile', 'mail']);
    const both = await runAdvice(output, command, (line) =>
      team.ana.deploy({ profiles: line.split(' --profile ').slice(1) }),
    );
    expect([both.code, servicesOf(team)]).toEqual([0, ['shop_mail', 'shop_seed', 'shop_web']]);
    expect(both.output).toContain('deploy with --profile mail.');
  });
});
