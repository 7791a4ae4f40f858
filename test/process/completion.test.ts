import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, readFile, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { aNode, aStatus, putStatus } from '../cli/support/status-builder.ts';
import { removeFolder } from '../support/remove-folder.ts';

/** Real interactive shells on a pseudo-terminal, with the Tab key. The program records each completed command line. */
const PROGRAM = fileURLToPath(new URL('../../bin/skep.js', import.meta.url));
const SHELLS = {
  bash: { command: 'bash --norc --noprofile -i', load: 'eval "$(skep completion bash)"' },
  zsh: { command: 'zsh -f -i', load: 'autoload -U compinit; compinit -u -D; source <(skep completion zsh)' },
  fish: { command: 'fish --no-config -i', load: 'skep completion fish | source' },
};
const TYPED = [
  ['skep resta\tpr\tshop_w\t', 'restart prod shop_web'],
  ['skep logs prod shop_d\t--fol\t--node w\t', 'logs prod shop_db --follow --node worker-1'],
  ['skep logs prod shop_db --node=w\t', 'logs prod shop_db --node=worker-1'],
  ['skep scale prod ma\t3', 'scale prod managers=3'],
  ['skep validate noted\t', 'validate noted.yaml'],
  ['skep ps noted\t', 'ps noted'],
] as const;

/** What bash leaves to the completion script. */
const TYPED_IN_BASH = [
  ['~/bin/skep resta\t', 'restart'],
  ['skep explain --status ~/status pr\t', 'explain --status HOME/status prod'],
  [`skep explain --status "my status" 'prod' shop_w\t`, 'explain --status my status prod shop_web'],
  ['skep explain --status my\\ status "pr\t', 'explain --status my status prod'],
  ["alias s=skep e='NO_COLOR=1 skep explain'; complete -o default -F _skep s e; skep set", 'set'],
  ['s resta\t', 'restart'],
  ['e prod shop_w\t', 'explain prod shop_web'],
] as const;

let home: string;
beforeAll(async () => {
  home = await mkdtemp(join(tmpdir(), 'skep-completion-'));
  await mkdir(join(home, 'bin'));
  const script = `#!/bin/sh\ncase $1 in completion | __complete) exec "${process.execPath}" "${PROGRAM}" "$@" ;; esac\necho "$*" >>"$RECORD"\n`;
  await writeFile(join(home, 'bin/skep'), script, { mode: 0o755 });
  await writeFile(join(home, 'noted.yaml'), '');
  const services = ['shop_web', 'shop_db'].map((name) => ({ name, running: 1, declared: 1 }));
  const pools = [{ name: 'managers', role: 'manager', declared: 1, machines: 1, ready: 1, outdated: 0 } as const];
  await putStatus(home, aStatus('prod', { nodes: [aNode('m1'), aNode('worker-1')], services, pools }));
  await symlink('status', join(home, 'my status'));
});
afterAll(() => removeFolder(home));

describe.each(Object.entries(SHELLS))('completion in %s', (name, { command, load }) => {
  it('completes commands, options, clusters, services, nodes, pools and files', async ({ onTestFinished }) => {
    const record = join(home, `${name}.record`);
    const env = { HOME: home, PATH: `${join(home, 'bin')}:${process.env.PATH}`, TERM: 'xterm', RECORD: record };
    const shell = spawn('script', ['-qec', `stty cols 200 rows 50; exec ${command}`, '/dev/null'], { cwd: home, env });
    onTestFinished(() => void shell.kill());
    shell.stdout.resume();
    const recorded = () =>
      readFile(record, 'utf8').then(
        (text) => text.trimEnd().split('\n'),
        () => [],
      );
    shell.stdin.write(`${load}; skep loaded\n`);
    await expect.poll(recorded).toEqual(['loaded']);
    for (const [index, [keys, expected]] of [...TYPED, ...(name === 'bash' ? TYPED_IN_BASH : [])].entries()) {
      shell.stdin.write(`${keys}\n`);
      await expect.poll(recorded).toHaveLength(index + 2);
      expect((await recorded()).at(-1)).toBe(expected.replace('HOME', home));
    }
    shell.stdin.write('exit\n');
    await once(shell, 'close');
  });
});
