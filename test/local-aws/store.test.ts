import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { openStore, type Store } from '../../src/local-aws/store.ts';

describe('the state of a region', () => {
  const ann = { account: '000000000001', region: 'eu-west-3' };
  const bob = { account: '000000000002', region: 'eu-west-3' };
  let directory: string;
  let path: string;
  let store: Store;
  const open = (): Store => {
    const opened = openStore(path);
    if (!opened) throw new Error('somebody has it');
    return opened;
  };
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'skep-store-'));
    path = join(directory, 'deep', 'region.db');
    store = open();
  });
  afterEach(() => {
    store.close();
    rmSync(directory, { recursive: true });
  });

  it('persists across restarts, separately for each owner', () => {
    store.collection('stack', ann).put('b', { name: 'ü' });
    store.collection('stack', ann).put('a', { name: 'one' });
    store.collection('stack', ann).put('a', { name: 'two' });
    store.collection('group', bob).put('a', { name: 'of bob' });
    store.close();
    store = open();
    expect(store.collection('stack', ann).list()).toEqual([{ name: 'two' }, { name: 'ü' }]);
    expect(store.collection('stack', bob).list()).toEqual([]);
    expect([store.owners('stack'), store.owners('group')]).toEqual([[ann], [bob]]);
    store.collection('stack', ann).remove('a');
    expect([store.collection('stack', ann).get('a'), store.collection('stack', ann).get('b')]).toEqual([
      null,
      { name: 'ü' },
    ]);
    store.collection('stack', ann).clear();
    expect([store.owners('stack'), store.owners('group')]).toEqual([[], [bob]]);
  });

  it('is written atomically', () => {
    const write = (): void => {
      store.collection('stack', ann).put('a', { name: 'one' });
      throw new Error('no');
    };
    expect(() => store.transaction(write)).toThrow('no');
    expect(store.collection('stack', ann).list()).toEqual([]);
  });

  it('is not readable by other users', () => {
    expect(statSync(path).mode & 0o777).toBe(0o600);
  });

  it('is locked by one process at a time, and unlocked when that process is killed', async () => {
    expect(openStore(path)).toBeNull();
    store.close();
    const script = `const db = require('better-sqlite3')(${JSON.stringify(path)});
      db.pragma('locking_mode = EXCLUSIVE');
      db.pragma('user_version = 2');
      console.log('has it');
      setInterval(() => {}, 1000);`;
    const other = spawn(process.execPath, ['-e', script], { stdio: ['ignore', 'pipe', 'inherit'] });
    await once(other.stdout, 'data');
    expect(openStore(path)).toBeNull();
    other.kill('SIGKILL');
    await once(other, 'exit');
    store = open();
  });
});
