import { expect, it } from 'vitest';
import { SKEP } from '../../../src/model/commands.ts';
import { isoTime } from '../../../src/model/iso-time.ts';
import { unrequestedRestores } from '../../../src/operations/wait/awaited-restores.ts';
import { aStatus } from '../../cli/support/status-builder.ts';

it('a wait that ends on a missing restore advises the restore before the start without data', () => {
  const snapshot = { id: 'a1', at: isoTime(0), bytes: 1, way: 'files' } as const;
  const backup = { service: 'shop_db', because: '', lastGoodAt: snapshot.at, bytes: 1, node: 's1', snapshot };
  const text = unrequestedRestores(aStatus('prod', { backups: [{ ...backup, state: 'AwaitingRestore' }] }));
  expect(text?.match(/skep [^.]+/g)).toEqual([SKEP.restore('prod'), SKEP.startEmpty('prod', 'shop_db')]);
});
