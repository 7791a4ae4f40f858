import { describe, expect, it } from 'vitest';
import { labelsOf } from '../../../src/providers/local/names.ts';
import { unmanagedResourcesOf } from '../../../src/providers/local/unmanaged-resources.ts';
import { aRef } from '../../support/planner/builders.ts';
import { aContainer, aNetwork } from './host-engine.ts';

describe('unmanagedResourcesOf', () => {
  const ref = aRef({ workers: { web: 1 } });
  const { cluster } = ref;
  const unmanaged = (seen: Partial<Parameters<typeof unmanagedResourcesOf>[2]>) =>
    unmanagedResourcesOf(ref, 'me', { containers: [], networks: [], volumes: [], ...seen });
  const ours = labelsOf('me', cluster, 'machine');
  const theirs = labelsOf('you', cluster, 'machine');
  const onNetwork = { NetworkSettings: { Networks: { 'skep-demo': { NetworkID: 'n' } } } };

  it.each([
    ['a name that a managed machine could have', aContainer('demo-web-ab12')],
    ["the forwarder's name", aContainer('skep-demo-forwarder')],
    ["a connection to the cluster's network", aContainer('guest', onNetwork)],
  ])('reports a container that has %s', (_, row) => {
    expect(unmanaged({ containers: [row] })).toEqual([
      { what: `container ${row.Names[0]?.slice(1)}`, why: 'it has no skep label' },
    ]);
  });

  it('reports each resource of another owner with the same cluster name once', () => {
    const row = aContainer('demo-web-ab12', { Labels: theirs, ...onNetwork });
    const networks = [aNetwork('skep-demo', { Labels: labelsOf('you', cluster, 'network') })];
    const volumes = [{ Name: 'v', Labels: labelsOf('you', cluster, 'disk') }];
    const why = 'it belongs to owner you';
    expect(unmanaged({ containers: [row, row], networks, volumes })).toEqual([
      { what: 'container demo-web-ab12', why },
      { what: 'network skep-demo', why },
      { what: 'volume v', why },
    ]);
  });

  it('reports neither managed nor unrelated resources', () => {
    const containers = [aContainer('demo-web-ab12', { Labels: ours, ...onNetwork }), aContainer('demo-database')];
    expect(unmanaged({ containers })).toEqual([]);
  });
});
