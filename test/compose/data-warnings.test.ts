import { describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { locatorOf } from '../../src/compose/compose-text.ts';
import { dataWarnings } from '../../src/compose/data-warnings.ts';
import { desiredFrom, type StackFile } from '../../src/compose/stack-file.ts';

const data = (target = '/var/lib/postgresql/data') => [{ type: 'volume', source: 'data', target }];
const db = (deploy = {}, image = 'postgres:17') => ({ image, volumes: data(), deploy });
const on = (node: string, labels = {}) => ({ labels, placement: { constraints: [`node.hostname==${node}`] } });

const warningsOf = (services: StackFile['services']) =>
  dataWarnings(
    'shop',
    desiredFrom('shop', { services }),
    locatorOf([{ shown: 'shop.yaml', text: stringify({ services }, { aliasDuplicateObjects: false }) }]),
  );

describe('skep validate', () => {
  it.each<[string, StackFile['services']]>([
    ['several replicas', { db: db({ replicas: 2 }) }],
    ['skep.database: client', { db: db(), copy: db() }],
    [
      'only 1 of 2',
      { web: db({ replicas: 2, labels: { 'skep.data': 'home' }, placement: { max_replicas_per_node: 1 } }, 'app') },
    ],
    ['none of its volumes', { db: db({}, 'postgres:18') }],
    ['different nodes', { a: db(on('w1', { 'skep.data': 'home' }), 'app'), b: db(on('w2'), 'app') }],
  ])('warns with a position: %s', (text, services) => {
    expect(warningsOf(services)).toEqual([expect.stringMatching(new RegExp(`^shop.yaml:\\d+:\\d+: .*${text}`))]);
  });

  it.each<[string, StackFile['services']]>([
    ['one replica per node', { db: db({ replicas: 2, placement: { max_replicas_per_node: 1 } }) }],
    ['a labelled sidecar', { db: db(), dump: db({ labels: { 'skep.database': 'client' } }) }],
    ['a client with a volume for its dumps', { db: db(), dump: { image: 'postgres:17', volumes: data('/dumps') } }],
    ['a primary and a standby on their own nodes', { db: db(on('w1')), standby: db(on('w2')) }],
  ])('does not warn of %s', (_, services) => expect(warningsOf(services)).toEqual([]));
});
