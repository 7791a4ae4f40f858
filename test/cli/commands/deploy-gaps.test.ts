import { expect, it } from 'vitest';
import { aBuiltProject } from '../support/built-project.ts';
import { aProject } from '../support/compose-project.ts';
import { aProjectWithController } from '../support/deploy-controller.ts';

it('the plan of skep deploy says for each service that answers requests whether its releases have a gap, and what a failure does', async () => {
  const project = await aProject();
  await project.deploy();
  expect(project.output()).toMatch(
    /web: downtime in each release, because it has no health check.*stays down .*SQLite.*plainFiles/s,
  );
  expect(project.output()).toContain('db: downtime in each release, because a database must not run twice');
});

it.each<[string, object]>([
  ['one of its secrets', { environment: { TOKEN: 'b' } }],
  ['its mounts or its placement', { volumes: ['data:/tmp'] }],
])('the plan says that a failed release stays down if it changes %s', async (what, keys) => {
  const web = { image: 'web:1', ports: ['8000:80'], environment: { TOKEN: 'a' } };
  const { run, edit } = await aBuiltProject({ web });
  expect(await run('--yes')).toContain(
    'the previous version restarts, assuming that it has no database, unless the release changes one of its secrets',
  );
  await edit({ web: { ...web, image: 'web:2' } });
  expect(await run('--yes')).not.toContain('stays down');
  await edit({ web: { ...web, ...keys } });
  expect(await run('--yes')).toContain(`stays down until skep rollback, because this release changes ${what}`);
});

it('a later plan has the line of each service that it restarts, whatever a failure does', async () => {
  const services = (tag: string) => ({
    lite: { image: `lite:${tag}`, ports: ['8000:80'], volumes: ['data:/data'], depends_on: ['front'] },
    front: { image: `front:${tag}`, ports: ['8001:80'] },
    admin: { image: 'admin:1', ports: ['8002:80'] },
  });
  const { run, edit } = await aBuiltProject(services('1'));
  await run('--yes');
  await edit(services('2'));
  const output = await run('--yes');
  expect(output).toMatch(/lite: .*stays down/);
  expect(output).toMatch(/front: downtime in each release/);
  expect(output).toMatch(/front: .*the previous version restarts/);
  expect(output).not.toContain('admin: ');
});

it('a later plan repeats that a failed release stays down only for a service that it changes', async () => {
  const lite = { image: 'lite:1', ports: ['8000:80'], volumes: ['data:/data'] };
  const { run, edit } = await aBuiltProject({ lite, other: { image: 'other:1' } });
  await run('--yes');
  await edit({ lite, other: { image: 'other:2' } });
  expect(await run('--yes')).not.toContain('lite: ');
  await edit({ lite: { ...lite, image: 'lite:2' }, other: { image: 'other:2' } });
  expect(await run('--yes')).toMatch(/lite: .*stays down/);
});

it('the plan promises no previous version for the first release of an added service', async () => {
  const web = { image: 'web:1', ports: ['8000:80'] };
  const { run, edit } = await aBuiltProject({ web });
  await run('--yes');
  await edit({ web, worker: { image: 'worker:1' } });
  expect(await run('--yes')).toMatch(/worker: after this first release, .*the previous version restarts/);
});

it('the plan warns of no downtime for a worker with several replicas', async () => {
  const deploy = { replicas: 3 };
  const web = { image: 'web:1', ports: ['8000:80'], deploy };
  const output = await (await aBuiltProject({ web, worker: { image: 'worker:1', deploy } })).run('--yes');
  expect(output.match(/\S.*: downtime in each release/g)).toEqual(['web: downtime in each release']);
});

it('the plan announces the downtime of a move to a network with a new name', async () => {
  const web = { image: 'web:1', ports: ['8000:80'], healthcheck: { test: 'wget http://localhost/' } };
  const { put, deploy } = await aProjectWithController({}, '0.12');
  async function planOf(networks: object): Promise<string> {
    await put('My.Shop', { 'compose.yaml': JSON.stringify({ services: { web }, networks }) });
    return (await deploy()).output;
  }
  expect(await planOf({})).toContain('web: no downtime');
  const output = await planOf({ default: { name: 'shop-encrypted' } });
  expect(output).toContain('web: downtime in this release');
  expect(output).not.toContain('no downtime');
});

it.each([
  ['curl -f http://localhost/', true],
  ['nc -z 127.0.0.1 8000', true],
  ['python manage.py check', false],
  ['curl -f http://localhost/ || exit 0', false],
])('with the health check %s, the plan promises no downtime: %s', async (test, isPromised) => {
  const web = { image: 'web:1', ports: ['8000:80'], healthcheck: { test }, deploy: { replicas: 2 } };
  const output = await (await aBuiltProject({ web })).run('--yes');
  expect([output.includes('no downtime'), output.includes('passes before it listens')]).toEqual([
    isPromised,
    !isPromised,
  ]);
});

it('the plan gives no advice about the releases of a service that only sleeps', async () => {
  const { run } = await aBuiltProject({
    db: { image: 'postgres:17', volumes: ['data:/var/lib/postgresql/data'] },
    migrate: { image: 'web:1', deploy: { mode: 'replicated-job' } },
    worker: { image: 'web:1' },
    shell: { image: 'web:1', entrypoint: ['sleep', 'infinity'] },
  });
  expect(await run('--yes')).toMatch(/^ {2}worker: .*add migrate to its depends_on/m);
});
