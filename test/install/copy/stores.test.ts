import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createVirtualClock } from '../../../src/base/virtual-clock.ts';
import { openFileSets } from '../../../src/controller/store/file-sets.ts';
import { createHistory } from '../../../src/controller/store/history.ts';
import { readEvents } from '../../../src/controller/store/read-history.ts';
import { createStateReplica } from '../../../src/controller/store/state-replica.ts';
import { type FileSet, fileSetId, layerDigest } from '../../../src/model/installed/file-set.ts';
import {
  checkRevokedScript,
  KEY_REVOKED,
  revokeKeysScript,
} from '../../../src/providers/hosts/installed/revoke-keys.ts';

function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'skep-installed-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}
const modeOf = (path: string): number => statSync(path).mode & 0o777;

describe('file sets', () => {
  function aSet(sequence: number, texts: Readonly<Record<string, string>>): FileSet {
    const files = Object.fromEntries(Object.entries(texts).map(([path, text]) => [path, btoa(text)]));
    return { sequence, git: null, pushed: { files, digest: layerDigest(files), commit: null, by: 'ada', at: 0 } };
  }

  it('replace each other, are private, survive a restart, and are removed when they are old', async () => {
    const directory = temporaryDirectory();
    const store = await openFileSets(directory);
    for (const sequence of [1, 2, 3]) {
      const set = aSet(sequence, { [`project/${sequence}.env`]: 'secret' });
      await store.put(set);
      await store.activate(set);
    }
    expect(readdirSync(join(directory, 'current/project'))).toEqual(['3.env']);
    expect(modeOf(join(directory, 'current/project/3.env'))).toBe(0o600);
    expect(readdirSync(directory).filter((name) => name.startsWith('1-'))).toEqual([]);
    expect((await openFileSets(directory)).active()?.sequence).toBe(3);
  });

  it('are not served if damaged, and not stored if they cannot be unpacked', async () => {
    const directory = temporaryDirectory();
    const store = await openFileSets(directory);
    const set = aSet(1, { a: 'one' });
    writeFileSync(join(directory, `${fileSetId(set)}.json`), JSON.stringify(set).replace(btoa('one'), btoa('two')));
    expect(await store.get(fileSetId(set))).toBeNull();
    await expect(store.put(aSet(2, { a: '', 'a/b': '' }))).rejects.toThrow('both a file and a directory');
  });
});

describe('the replicated state', () => {
  function aCopy(term: number) {
    const [status, state] = [temporaryDirectory(), temporaryDirectory()];
    const history = createHistory(join(state, 'history.sqlite'), createVirtualClock(term), { emit() {} });
    onTestFinished(history.close);
    const beat = JSON.stringify({ term, beatAt: '2027-01-01T00:00:00Z' });
    for (const name of ['_controller', '_told', '_copy', 'prod']) writeFileSync(join(status, `${name}.json`), beat);
    writeFileSync(join(state, 'web-token'), `token ${term}`);
    history.emit('SKP401', { what: `term ${term}` });
    const replica = createStateReplica({ status, state }, history);
    return {
      replica,
      token: join(state, 'web-token'),
      termIn: (name: string) => JSON.parse(readFileSync(join(status, `${name}.json`), 'utf8')).term,
      events: () => readEvents(join(state, 'history.sqlite'), { limit: 10 }).map(({ text }) => text.slice(-6)),
      pull: async (from: typeof replica, when: 'always' | 'if-newer' | 'never') =>
        replica.apply('peer', await from.serve(await replica.cursorFor('peer', true), when === 'always'), when),
    };
  }

  it("has the leader's statuses, sent alerts and tokens, but the copy's own report", async () => {
    const [standby, leader] = [aCopy(1), aCopy(2)];
    await standby.pull(leader.replica, 'always');
    expect(['prod', '_told', '_copy'].map(standby.termIn)).toEqual([2, 2, 1]);
    expect([readFileSync(standby.token, 'utf8'), modeOf(standby.token)]).toEqual(['token 2', 0o600]);
  });

  it('is not replaced by older statuses, and has every event once', async () => {
    const [old, current] = [aCopy(1), aCopy(2)];
    for (let round = 0; round < 3; round++) {
      await current.pull(old.replica, 'if-newer');
      await old.pull(current.replica, 'never');
    }
    expect([current.termIn('prod'), old.termIn('prod')]).toEqual([2, 1]);
    expect([current.events(), old.events()]).toEqual([
      ['term 2', 'term 1'],
      ['term 1', 'term 2'],
    ]);
  });
});

describe.runIf(process.platform === 'linux')('the script that revokes keys', () => {
  it('revokes exactly the lost managers, can be repeated, and restores the file', () => {
    const home = temporaryDirectory();
    mkdirSync(join(home, '.ssh'));
    const file = join(home, '.ssh/authorized_keys');
    const line = (comment: string) => `from="10.0.0.1",restrict,port-forwarding ssh-ed25519 AAAA ${comment}\n`;
    const original = `# mine\n\n${['ada@laptop', 'skep:prod:m1', 'skep:prod:m10', 'skep:other:m1'].map(line).join('')}`;
    writeFileSync(file, original, { mode: 0o400 });
    const run = (...lost: string[]): string => {
      execFileSync('sh', ['-c', revokeKeysScript('prod', lost)], { env: { PATH: process.env.PATH, HOME: home } });
      return readFileSync(file, 'utf8');
    };
    const forced = `restrict,command="echo ${KEY_REVOKED} >&2; exit 255" ssh-ed25519 AAAA skep:prod:m1\n`;
    const revoked = original.replace(line('skep:prod:m1'), () => `#skep-revoked ${line('skep:prod:m1')}${forced}`);
    expect([run('m1'), run('m1'), run(), modeOf(file)]).toEqual([revoked, revoked, original, 0o400]);
    run('m1');
    const check = (machine: string): string =>
      execFileSync('sh', ['-c', checkRevokedScript('prod', machine)], {
        env: { PATH: process.env.PATH, HOME: home },
      }).toString();
    expect([check('m1'), check('m10')]).toEqual([`${KEY_REVOKED}\n`, '']);
  });
});
