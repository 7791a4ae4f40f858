import { createHook } from 'node:async_hooks';
import type { ChildProcess } from 'node:child_process';
import { subscribe } from 'node:diagnostics_channel';
import { stat } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { createVirtualClock, type VirtualClock } from '../../src/base/virtual-clock.ts';

export type FakeClock = VirtualClock;

/** A virtual clock for tests that use real files and programs: it waits for those too. */
export const createFakeClock = (startMs = 1_700_000_000_000): FakeClock => createVirtualClock(startMs, settle);

/**
 * One turn of the event loop drains all microtasks. File requests are served in order, so a request of its own waits for
 * those on the thread pool: turns in a circle would take the CPU that these need.
 */
async function settle(): Promise<void> {
  await nextTurn();
  while (turnsOwed > 0 || unlistedRequests.size > 0 || isActive(FILE_REQUEST) || isActive(PROGRAM)) {
    if (turnsOwed === 0 && isActive(PROGRAM)) await sleep(PROGRAM_POLL_MS);
    turnsOwed = Math.max(0, turnsOwed - 1);
    await stat('/');
    await nextTurn();
  }
}

/** A program that has ended is no active resource any more, and its pipes close some turns later. Only then has it answered. */
let turnsOwed = 0;
subscribe('child_process', (made) =>
  (made as { readonly process: ChildProcess }).process.once('exit', () => {
    turnsOwed = 10;
  }),
);

/** Node.js 26 reads or writes a whole file in one request, which it does not list as an active resource. */
const unlistedRequests = new Set<number>();
// Node.js 20 lacks `trackPromises`, so the hook would slow every promise down.
if (Number.parseInt(process.versions.node, 10) >= 26) {
  const forget = (id: number): void => void unlistedRequests.delete(id);
  const options = {
    init: (id: number, type: string): void => void (type === 'FSREQCALLBACK' && unlistedRequests.add(id)),
    after: forget,
    destroy: forget,
    trackPromises: false,
  };
  createHook(options).enable();
}

const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Node's names for running file requests (an open file is none) and for running programs. */
const FILE_REQUEST = /^(FSReq|CloseReq)/;
const PROGRAM = /^ProcessWrap/;
/** Polling without a pause would use a core for as long as the program runs. */
const PROGRAM_POLL_MS = 10;

const isActive = (kind: RegExp): boolean => process.getActiveResourcesInfo().some((resource) => kind.test(resource));
