import { describe, expect, it } from 'vitest';
import type { StackFile } from '../../../src/compose/stack-file.ts';
import {
  describeImmutableChanges,
  type ExistingNetwork,
  type ExistingResources,
} from '../../../src/controller/stacks/immutable-changes.ts';

const NOTHING: ExistingResources = { networks: [], configs: [], secrets: [] };

describe('an existing network', () => {
  const there: ExistingNetwork = {
    Name: 'shop_back',
    Driver: 'overlay',
    Internal: false,
    Attachable: false,
    Options: { 'com.docker.network.driver.overlay.vxlanid_list': '4097' },
  };
  const judged = (back: object | null, living: Partial<ExistingNetwork> = {}) =>
    describeImmutableChanges(
      'shop',
      { services: {}, networks: { back } },
      { ...NOTHING, networks: [{ ...there, ...living }] },
    );

  it('is accepted when it matches the compose file', () => {
    expect(judged(null)).toBeNull();
    expect(judged({ driver: 'overlay', labels: { a: 'b' } })).toBeNull();
    expect(judged({ driver_opts: { encrypted: '' } }, { Options: { encrypted: '' } })).toBeNull();
    expect(judged({ external: true, name: 'shop_back', internal: true })).toBeNull();
    expect(
      describeImmutableChanges('shop', { services: {}, networks: { back: { internal: true } } }, NOTHING),
    ).toBeNull();
  });

  it.each([
    [{ driver_opts: { encrypted: '' } }, {}, 'has driver_opts that differ from the compose file: encrypted'],
    [{}, { Options: { encrypted: '' } }, 'has driver_opts that differ from the compose file: encrypted'],
    [{ internal: true }, {}, 'is not internal'],
    [{}, { Internal: true }, 'is internal'],
    [{ attachable: true }, {}, 'is not attachable'],
    [{ driver: 'macvlan' }, {}, 'uses driver overlay, but the compose file specifies macvlan'],
  ])('is reported with a remedy when the compose file differs: %j', (declared, living, what) => {
    expect(judged(declared, living)).toContain(`network shop_back ${what}`);
    expect(judged(declared, living)).toContain('rename the resource in the compose file');
  });
});

describe('an existing secret', () => {
  const judged = (declared: object, living: object) =>
    describeImmutableChanges(
      'shop',
      { services: {}, secrets: { key: { name: 'key', file: '/key', ...declared } } } as StackFile,
      {
        ...NOTHING,
        secrets: [{ Spec: { Name: 'key', ...living } }],
      },
    );
  const labels = (content: string) => ({ 'skep.content': content });

  it('is reported when its content or template driver would have to change', () => {
    expect(judged({ labels: labels('1') }, { Labels: labels('1') })).toBeNull();
    expect(judged({ labels: labels('1') }, {})).toBeNull();
    expect(judged({ labels: labels('2') }, { Labels: labels('1') })).toContain('secret key changed');
    expect(judged({ template_driver: 'golang' }, {})).toContain('secret key has a different template_driver');
    expect(judged({ template_driver: 'golang' }, { Templating: { Name: 'golang' } })).toBeNull();
  });
});
