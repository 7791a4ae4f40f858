import { expect, it } from 'vitest';
import type { ClusterName } from '../../src/model/ids.ts';
import { createClaimStore } from '../../src/providers/cloud/claim-store.ts';
import type { TextStore } from '../../src/providers/remote/host-store.ts';

/** With every field that 0.5 noted of the machines that it asked a cloud for. */
const ASKED = { name: 'prod-web-x1f9', pool: 'web', zone: '', hash: 'v1:a', at: 1 };
const MADE = { id: '7', hostKey: 'ssh-ed25519 A', againAt: 2, isGoing: true, isFound: true, isMissing: true };
const NOTED = { account: 'project', orders: [ASKED, { ...ASKED, name: 'prod-web-a2b3', ...MADE }], emptySince: 3 };

it('cloud machines recorded by skep 0.5 are read, and written back in the same format', async () => {
  let text = JSON.stringify(NOTED);
  const write = async (_: ClusterName, next: string) => {
    text = next;
  };
  const store = createClaimStore({ read: async () => text, write } as unknown as TextStore);
  expect((await store.read('prod' as ClusterName))?.claims).toEqual(NOTED.orders);
  await store.change('prod' as ClusterName, (stored) => stored && { ...stored, account: 'another' });
  expect(JSON.parse(text)).toEqual({ ...NOTED, account: 'another' });
});
