import { describe, expect, it } from 'vitest';
import { desiredFrom, type StackFile } from '../../src/compose/stack-file.ts';

/** What the service `db` of this stack keeps on its nodes. */
function dataOf(service: StackFile['services'][string], volumes: NonNullable<StackFile['volumes']> = {}) {
  return desiredFrom('shop', { services: { db: service }, volumes }).services[0]?.data;
}
const mount = (source: string, more: object = {}) => ({ type: 'volume', source, target: '/data', ...more });

describe('the local data of a stack service', () => {
  it('consists of its volumes, under their Docker names, and its writable bind mounts', () => {
    const volumes = [mount('data'), mount('old'), mount('/srv/db', { type: 'bind' })];
    const deploy = { placement: { constraints: ['node.hostname==w1'] } };
    expect(dataOf({ volumes, deploy }, { data: null, old: { name: 'db-2019' } })).toEqual({
      sources: ['shop_data', 'db-2019', '/srv/db'],
      constraints: ['node.hostname==w1'],
    });
  });

  it('is pinned to a node when its label specifies that', () => {
    const deploy = { labels: { 'skep.data': 'home' } };
    expect(dataOf({ volumes: [mount('data')], deploy })).toMatchObject({ hasHome: true });
  });

  it.each<[string, Parameters<typeof dataOf>]>([
    ['a volume on a file server', [{ volumes: [mount('data')] }, { data: { driver_opts: { type: 'nfs' } } }]],
    [
      'a volume that may be discarded',
      [{ volumes: [mount('data')] }, { data: { labels: { 'skep.data': 'discard' } } }],
    ],
    ['an anonymous volume', [{ volumes: [{ type: 'volume', target: '/data' }] }]],
    ['a read-only bind mount', [{ volumes: [mount('/etc/app', { type: 'bind', read_only: true })] }]],
    ['a socket', [{ volumes: [mount('/var/run/docker.sock', { type: 'bind' })] }]],
    ['the time zone of the host', [{ volumes: [mount('/etc/localtime', { type: 'bind' })] }]],
    ['the volumes of a global service', [{ volumes: [mount('data')], deploy: { mode: 'global' } }]],
    ['data that the service discards', [{ volumes: [mount('data')], deploy: { labels: { 'skep.data': 'discard' } } }]],
  ])('excludes %s', (_, file) => expect(dataOf(...file)).toBeUndefined());
});
