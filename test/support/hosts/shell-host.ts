import { spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import { removeFolder } from '../remove-folder.ts';

/**
 * A directory that the shell scripts of the hosts provider take for a server. Their paths lead into it, and only the
 * given commands stand for its services.
 */
export function shellHost(commands: Readonly<Record<string, string>>) {
  const root = mkdtempSync(join(tmpdir(), 'skep-shell-'));
  onTestFinished(() => removeFolder(root));
  const inside = (text: string): string =>
    text.replace(
      /(?<![\w/$}.])\/(run|etc|var|proc|sys|boot|usr\/sbin|usr\/lib\/apt|usr\/share\/dnf5)(?=[/;\s])/g,
      `${root}/$1`,
    );
  const write = (path: string, text: string, mode = 0o644): void => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), inside(text), { mode });
  };
  for (const at of ['run', 'etc', 'var/lib/docker/swarm', 'usr/sbin']) mkdirSync(join(root, at), { recursive: true });
  const command = (name: string, script: string, at = 'bin'): void =>
    write(join(at, name), `#!/bin/sh\necho "${name} $*" >>"$CALLS"\n${script}\n`, 0o755);
  for (const [name, script] of Object.entries(commands)) command(name, script);
  let PATH = `${root}/bin:/usr/bin:/bin`;
  let sbin = ':/usr/sbin:/sbin';
  return {
    /** Removes these programs from the server, whether they are stand-ins or this machine's own. */
    uninstall(...programs: string[]): void {
      const tools = mkdtempSync(join(root, 'tools-'));
      for (const name of readdirSync('/usr/bin'))
        if (!programs.includes(name)) symlinkSync(join('/usr/bin', name), join(tools, name));
      for (const name of programs) rmSync(join(root, 'bin', name), { force: true });
      [PATH, sbin] = [`${root}/bin:${tools}`, ''];
    },
    root,
    write,
    command,
    has: (path: string): boolean => existsSync(join(root, path)),
    /** What was called since the last question. */
    calls(): readonly string[] {
      const said = existsSync(join(root, 'calls')) ? readFileSync(join(root, 'calls'), 'utf8') : '';
      rmSync(join(root, 'calls'), { force: true });
      return said.replaceAll(root, '').split('\n').filter(Boolean);
    },
    /** @param input what the script reads, if it comes as an argument */
    run(script: string, env: Readonly<Record<string, string>> = {}, input: Buffer | null = null) {
      const args = input === null ? ['-s'] : ['-c', inside(script)];
      const { status, stdout, stderr } = spawnSync('sh', args, {
        input: input ?? inside(script.replace(':/usr/sbin:/sbin', sbin)),
        env: { PATH, CALLS: join(root, 'calls'), ...env },
        encoding: 'utf8',
      });
      return { status, out: stdout.trim(), err: stderr.trim() };
    },
  };
}
