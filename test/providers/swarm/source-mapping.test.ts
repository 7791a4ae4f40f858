import { describe, expect, it } from 'vitest';
import { longestPauseSeconds } from '../../../src/providers/swarm/data/freeze.ts';
import { backupTags, mountsInTags } from '../../../src/providers/swarm/data/snapshots.ts';
import { mapSources } from '../../../src/providers/swarm/data/source-mapping.ts';

/** Mounts are `SOURCE:TARGET`, or only `SOURCE` in a snapshot of skep 0.6. */
const side = (service: string, ...mounts: readonly string[]) => ({
  service,
  mounts: mounts.map((mount) => ({ source: mount.split(':')[0] ?? '', target: mount.split(':')[1] ?? null })),
});

describe('the volumes of a snapshot', () => {
  it.each([
    [
      'by name in the same service',
      side('s_a', 's_x:/1', 's_y:/2'),
      side('s_a', 's_x:/2', 's_y:/1'),
      's_x>s_x s_y>s_y',
    ],
    ['by path after a rename', side('s_a', 's_x:/1'), side('s_a', '/srv/x:/1/'), 's_x>/srv/x'],
    ['by path in another service', side('s_a', 's_x:/1'), side('s_b', 's_x:/2', 's_y:/1'), 's_x>s_y'],
    [
      'by name in another stack',
      side('p_1_a', 'p_1_x', 'p_1_y'),
      side('t_a', 't_y:/2', 't_x:/1'),
      'p_1_y>t_y p_1_x>t_x',
    ],
    ['when there is only one choice', side('p_a', 'p_x'), side('t_b', 't_z:/1'), 'p_x>t_z'],
  ])('are matched %s', (_, backup, service, expected) => {
    const { pairs } = mapSources(backup, service);
    expect(pairs.map(({ from, to }) => `${from.source}>${to}`).join(' ')).toBe(expected);
  });

  it.each([
    ['may be the top of a bind mount', side('p_a', 'srv'), side('t_a', 't_x:/1')],
    ['are ambiguous', side('p_a', 'p_x', 'p_y'), side('t_a', 't_z:/1')],
    ['fit another service only in part', side('p_a', 'p_x:/1', 'p_y:/2'), side('t_a', 't_x:/1', 't_z:/3')],
  ])('are refused when they %s', (_, backup, service) => {
    expect(() => mapSources(backup, service)).toThrow('does not fit');
  });

  it('leave a newer volume as it is', () => {
    const { pairs, caveat } = mapSources(side('s_a', 's_x'), side('s_a', 's_x:/1', 's_new:/2'));
    expect([pairs.length, caveat]).toEqual([1, expect.stringContaining('does not have s_new')]);
  });

  it('are recorded in tags, which cannot contain commas', () => {
    const mounts = [{ source: '/srv/a,b: c', target: '/100%' }];
    expect(mountsInTags(backupTags({ way: 'files' }, mounts).split(','))).toEqual(mounts);
  });
});

describe('the pause of a frozen backup', () => {
  it.each([
    [null, 30],
    [{ Test: ['NONE'], Interval: 1e9 }, 30],
    [{ Test: ['CMD', 'true'] }, 30],
    [{ Test: ['CMD', 'true'], Interval: 5e9 }, 9],
    [{ Test: ['CMD', 'true'], Retries: 1 }, -1],
  ])('ends before the health check %j reaches its failure threshold', (check, seconds) => {
    expect(longestPauseSeconds(check)).toBe(seconds);
  });
});
