import { describe, expect, it } from 'vitest';
import {
  type CompatibilityFacts,
  findIncompatibility,
  parseFacts,
} from '../../../src/providers/remote/engine/compatibility.ts';

const NOW = 1_766_300_000_000;
const WELL: CompatibilityFacts = {
  runningVersion: '20.10.24',
  offeredVersion: '28.5.2',
  driver: 'overlay2',
  liveRestore: false,
  encrypted: [],
  aheadMs: 0,
};

describe('parseFacts', () => {
  it('parses the facts that a host reports before an engine upgrade', () => {
    const words = '1766300000 docker-ce:5:28.5.2-1~debian.12~bookworm 20.10.24+dfsg1 overlay2 false secret,other';
    expect(parseFacts(words, NOW)).toEqual({ ...WELL, encrypted: ['secret', 'other'] });
    expect(parseFacts('1766300000 docker.io:26.1.5+dfsg1-9 - - - ', NOW)).toMatchObject({
      runningVersion: null,
      offeredVersion: '26.1.5',
    });
    expect(parseFacts('1766300000 : - - - ', NOW)?.offeredVersion).toBeNull();
    expect(parseFacts('', NOW)).toBeNull();
  });
});

describe('findIncompatibility', () => {
  const said = (over: Partial<CompatibilityFacts>): string | null => findIncompatibility({ ...WELL, ...over });

  it('finds nothing on a typical host', () => {
    expect(said({})).toBeNull();
    expect(said({ runningVersion: null, offeredVersion: null, driver: '-' })).toBeNull();
    expect(said({ encrypted: ['secret'] })).toBeNull();
  });

  it.each([
    [{ driver: 'aufs', offeredVersion: '24.0.9' }, 'which Docker 24 removed'],
    [{ driver: 'devicemapper', offeredVersion: '25.0.0' }, '"storage-driver": "overlay2"'],
    [{ liveRestore: true }, 'systemctl reload docker'],
    [{ offeredVersion: '28.0.0' }, 'use 28.0.1 or later'],
    [{ offeredVersion: '28.2.2' }, 'use 28.3.0 or later'],
    [{ offeredVersion: '29.4.3' }, 'use 29.7.0 or later'],
    [{ offeredVersion: '29.0.4', encrypted: ['secret'] }, 'cannot exchange traffic on the encrypted network secret'],
    [{ runningVersion: '28.5.2', offeredVersion: '28.5.1' }, 'specify 28.5.2 or newer'],
    [{ aheadMs: -720_000 }, "the host's clock is 12 min behind that of skep"],
  ] satisfies [Partial<CompatibilityFacts>, string][])('reports %o', (over, why) => expect(said(over)).toContain(why));

  it.each([
    { driver: 'devicemapper', offeredVersion: '24.0.9' },
    { offeredVersion: '28.0.1' },
    { offeredVersion: '28.3.0' },
    { offeredVersion: '29.5.0', encrypted: ['secret'] },
    { runningVersion: '29.0.0', offeredVersion: '29.0.4', encrypted: ['secret'] },
    { runningVersion: '29.1.3', offeredVersion: '29.1.3' },
    { aheadMs: 60_000 },
  ] satisfies Partial<CompatibilityFacts>[])('accepts %o', (over) => expect(said(over)).toBeNull());
});
