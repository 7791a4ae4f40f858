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

let workspace: string;
let home: string;
beforeAll(async () => {
  workspace = await mkdtemp(join(tmpdir(), 'skep-install-'));
  await program('bin/id', 'echo 1000');
});
afterAll(() => removeFolder(workspace));
beforeEach(async () => {
  home = await mkdtemp(join(workspace, 'home-'));
});

async function program(path: string, script: string): Promise<void> {
  await mkdir(join(workspace, path, '..'), { recursive: true });
  await writeFile(join(workspace, path), `#!/bin/sh\n${script}\n`);
  await chmod(join(workspace, path), 0o755);
}

interface Ran {
  readonly code: number;
  readonly said: string;
}

function sh(line: string, env: Readonly<Record<string, string>> = {}): Promise<Ran> {
  const own = { HOME: home, SHELL: '/bin/bash', PATH: `${workspace}/bin:/usr/bin:/bin`, ...env };
  return new Promise((resolve) => {
    execFile('sh', ['-c', `${line} 2>&1`], { cwd: workspace, env: own }, (error, said) =>
      resolve({ code: error ? Number(error.code) : 0, said }),
    );
  });
}

/** A directory as `npm run release` creates it. Its skep only prints its version, and one file is named after the version. */
async function release(version: string, script = `echo ${version}`, system = SYSTEM, mode = 0o755): Promise<string> {
  const folder = await mkdtemp(join(workspace, 'release-'));
  await removeFolder(join(workspace, 'made'));
  await program('made/skep/skep', script);
  await chmod(join(workspace, 'made/skep/skep'), mode);
  await program(`made/skep/dist/${version}.js`, '');
  await program('made/skep/programs/hetzner.js', '');
  await program('made/skep/node_modules/yaml/index.js', '');
  await mkdir(join(workspace, 'made/skep/node_modules/@types'));
  await mkdir(join(workspace, 'made/skep/manifests'));
  await copyFile(installer, join(workspace, 'made/skep/manifests/install.sh'));
  const archive = `skep-${version}-${system}.tgz`;
  await sh(
    `tar --mtime=@0 -czf ${folder}/${archive} -C made skep && cp ${installer} ${folder} && cd ${folder} && sha256sum * >SHA256SUMS`,
  );
  return folder;
}

const installed = () => sh('"$HOME/.local/bin/skep"');

describe('install.sh', () => {
  it('adds skep to the PATH for the next login, and explains how to uninstall it', async () => {
    const { code, said } = await sh(`sh ${await release('1.2.3')}/install.sh`);
    expect(code).toBe(0);
    expect(said).toContain('skep 1.2.3 is installed');
    expect((await sh('bash -lc skep')).said).toBe('1.2.3\n');
    const [, now = ''] = /In this terminal, run: (.*)/.exec(said) ?? [];
    expect((await sh(`${now}; skep`)).said).toBe('1.2.3\n');
    const [, off = ''] = /To uninstall: (.*)/.exec(said) ?? [];
    expect(await sh(off)).toMatchObject({ code: 0 });
    expect((await sh('find "$HOME" -name "*skep*"')).said).toBe('');
    expect(await readFile(join(home, '.profile'), 'utf8')).toBe('');
  });

  it('changes no profile when the directory is already on the PATH', async () => {
    const { said } = await sh(`sh ${installer} ${await release('1.2.3')}`, {
      PATH: `${home}/.local/bin:${workspace}/bin:/usr/bin:/bin`,
    });
    expect(said.trim().split('\n')).toHaveLength(1);
    expect(await readdir(home)).toEqual(['.local']);
  });

  it('installs from a URL, and replaces an older release with a newer one', async () => {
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
      'an archive that was modified in transit',
      /SHA256SUMS/,
      async () => {
        const folder = await release('1.3.0');
        await writeFile(join(folder, `skep-1.3.0-${SYSTEM}.tgz`), 'x');
        return folder;
      },
    ],
    ['a release without an archive for this system', /no archive for/, () => release('1.3.0', 'echo', 'plan9-x64')],
    ['a skep that does not run here', /does not run here/, () => release('1.3.0', 'exit 127')],
    // `test -x` fails on a noexec mount as it does without the executable bit.
    ['a directory where nothing can be executed', /noexec/, () => release('1.3.0', 'echo', SYSTEM, 0o644)],
    ['a directory without a release', /no SHA256SUMS/, async () => join(workspace, 'bin')],
  ])('leaves the installation unchanged, and explains why: %s', async (_, why, made) => {
    await sh(`sh ${installer} ${await release('1.2.3')}`);
    const { code, said } = await sh(`sh ${installer} ${await made()}`);
    expect(code).toBe(1);
    expect(said).toMatch(why);
    expect((await installed()).said).toBe('1.2.3\n');
    expect(await readdir(join(home, '.local/share'))).toEqual(['skep']);
  });

  it('asks for a source when none is given', async () =>
    expect(await sh(`sh ${installer}`)).toMatchObject({
      code: 1,
      said: expect.stringContaining('no release was specified'),
    }));
});

const TARGET = '"$HOME/.local/share/skep"';
const install = async (version: string, env = {}) => sh(`sh ${installer} ${await release(version)}`, env);
const uninstall = () => sh(`sh ${installer} --remove`);
const filesInTarget = async () =>
  (await sh(`cd ${TARGET} && find . -mindepth 1 | cut -c 3- | LC_ALL=C sort`)).said.trim().split('\n');

/** What earlier installers did, and what earlier guides told users to do: unpack the archive. There is no manifest. */
async function installWithoutManifest(version: string): Promise<void> {
  const archive = `${await release(version)}/skep-*.tgz`;
  await sh(`mkdir -p ~/.local/share ~/.local/bin && tar -xzf ${archive} -C ~/.local/share`);
  await sh(`ln -s ${TARGET}/skep ~/.local/bin/skep`);
}

describe.each([
  ['this installer', install],
  ['an earlier installer', installWithoutManifest],
])('install.sh, over an installation by %s,', (_, installFirst) => {
  beforeEach(async () => {
    await installFirst('1.2.3');
  });

  it('replaces the files of the old release, and keeps the files of the user', async () => {
    await sh(`cd ${TARGET} && mkdir clusters && echo spec >clusters/prod.yaml && echo key >.backup.env`);
    expect(await install('1.3.0')).toMatchObject({ code: 0 });
    expect((await installed()).said).toBe('1.3.0\n');
    expect((await sh(`cd ${TARGET} && ls dist && cat clusters/prod.yaml .backup.env`)).said).toBe(
      '1.3.0.js\nspec\nkey\n',
    );
  });

  it.each([
    ['added', 'programs/terraform.tfstate'],
    ['edited', 'programs/hetzner.js'],
  ])('refuses to upgrade over a file that the user %s, until that file is moved', async (_, file) => {
    await sh(`echo mine >${TARGET}/${file}`);
    expect(await install('1.3.0')).toMatchObject({ code: 1, said: expect.stringContaining(`\n  ${file}\n`) });
    expect((await installed()).said).toBe('1.2.3\n');
    expect((await sh(`mv ${TARGET}/${file} ~/saved && cat ~/saved`)).said).toBe('mine\n');
    expect(await install('1.3.0')).toMatchObject({ code: 0 });
  });

  it('restores the old release when a file cannot be moved into place', async () => {
    await program('failing/mv', 'case $1 in */skep.??????/skep/programs) exit 1 ;; esac; exec /bin/mv "$@"');
    const before = await filesInTarget();
    const result = await install('1.3.0', { PATH: `${workspace}/failing:${workspace}/bin:/usr/bin:/bin` });
    expect(result).toMatchObject({ code: 1, said: expect.stringContaining('cannot write') });
    expect(await filesInTarget()).toEqual(before);
    expect((await installed()).said).toBe('1.2.3\n');
  });

  it('uninstalls completely', async () => {
    expect(await uninstall()).toMatchObject({ code: 0 });
    expect((await sh('find "$HOME" -name "*skep*"')).said).toBe('');
  });

  it('keeps and lists the files of the user when it uninstalls', async () => {
    await sh(`cd ${TARGET} && mkdir clusters && echo mine | tee clusters/prod.yaml programs/hetzner.js`);
    expect(await uninstall()).toMatchObject({ code: 0, said: expect.stringContaining('  clusters/prod.yaml') });
    expect(await filesInTarget()).toEqual(['clusters', 'clusters/prod.yaml', 'programs', 'programs/hetzner.js']);
  });
});

describe('install.sh, where no release is installed,', () => {
  it('neither overwrites nor removes a clone in the installation directory', async () => {
    await sh(`mkdir -p ${TARGET} && cd ${TARGET} && mkdir .git manifests && touch .git/HEAD manifests/install.sh`);
    const before = await filesInTarget();
    expect(await install('1.2.3')).toMatchObject({ code: 1, said: expect.stringContaining('manifests/install.sh') });
    expect(await uninstall()).toMatchObject({ code: 1, said: expect.stringContaining('Nothing was removed') });
    expect(await filesInTarget()).toEqual(before);
  });

  it("keeps the user's own skep command", async () => {
    await sh('mkdir -p ~/.local/bin && echo mine >~/.local/bin/skep');
    expect((await install('1.2.3')).said).toContain('was not installed by a release');
    await uninstall();
    expect((await sh('cat ~/.local/bin/skep')).said).toBe('mine\n');
  });
});

describe('install.sh and the login profile', () => {
  const login = async () => (await sh(`bash -lc 'echo "$EDITOR $(skep)"'`)).said;

  it.each(['.profile', '.bash_login', '.bash_profile'])('adds and removes only its own line in %s', async (file) => {
    const own = 'export SKEP_SPECS=~/clusters # skep\nexport EDITOR=vi';
    await writeFile(join(home, file), own);
    await install('1.2.3');
    await install('1.3.0');
    expect(await login()).toBe('vi 1.3.0\n');
    await uninstall();
    expect(await readFile(join(home, file), 'utf8')).toBe(`${own}\n`);
  });

  it('repairs the line that an earlier installer joined with its own', async () => {
    await writeFile(join(home, '.profile'), `export EDITOR=viexport PATH="${home}/.local/bin:$PATH" # skep\n`);
    await install('1.2.3');
    expect(await login()).toBe('vi 1.2.3\n');
  });

  it('prints the line when the profile cannot be written', async () => {
    await mkdir(join(home, '.profile'));
    expect(await install('1.2.3')).toMatchObject({ code: 0, said: expect.stringContaining('Cannot write to') });
  });

  it('works in a home directory whose name has a space', async () => {
    home = join(home, 'Ada L');
    await mkdir(home);
    const [, remove = ''] = /To uninstall: (.*)/.exec((await install('1.2.3')).said) ?? [];
    expect(await login()).toBe(' 1.2.3\n');
    expect(await sh(remove)).toMatchObject({ code: 0 });
  });
});

it('npm run release refuses to empty a directory that holds other files', async () => {
  const script = fileURLToPath(new URL('../../build/release.mjs', import.meta.url));
  await writeFile(join(home, 'notes.txt'), 'mine');
  const result = await sh(`'${process.execPath}' '${script}' "$HOME"`);
  expect(result).toMatchObject({ code: 2, said: expect.stringContaining('notes.txt') });
  expect(await readdir(home)).toEqual(['notes.txt']);
});
