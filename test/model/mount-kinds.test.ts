import { describe, expect, it } from 'vitest';
import { serviceFactsOf } from '../../src/compose/service-data.ts';
import { colocatedUsers } from '../../src/model/data/colocation.ts';
import { userOf } from '../../src/model/data/data-users.ts';

const PGDATA = '/var/lib/postgresql/data';
const PLAIN = { 'skep.plain-files': 'true' };

function aUser(key: string, image: string, target: string, labels: Readonly<Record<string, string>> = {}) {
  const service = { image, volumes: [{ type: 'volume', source: key, target }], deploy: { labels } };
  return userOf(serviceFactsOf('shop', key, { services: { [key]: service } }));
}

describe('the kind of a mount', () => {
  it.each<[string, string, string, Record<string, string>?]>([
    ['exclusive', 'postgres:17', PGDATA],
    ['exclusive', 'redis:7', '/data', PLAIN],
    ['exclusive', 'app', '/data', { 'skep.backup': 'freeze' }],
    ['scratch', 'app', '/tmp'],
    ['scratch', 'app', '/var/cache/app', PLAIN],
    ['scratch', 'redis:7', '/data', { 'skep.data': 'discard' }],
    ['files', 'app', '/media', PLAIN],
    ['unknown', 'app', '/media'],
    ['unknown', 'app', '/media', { 'skep.backup': 'files' }],
    ['unknown', 'postgres:17', '/dumps', PLAIN],
    ['unknown', 'apache/kafka', '/tmp/kraft'],
    ...['files', 'freeze', 'stop'].map((method): [string, string, string, Record<string, string>] => [
      'unknown',
      'app',
      '/var/cache/app',
      { 'skep.backup': method },
    ]),
  ])('is %s for %s at %s, with the labels %j', (kind, image, target, labels) => {
    expect(aUser('one', image, target, labels).kinds).toEqual({ shop_one: kind });
  });
});

describe('the services whose data belongs on one node', () => {
  const home = { 'skep.data': 'home' };
  const namesWith = (target: string, labels: object = {}) =>
    colocatedUsers([
      aUser('db', 'postgres:17', PGDATA, home),
      aUser('other', 'postgres:17', target, { ...home, ...labels }),
      aUser('web', 'app', '/media', home),
    ]).map(({ name }) => name);

  it('include a database and a sidecar with its image', () => {
    const all = ['shop_db', 'shop_other', 'shop_web'];
    expect(namesWith('/dumps')).toEqual(all);
    expect(namesWith(PGDATA, { 'skep.database': 'client' })).toEqual(all);
  });

  it('leave out two servers, which may be replicas', () => expect(namesWith(PGDATA)).toEqual(['shop_web']));
});
