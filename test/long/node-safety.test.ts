import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ServiceMount } from '../../src/providers/swarm/data/service-mounts.ts';
import { RESTIC_IMAGE } from '../support/engine/backup-harness.ts';
import { bind, type FileHarness, startFileHarness, succeeded, volume } from '../support/engine/file-harness.ts';
import { removeFolder } from '../support/remove-folder.ts';

/** What restores and moves may touch on a node. The system directories here are those of the node container. */

let harness: FileHarness;
const VOLUMES = '/var/lib/docker/volumes';
/** A directory that the test can read too. */
const disk = mkdtempSync(join(tmpdir(), 'skep-disk-'));

beforeAll(async () => {
  harness = await startFileHarness('node-safety', { binds: [disk] });
  // The engine must see the container's root directory, and not that of this machine.
  await harness.onNode('echo node >/etc/in-container');
  expect(await harness.sh('cat /node/in-container', bind('/etc', '/node'))).toBe('node');
});
afterAll(async () => {
  await harness?.down();
  await removeFolder(disk);
});

/** Backs up the mounts, runs `change` on the node, and stages the backup. */
async function staged(service: string, mounts: readonly ServiceMount[], change: string, more = {}) {
  await harness.start(service, mounts);
  const { id: backup, bytes } = await harness.backUp(service);
  await harness.docker('rm', '-f', service);
  await harness.onNode(change);
  const act = { sources: mounts.map(({ Source }) => Source), mark: '_before_1' };
  const result = await harness.work(service, { kind: 'stage', way: 'files', backup, bytes, ...act, ...more });
  return { result, act, swap: () => harness.work(service, { kind: 'swap', ...act }) };
}

describe('a restore', () => {
  it("replaces the service's own directories, and none of the node's", async () => {
    const system = ['/lib/modules/6.1/overlay.ko', '/home/me/.ssh/authorized_keys', '/etc/fstab', '/root/notes'];
    const own = ['/etc/nginx/nginx.conf', '/home/me/app/upload', '/etc/app.conf'];
    const write = (text: string) =>
      `for f in ${[...system, ...own, '/srv/cache/a'].join(' ')}; do mkdir -p \${f%/*}; echo ${text} >$f; done`;
    await harness.onNode(`${write('old')}; ln -s /root /srv/link`);
    const paths = ['/lib/modules', '/home', '/etc/fstab', '/srv/link', '/etc/nginx', '/home/me/app', '/etc/app.conf'];
    const mounts = [...paths, '/srv/cache'].map((path, index) => bind(path, `/mnt/${index}`));
    const { result, swap } = await staged('vpn', mounts, write('new'), { exclude: ['/srv/cache'] });
    succeeded(result);
    succeeded(await swap());
    expect(await harness.onNode(`cat ${system.join(' ')} /srv/cache/a`)).toBe('new\nnew\nnew\nnew\nnew');
    expect(await harness.onNode(`cat ${own.join(' ')}`)).toBe('old\nold\nold');
    for (const path of ['/lib/modules', '/home', '/srv/link leads to /root']) expect(result.caveat).toContain(path);
  });

  it('is refused for a service that binds only /etc', async () => {
    expect((await staged('agent', [bind('/etc', '/mnt/etc')], ':')).result.problem).toMatch(
      "/etc holds files of the node's operating system",
    );
  });

  it('keeps the replaced data of an earlier restore whose state cannot be read', async () => {
    await harness.sh('echo old >/srv/a', volume('wiki'));
    succeeded(await (await staged('wiki', [volume('wiki')], `echo only >${VOLUMES}/wiki/_data/a`)).swap());
    const state = `${VOLUMES}/skep-restore-wiki_before_1/_data/state`;
    succeeded((await staged('wiki', [volume('wiki')], `: >${state}`, { mark: '_before_2' })).result);
    expect(await harness.onNode(`cat ${VOLUMES}/skep-replaced-wiki_before_1-0/_data/a`)).toBe('only');
  });

  it('removes a staging directory that is discarded', async () => {
    await harness.onNode('mkdir -p /srv/site/www; echo a >/srv/site/www/a');
    const { act } = await staged('site', [bind('/srv/site/www', '/www')], ':');
    expect(await harness.work('site', { kind: 'discard', ...act })).toEqual({ problem: null });
    expect(await harness.onNode('ls -A /srv/site /srv/site/www')).toBe('/srv/site:\nwww\n\n/srv/site/www:\na');
  });

  it('keeps ACLs, extended attributes and holes when it copies between file systems', async () => {
    // The node image has BusyBox, and servers have GNU's cp.
    const libraries = execFileSync('ldd', ['/bin/cp'], { encoding: 'utf8' }).match(
      /\/\S+lib(acl|attr|selinux|pcre)\S+/g,
    );
    for (const file of ['/bin/cp', ...(libraries ?? [])]) {
      const install = '[ -e $0 ] || { cat >$0; busybox chmod 755 $0; }; cat >/dev/null';
      const exec = ['exec', '-i', 'node', 'sh', '-ec', install, file];
      execFileSync('docker', ['-H', harness.outer.dockerHost, ...exec], { input: readFileSync(file) });
    }
    const options = ['-o', 'type=none', '-o', 'o=bind', '-o', `device=${disk}`];
    await harness.docker('volume', 'create', ...options, 'disk');
    await harness.sh('truncate -s 200M /srv/sparse; echo a >/srv/a', volume('disk'));
    const python = (code: string, path: string) =>
      execFileSync('python3', ['-c', `import os, sys; f = sys.argv[1]; ${code}`, path], { encoding: 'utf8' });
    // user::rw- user:7:r-- group::r-- mask::r-- other::r--
    const acl = '0200000001000600ffffffff020004000700000004000400ffffffff10000400ffffffff20000400ffffffff';
    python(
      `os.setxattr(f, 'user.tag', b'x'); os.setxattr(f, 'system.posix_acl_access', bytes.fromhex('${acl}'))`,
      `${disk}/a`,
    );
    const describeFiles = (directory: string) =>
      python("print(sorted(os.listxattr(f + '/a')), os.stat(f + '/sparse').st_blocks < 2048)", directory);
    const expected = "['system.posix_acl_access', 'user.tag'] True\n";

    const { replaced, caveat } = succeeded(await (await staged('disk', [volume('disk')], ':')).swap());
    expect([describeFiles(disk), describeFiles(await harness.volumeDirectory(replaced?.[0] ?? ''))]).toEqual([
      expected,
      expected,
    ]);
    expect([caveat, await harness.onNode(`ls -A ${disk}`)]).toEqual([undefined, 'a\nsparse']);
  });
});

describe('the container of a swap', () => {
  it('can delete no file, and sees no data of other services', async () => {
    await harness.sh('echo mine >/srv/a', volume('blog'));
    await harness.sh('echo other >/srv/a', volume('other'));
    await harness.onNode('mkdir /uploads; echo mine >/uploads/a');
    succeeded(await (await staged('blog', [volume('blog'), bind('/uploads', '/uploads')], ':')).swap());
    // Runs the exited container again, with a faulty script in place of start.sh.
    const script = `cd /host; cat etc/in-container .${VOLUMES}/other/_data/a; rm uploads/a .${VOLUMES}/blog/_data/a; cat uploads/a`;
    await harness.onNode(`echo '${script}' >/tmp/start.sh; docker cp -q /tmp/start.sh skep-data:/skep/start.sh`);
    const output = await harness.onNode('docker start -a skep-data 2>&1 || true');
    expect(output.match(/No such file/g)).toHaveLength(2);
    expect(output.match(/Operation not permitted/g)).toHaveLength(2);
    expect(output).toContain('mine');
  });
});

describe('a move', () => {
  const copy = { kind: 'copy', round: 'first', isOfMove: true } as const;

  it('leaves a volume with options alone, also when it cleans up', async () => {
    await harness.onNode('mkdir -p /mnt/share; echo live >/mnt/share/a');
    await harness.docker('volume', 'create', '-o', 'type=none', '-o', 'o=bind', '-o', 'device=/mnt/share', 'share');
    const refusal = { problem: 'the volume share mounts /mnt/share', isRefused: true };
    expect.soft(await harness.work('app', { ...copy, sources: ['share'] })).toEqual(refusal);
    succeeded(await harness.work('app', { kind: 'aside', sources: ['share'], mark: '_moved_1' }));
    expect(await harness.onNode('cat /mnt/share/*')).toBe('live');
  });

  it("takes the destination's own files out of the volume before it downloads", async () => {
    const sources = ['notes'];
    await harness.sh('echo own >/srv/a', volume('notes'));
    const { copied } = succeeded(await harness.work('notes', { ...copy, sources }));
    const download = {
      backup: copied?.id ?? '',
      bytes: 1,
      sources,
      mark: '_before_1',
      isOfMove: true,
      isAhead: true,
    } as const;
    succeeded(await harness.work('notes', { kind: 'restore', way: 'files', ...download }));
    const list = (name: string) => harness.docker('run', '--rm', '-v', `${name}:/v`, RESTIC_IMAGE, 'ls', '-A', '/v');
    expect([await list('notes'), await list('skep-replaced-notes_before_1-0')]).toEqual([
      '.skep_coming',
      '.skep_copying\na',
    ]);
    succeeded(await harness.work('notes', { kind: 'aside', sources, mark: '_before_1' }));
    expect(await list('notes')).toBe('');
  });
});
