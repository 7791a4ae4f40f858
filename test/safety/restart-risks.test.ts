import { describe, expect, it } from 'vitest';
import { userOf } from '../../src/model/data/data-users.ts';
import {
  hasSameMounts,
  mayBeScript,
  type RestartContext,
  requiredAmong,
  restartRisksOf,
} from '../../src/model/restart-risks.ts';
import type { ServiceView } from '../../src/model/swarm/swarm-view.ts';
import { aService } from '../support/planner/builders.ts';

const DB = aService('db', { image: 'postgres:17', localData: ['pg'], databaseData: ['pg'] });
const JOBS = ['migrate', 'assets', 'later'].map((name) => aService(name, { image: name, mode: 'replicated-job' }));
const dependenciesOf = (name: string) => ({ web: ['migrate', 'assets'], migrate: ['db'], later: ['db'] })[name] ?? [];
const UPLOADS = { localData: ['uploads'], mountTargets: { uploads: '/media' } };

function risksOf(fields: Partial<ServiceView>, context: Partial<RestartContext> = {}) {
  const web = aService('web', { image: 'web:2', ...fields });
  const services = [web, DB, ...JOBS];
  const required = requiredAmong(services, 'web', dependenciesOf);
  return restartRisksOf(web, {
    services,
    required,
    dependenciesOf,
    hasNewImage: true,
    settings: { older: {}, newer: {} },
    ...context,
  });
}
const ran = (...jobs: string[]) => ({ startedJobs: jobs, completedJobs: jobs });

describe('an older version', () => {
  const COMPATIBLE = { labels: { 'skep.backward-compatible': 'true' } };
  const external = { older: {}, newer: { URL: { digest: 'a', isSecret: false, namesDatabase: true } } } as const;

  it.each<[string, Partial<ServiceView>, Partial<RestartContext>, string | undefined]>([
    ['a new image', {}, {}, 'db'],
    ['the same image', {}, { hasNewImage: false }, undefined],
    ['a proxy', { image: 'nginx:2' }, {}, undefined],
    ['a compatible version', COMPATIBLE, {}, undefined],
    ['a migration that it awaited', {}, ran('migrate'), undefined],
    ['an unfinished migration', {}, { startedJobs: ['migrate'] }, 'db'],
    ['a job without access to the database', {}, ran('assets'), 'db'],
    ['a job that it did not await', COMPATIBLE, ran('migrate', 'later'), 'db'],
    ['a new image without a database', {}, { required: [] }, undefined],
    ['a new image beside an unknown store', {}, { required: [aService('store', UPLOADS)] }, 'store'],
    ['a new image with an external database', {}, { required: [], settings: external }, 'URL'],
  ])('has the risk of a migrated database, or none, after %s', (_, fields, context, database) => {
    expect(risksOf(fields, context).database).toBe(database);
  });

  it.each<[Partial<ServiceView>, readonly string[]]>([
    [{}, ['uploads']],
    [{ readOnlyData: ['uploads'] }, []],
    [{ labels: { 'skep.plain-files': 'true' } }, []],
    [{ labels: { 'skep.data': 'discard' } }, []],
  ])('with %j may find %j converted', (fields, mounts) => {
    expect(risksOf({ ...UPLOADS, ...fields }).mounts).toEqual(mounts);
  });

  const key = (digest: string, isSecret = true) => ({ KEY: { digest, isSecret } });
  it.each([
    [key('a'), key('a'), false],
    [key('a'), key('b'), true],
    [key('a'), {}, true],
    [key('a', false), key('b', false), false],
    [undefined, {}, true],
    [{}, undefined, true],
  ])('with %j in place of %j restores a secret: %s', (older, newer, restoresSecret) => {
    expect(risksOf({}, { settings: { older, newer } })).toMatchObject({ restoresSecret });
  });

  it('has the same mounts only with the same targets and constraints, and never as a database', () => {
    const web = (more: Partial<ServiceView>) => userOf(aService('web', { ...UPLOADS, ...more }));
    const changes = [{}, { mountTargets: { uploads: '/files' } }, { constraints: ['node.role==worker'] }];
    expect(changes.map((change) => hasSameMounts(web({}), web(change)))).toEqual([true, false, false]);
    expect(hasSameMounts(userOf(DB), userOf(DB))).toBe(false);
  });
});

it('a service may be a script unless it is always restarted, or exposed', () => {
  const seed = aService('seed');
  expect([mayBeScript(seed, 'none', false), mayBeScript(seed, 'any', false), mayBeScript(seed, 'none', true)]).toEqual([
    true,
    false,
    false,
  ]);
});
