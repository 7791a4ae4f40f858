import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runProgram } from '../../../base/run-program.ts';
import { filterEnv } from '../../../docker/client-env.ts';
import { connectionArgs } from '../../remote/ssh/ssh-args.ts';
import { LOGIN } from '../user-data.ts';
import { CheckFailed, type PluginSession, type TestMachine } from './session.ts';

/** Boot timeout. Clouds take up to two minutes. */
const BOOT_TIMEOUT_MS = 300_000;
const PAUSE_MS = 5_000;

/** Waits until skep can log in to the machine with its own keys, then verifies the hostname. */
export async function logIn(
  session: PluginSession,
  signal: AbortSignal,
  { machine, hostKey }: TestMachine,
): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), 'skep-trial-'));
  try {
    const key = join(folder, 'key');
    const knownHosts = join(folder, 'known');
    await writeFile(key, session.login.privateKey, { mode: 0o600 });
    await writeFile(knownHosts, `* ${hostKey}\n`);
    const ssh = { user: LOGIN, identityFile: key, config: null, jump: null };
    const startedAt = session.clock.monotonic();
    for (;;) {
      const [current] = (await session.listMachines(signal)).filter(({ id }) => id === machine.id);
      if (!current) throw new CheckFailed('the machine is no longer listed');
      const args =
        current.address &&
        connectionArgs({ ssh: current.address, hostKey, options: ssh }, { knownHostsFile: knownHosts, via: null });
      const result = args ? await runSsh([...args, 'sudo -n hostname']) : null;
      if (result?.code === 0) {
        const name = result.stdout.toString('utf8').trim();
        if (name === machine.name) return;
        throw new CheckFailed(`the machine's hostname is ${name}, so skep would not find it in the swarm`);
      }
      if (session.clock.monotonic() - startedAt > BOOT_TIMEOUT_MS)
        throw new CheckFailed(`after five minutes: ${result?.stderrSummary || 'the machine has no address'}`);
      await session.clock.sleep(PAUSE_MS, signal);
    }
  } finally {
    await rm(folder, { recursive: true });
  }

  async function runSsh(args: readonly string[]) {
    return runProgram('ssh', args, { env: filterEnv(session.env, () => true), limitMs: 60_000 }, signal);
  }
}
