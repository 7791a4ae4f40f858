import { describe, expect, it } from 'vitest';
import { groupedBy } from '../../src/base/grouped-by.ts';
import { rollbackGapsIn } from '../../src/compose/failed-releases.ts';
import { describeReleases, describeUnrestarted } from '../../src/compose/update-gaps.ts';
import { stacksSchema } from '../../src/model/cluster-spec/stacks-schema.ts';
import { renderedProject } from './support/rendered-project.ts';

const ROUTED = { routes: [{ host: 'shop.example.com', service: 'web', port: 8000 }] };
const healthcheck = { test: ['CMD', 'curl', 'http://localhost:8000/'] };
const volumes = ['uploads:/media'];
const labelled = (labels: object) => ({ deploy: { labels } });
const PLAIN = { 'skep.plain-files': 'true' };

/** One line for each service. */
const linesOf = (texts: ReturnType<typeof describeReleases>) =>
  [...groupedBy(texts, ({ key }) => key)].map(([key, own]) => `${key}: ${own.map(({ text }) => text).join('; ')}`);

async function rendered(web: object, fields: object = ROUTED, others: object = {}) {
  const written = { name: 'shop', format: 'Compose', edition: 2, compose: ['compose.yaml'], ...fields };
  const [entry] = stacksSchema.parse([written]);
  if (!entry) throw new Error('no entry');
  const services = { web: { image: 'web', ...web }, ...others };
  const result = await renderedProject(entry, { 'compose.yaml': { services, volumes: { uploads: {} } } });
  if (!result.ok) throw new Error(result.problem);
  const { file, desired, notices } = result.value;
  return {
    notices,
    web: file.services.web,
    update: file.services.web?.deploy?.update_config,
    startup: desired.services.find(({ name }) => name === 'shop_web')?.startup,
    plan: linesOf(describeReleases(entry, file)),
    entry,
    file,
    rollbackGaps: rollbackGapsIn(entry, file),
  };
}

describe('a service of edition 2', () => {
  const nginx = { nginx: { image: 'nginx', ports: ['80:80'], depends_on: ['web'] } };
  it.each<[string, object, object?, object?]>([
    ['a route, whose host port is no longer published', { ports: [{ target: 8000, published: '80', mode: 'host' }] }],
    ['a published port and an HTTP check', { ports: ['8000:8000'] }, {}],
    ['a published service that depends on it', {}, {}, nginx],
    ['several replicas, which share their files already', { volumes, deploy: { replicas: 2 } }, {}],
    ['plain files', { volumes, ...labelled(PLAIN) }],
    ['only read-only and in-memory mounts', { volumes: ['uploads:/media:ro'], tmpfs: ['/tmp'] }],
  ])('starts its new task first if it has a health check and %s', async (_, keys, fields, others) => {
    const { update, plan } = await rendered({ healthcheck, ...keys }, fields, others);
    expect([update, plan[0]]).toEqual([{ order: 'start-first' }, expect.stringMatching(/^web: no downtime/)]);
  });

  it('has no gap with dnsrr only if its clients resolve its name again', async () => {
    const { plan } = await rendered({ healthcheck, deploy: { endpoint_mode: 'dnsrr' } }, {}, nginx);
    expect(plan[0]).toMatch(/^web: no downtime only if nginx resolves .*resolver/);
    const worker = { image: 'web', depends_on: ['web'] };
    const routed = await rendered({ healthcheck, deploy: { endpoint_mode: 'dnsrr' } }, ROUTED, { worker });
    expect(routed.plan[0]).toMatch(/^web: no downtime, because/);
  });

  const plain = (more: object) => ({ volumes, ...labelled({ ...PLAIN, ...more }) });
  it.each<[string, object, RegExp, object?]>([
    ['has no health check', { healthcheck: undefined }, /add a healthcheck/],
    ['publishes a port that is not HTTP', { ports: ['25:25'], healthcheck: { test: 'true' } }, /answers requests/, {}],
    ['may have SQLite on a volume', { volumes }, /writes to \/media; .*never for SQLite, set plainFiles/],
    ['writes discardable data', { volumes, ...labelled({ 'skep.data': 'discard' }) }, /writes to/],
    ['writes to the host', { volumes: ['/srv/app:/app'] }, /writes to \/app/],
    ...['postgres:17', 'mariadb', 'redis', 'valkey/valkey', 'eqalpha/keydb', 'mongo'].map(
      (image): [string, object, RegExp] => [`is ${image}, despite the label`, { image, ...plain({}) }, /database/],
    ),
    ['is a database without a volume', { image: 'redis' }, /database/],
    ['is frozen for backups', plain({ 'skep.backup': 'freeze' }), /database/],
    ['is stopped for backups', plain({ 'skep.backup': 'stop' }), /database/],
    ['is global', { deploy: { mode: 'global' } }, /global/],
    ['uses the host network', { network_mode: 'host', deploy: { replicas: 2 } }, /host network/, {}],
    ['has a host port', { ports: [{ target: 22, published: '2222', mode: 'host' }] }, /host port/],
    ['has a limit per node', { deploy: { placement: { max_replicas_per_node: 1 } } }, /no room/],
    ['controls Docker', { volumes: ['/var/run/docker.sock:/var/run/docker.sock:ro'] }, /Docker socket/],
    ['reserves memory', { mem_reservation: '64m' }, /may not fit/],
    ['may use much memory', { mem_limit: '1g' }, /may not fit/],
  ])('stops its old task first if it %s', async (_, keys, reason, fields) => {
    const { update, plan } = await rendered({ healthcheck, ...keys }, fields);
    expect([update, plan]).toEqual([undefined, [expect.stringMatching(reason)]]);
  });

  it('stops its old task first if it is a worker, whose gap the plan does not mention', async () => {
    const { update, plan } = await rendered({ healthcheck }, {});
    expect([update, plan]).toEqual([undefined, [expect.not.stringContaining('downtime')]]);
  });

  it('keeps the order of its file, and its other settings', async () => {
    const updateOf = async (update_config: object) =>
      (await rendered({ healthcheck, deploy: { update_config } })).update;
    expect(await updateOf({ order: 'stop-first' })).toEqual({ order: 'stop-first' });
    expect(await updateOf({ delay: '3s' })).toEqual({ delay: '3s', order: 'start-first' });
  });

  it('gets a warning for the label if it is a database', async () => {
    const { notices } = await rendered({ image: 'redis', ...plain({}) });
    expect(notices).toContainEqual(expect.stringContaining('label skep.plain-files has no effect on a database'));
  });
});

describe('the plan for a failed release', () => {
  const fields = { ...ROUTED, onFailure: 'Rollback' };
  const db = { image: 'postgres:17', volumes: ['/srv/db:/var/lib/postgresql/data'] };
  const migrate = { image: 'web', depends_on: ['db'] };
  const job = { image: 'job', deploy: { mode: 'replicated-job' } };
  const afterJob = { depends_on: { migrate: { condition: 'service_completed_successfully' } } };

  it.each<[string, object, object, RegExp]>([
    [
      'a health check',
      { healthcheck },
      { db },
      /the old task keeps serving; once the old task has stopped, .* stays down/,
    ],
    ['no database', {}, {}, /within 5m, the previous version restarts, assuming that it has no database$/],
    ['only scratch data', { volumes: ['uploads:/tmp'] }, {}, /the previous version restarts, assuming/],
    [
      'plain files and a job',
      { volumes, ...labelled(PLAIN), ...afterJob },
      { db, migrate },
      /restarts, assuming that job migrate runs and nothing else changes the database$/,
    ],
    ['compatible migrations', labelled({ 'skep.backward-compatible': 'true' }), { db }, /version restarts$/],
    [
      'unknown files',
      { volumes, healthcheck },
      {},
      /stays down .* uploads may hold a database.*plainFiles: \{uploads: true\}/,
    ],
    ['a stock proxy image', { image: 'nginx:1.25-alpine' }, { db }, /version restarts$/],
    ['a database and no job', {}, { db }, /stays down .* may have migrated the database/],
    ['a job that only copies assets', afterJob, { db, migrate: job }, /stays down .* add db to that job's depends_on$/],
    [
      'a later job',
      afterJob,
      { db, migrate, drop: { ...job, depends_on: ['web'] } },
      /fails to start, the previous version restarts.*after that, .* job drop runs after it/,
    ],
    ['an API key', { environment: { STRIPE_KEY: 'a' } }, {}, /restarts, assuming that it has no database, unless/],
    [
      'an external database',
      { environment: { DB_HOST: 'rds' } },
      {},
      /stays down .*variable DB_HOST.*backward-compatible/,
    ],
  ])('says what happens to a service with %s', async (_, keys, others, line) => {
    expect((await rendered(keys, fields, others)).plan).toEqual([expect.stringMatching(line)]);
  });

  it('does not suggest plainFiles for a volume whose answer was no', async () => {
    const { plan } = await rendered({ volumes }, { ...fields, plainFiles: { uploads: false } });
    expect(plan).toEqual([expect.stringMatching(/because uploads does not hold only plain files$/)]);
  });

  it('names the databases of earlier stacks as a condition', async () => {
    const [, entry] = stacksSchema.parse([
      { name: 'base', compose: ['base.yaml'] },
      { name: 'shop', format: 'Compose', edition: 2, compose: ['compose.yaml'], after: ['base'], ...fields },
    ]);
    expect(entry && linesOf(describeReleases(entry, { services: { web: { image: 'web' } } }))).toEqual([
      expect.stringMatching(/restarts, .*unless stack base has a database$/),
    ]);
  });

  it('says that nothing restarts without onFailure', async () => {
    expect((await rendered({})).plan).toEqual([expect.stringMatching(/stays down .*onFailure: Rollback/)]);
  });

  it('advises a worker to depend on the job, after which it restarts', async () => {
    const lineOf = async (keys: object) =>
      (await rendered(afterJob, fields, { db, migrate, worker: { image: 'web', ...keys } })).plan[1];
    expect(await lineOf({})).toMatch(/^worker: .*a failed release stays down .*add migrate to its depends_on/);
    expect(await lineOf(afterJob)).toMatch(/^worker: .*the previous version restarts/);
  });

  const adding = (keys: object) => ({
    old: { image: 'redis' },
    migrate: { ...migrate, image: 'web:2' },
    seed: { image: 'seed', ...keys },
  });
  it.each<[string, object, object, RegExp]>([
    ['does not run the job', { image: 'web:2' }, { old: { image: 'redis' } }, /stays down .* may have migrated/],
    ['keeps the image', { command: ['serve'] }, { old: { image: 'redis' } }, /the previous version restarts$/],
    ['adds what may be a script', { image: 'web:2' }, adding({}), /stays down .* new service seed may be a script/],
    [
      'adds a script with the image and volume of a database',
      { image: 'web:2' },
      adding({ ...db, volumes: ['/srv/seed:/var/lib/postgresql/data'] }),
      /seed may be a script/,
    ],
    ['adds a server', { image: 'web:2' }, adding({ restart: 'unless-stopped' }), /restarts, assuming that job migrate/],
    ['removes a service', { command: ['serve'] }, {}, /restarts; after that, .* removes old/],
  ])('describes this release, which %s', async (_, keys, others, line) => {
    const before = await rendered(afterJob, fields, { db, migrate, old: { image: 'redis' } });
    const after = await rendered({ ...afterJob, ...keys }, fields, { db, migrate, ...others });
    expect(linesOf(describeReleases(after.entry, after.file, before.file))[0]).toMatch(line);
  });

  it('allows for a secret that an undone release has changed', async () => {
    const [before, after] = await Promise.all([
      rendered({ environment: { TOKEN: 'b' } }, fields),
      rendered({ environment: { TOKEN: 'b' }, image: 'web:3' }, fields),
    ]);
    const lines = describeReleases(after.entry, after.file, before.file, {
      finished: [],
      down: [],
      withOlderSettings: ['web'],
    });
    expect(linesOf(lines)).toEqual([expect.stringMatching(/unless the release that was undone changed/)]);
  });

  it('advises restart: for a service that agents could not tell from a script, until it has that', async () => {
    const others = { worker: { image: 'web' }, mail: { image: 'web', restart: 'unless-stopped' }, job };
    const { entry, file } = await rendered({}, fields, others);
    expect(linesOf(describeUnrestarted(entry, file))).toEqual([
      expect.stringMatching(/^worker: .*restart: unless-stopped$/),
    ]);
  });
});

describe('an entry without an edition', () => {
  it('keeps its order', async () => {
    const { update, plan } = await rendered({ healthcheck }, { ...ROUTED, edition: undefined });
    expect([update, plan]).toEqual([undefined, []]);
  });
});

describe("an update's patience", () => {
  it.each<[object, number]>([
    [{}, 95_000],
    [{ interval: '5s', retries: 10, start_period: '20s' }, 75_000],
    [{ interval: '1s', retries: 2 }, 30_000],
  ])('follows the health check as written: %j', async (timing, patienceMs) => {
    const { startup, web } = await rendered({ healthcheck: { ...healthcheck, ...timing } }, {});
    expect(startup).toEqual({ patienceMs, ports: [8000] });
    expect(web?.healthcheck?.retries, 'a restart keeps its ten minutes').toBeGreaterThan(10);
  });
});

describe('onFailure: Rollback', () => {
  const db = { image: 'postgres:17', volumes: ['/srv/db:/var/lib/postgresql/data'] };
  const gapsOf = async (web: object, migrate: object, fields: object = {}) => {
    const needs = { depends_on: { migrate: { condition: 'service_completed_successfully' } } };
    const others = { db, migrate: { image: 'migrate', ...migrate } };
    return (await rendered({ ...needs, ...web }, { onFailure: 'Rollback', ...fields }, others)).rollbackGaps;
  };

  it('has a warning for each cause that keeps it from acting', async () => {
    expect(await gapsOf({ volumes }, {})).toEqual([
      expect.stringMatching(/to web, because .*volumes.*unsafe for SQLite/),
      expect.stringMatching(/to web, because a new image may have migrated/),
      expect.stringMatching(/to db, because .*database/),
      expect.stringMatching(/to migrate, because a job/),
    ]);
    expect(await gapsOf({ volumes }, {}, { onFailure: undefined })).toEqual([]);
  });

  it('has none for a service once it has the labels that they suggest', async () => {
    const gaps = await gapsOf({ volumes, ...labelled(PLAIN) }, labelled({ 'skep.backward-compatible': 'true' }));
    expect(gaps).toEqual([expect.stringContaining('to db,')]);
  });
});
