// prepare: fetches the emulators and builds the images of the tier ci, once per machine. This takes minutes on a bare machine.
//
// Usage: node test/env/prepare.mjs
// `.ci/run` starts it while npm installs. Each build has a lock, so the runner waits for one that has already started.
import { prepareRows } from './prerequisites.mjs';
import { readTable, rowsOfTier } from './test-table.mjs';

await Promise.all(prepareRows(rowsOfTier(readTable(), 'ci')));
