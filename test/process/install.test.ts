import { execFile } from 'node:child_process';
import { chmod, copyFile, mkdir, mkdtemp, readdir, readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { removeFolder } from '../support/remove-folder.ts';

/** The installer with a release of a few bytes, as somebody without rights: `id` says so. */
const installer = fileURLToPath(new URL('../../manifests/install.sh', import.meta.url));
const SYSTEM = `${process.platform}-${process.arch}`;

let place: string;
let home: string;
beforeAll(async () => {
  place = await mkdtemp(join(tmpdir(), 'skep-install-'));
  await program('bin/id', 'echo 1000');
});
afterAll(() => removeFolder(place));
beforeEach(async () => {
  home = await mkdtemp(join(place, 'home-'));
});

async function program(path: string, script: string): Promise<void> {
  await mkdir(join(place, path, '..'), { recursive: true });
  await writeFile(join(place, path), `#!/bin/sh\n${script}\n`);
  await chmod(join(place, path), 0o755);
}

interface Ran {
  readonly code: number;
  readonly said: string;
}

function sh(line: string, env: Readonly<Record<string, string>> = {}): Promise<Ran> {
  const own = { HOME: home, SHELL: '/bin/bash', PATH: `${place}/bin:/usr/bin:/bin`, ...env };
  return new Promise((resolve) => {
    execFile('sh', ['-c', `${line} 2>&1`], { cwd: place, env: own }, (error, said) =>
      resolve({ code: error ? Number(error.code) : 0, said }),
    );
  });
}

/** A folder as `npm run release` makes it, whose skep only knows its version. */
async function release(version: string, script = `echo ${version}`, system = SYSTEM): Promise<string> {
  const folder = await mkdtemp(join(place, 'release-'));
  await program('made/skep/skep', script);
  await mkdir(join(place, 'made/skep/manifests'), { recursive: true });
  await copyFile(installer, join(place, 'made/skep/manifests/install.sh'));
  const archive = `skep-${version}-${system}.tgz`;
  await sh(
    `tar -czf ${folder}/${archive} -C made skep && cp ${installer} ${folder} && cd ${folder} && sha256sum * >SHA256SUMS`,
  );
  return folder;
}

const installed = () => sh('"$HOME/.local/bin/skep"');

describe('install.sh', () => {
  it('puts skep on the PATH of the next login, and says how it goes again', async () => {
    const { code, said } = await sh(`sh ${await release('1.2.3')}/install.sh`);
    expect(code).toBe(0);
    expect(said).toContain('skep 1.2.3 is installed');
    expect((await sh('bash -lc skep')).said).toBe('1.2.3\n');
    const [, now = ''] = /In this terminal, type: (.*)/.exec(said) ?? [];
    expect((await sh(`${now}; skep`)).said).toBe('1.2.3\n');
    const [, off = ''] = /To take it off again: (.*)/.exec(said) ?? [];
    expect(await sh(off)).toMatchObject({ code: 0 });
    expect((await sh('find "$HOME" -name "*skep*"')).said).toBe('');
    expect(await readFile(join(home, '.profile'), 'utf8')).toBe('');
  });

  it('changes no profile where the folder is on the PATH already', async () => {
    const { said } = await sh(`sh ${installer} ${await release('1.2.3')}`, {
      PATH: `${home}/.local/bin:${place}/bin:/usr/bin:/bin`,
    });
    expect(said.trim().split('\n')).toHaveLength(1);
    expect(await readdir(home)).toEqual(['.local']);
  });

  it('takes an address, and a newer release in place of an older one', async () => {
    await sh(`sh ${installer} ${await release('1.2.3')}`);
    const folder = await release('1.3.0');
    const server = createServer(async ({ url = '' }, response) => response.end(await readFile(join(folder, url))));
    await new Promise<void>((ready) => server.listen(0, '127.0.0.1', ready));
    const at = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    expect(await sh(`curl -fsSL ${at}/install.sh | sh -s ${at}/`)).toMatchObject({ code: 0 });
    server.close();
    expect((await installed()).said).toBe('1.3.0\n');
    expect(await readdir(join(home, '.local/share'))).toEqual(['skep']);
  });

  it.each([
    [
      'an archive that was changed on its way',
      /SHA256SUMS/,
      async () => {
        const folder = await release('1.3.0');
        await writeFile(join(folder, `skep-1.3.0-${SYSTEM}.tgz`), 'x');
        return folder;
      },
    ],
    ['a release without an archive for this system', /no archive for/, () => release('1.3.0', 'echo', 'plan9-x64')],
    ['a skep that does not run here', /does not run here/, () => release('1.3.0', 'exit 127')],
    ['a folder that has no release', /no SHA256SUMS/, async () => join(place, 'bin')],
  ])('leaves what is installed as it is, and says why: %s', async (_, why, made) => {
    await sh(`sh ${installer} ${await release('1.2.3')}`);
    const { code, said } = await sh(`sh ${installer} ${await made()}`);
    expect(code).toBe(1);
    expect(said).toMatch(why);
    expect((await installed()).said).toBe('1.2.3\n');
    expect(await readdir(join(home, '.local/share'))).toEqual(['skep']);
  });

  it('asks where from when nothing says it', async () =>
    expect(await sh(`sh ${installer}`)).toMatchObject({ code: 1, said: expect.stringContaining('from where?') }));
});
