import { describe, expect, it } from 'vitest';
import { ok } from '../../src/base/result.ts';
import { createBackupListings } from '../../src/controller/backup-listings.ts';
import type { BackupStores } from '../../src/controller/backup-stores.ts';
import type { MachineId } from '../../src/model/ids.ts';
import type { ServiceData } from '../../src/providers/service-data.ts';
import { createFakeClock } from '../support/fake-clock.ts';
import { aRef } from '../support/planner/builders.ts';

const refWith = ({ to = 'rest:http://store/', name = 'shop', file = 'compose.yaml' } = {}) =>
  aRef({ spec: { backups: { to, env: 'backup.env' }, stacks: [{ name, compose: [file] }] } });

describe('the listing of a repository', () => {
  it.each([
    ['is reused when a stack has other files', { file: 'other.yaml' }, true],
    ['is discarded when the address changes', { to: 'rest:http://other/' }, false],
    ['is discarded when a stack is renamed', { name: 'store' }, false],
  ])('%s', async (_, change, isReused) => {
    const clock = createFakeClock();
    const stores = { read: async () => ok({}) } as unknown as BackupStores;
    const data = { list: async () => ok({ snapshots: [], hasRepository: true }) } as unknown as ServiceData;
    const listings = createBackupListings(stores, clock);
    listings.start(refWith(), 'w1' as MachineId, data, new AbortController().signal);
    await clock.settle();
    expect(listings.observe(refWith())?.last?.result.ok).toBe(true);
    expect(listings.observe(refWith(change)) !== undefined).toBe(isReused);
  });
});
