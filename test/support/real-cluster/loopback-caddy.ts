import { execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type CaddyInputs, caddyConfigOf, VOLUME_PATH } from '../../../src/controller/sites/caddy-config.ts';
import { generatePlaceholder } from '../../../src/controller/sites/certificates.ts';

export const httpsTools = execFileSync(new URL('../../env/https-tools.sh', import.meta.url).pathname, {
  encoding: 'utf8',
}).trim();

/** Caddy 2.6 rejects the setting that leaves WebSockets open. */
export const CADDY_VERSIONS = [
  { name: 'the default version', binary: 'bin/caddy', keepsWebSockets: true },
  { name: 'the oldest version', binary: 'usr/bin/caddy', keepsWebSockets: false },
] as const;

/** Runs skep's configuration in a real Caddy on an address of loopback. It inlines the secrets as Docker does. */
export function createLoopbackCaddy(binary: string, address: string) {
  const folder = mkdtempSync(join(tmpdir(), 'skep-caddy-'));
  const program = join(httpsTools, binary);
  const env = { HOME: folder, XDG_CONFIG_HOME: folder };
  const secrets = new Map<string, string>();
  let running: ReturnType<typeof spawn> | undefined;
  let log = '';
  function write(file: string, inputs: CaddyInputs): string {
    const text = caddyConfigOf(inputs)
      .replaceAll('/run/secrets', folder)
      .replaceAll(VOLUME_PATH, folder)
      .replaceAll(/":(80|443)"/g, `"${address}:$1"`)
      .replaceAll(/\{\{js \(secret `(.*?)`\)\}\}/g, (_, name) => JSON.stringify(secrets.get(name)).slice(1, -1));
    writeFileSync(join(folder, file), text);
    return join(folder, file);
  }
  async function stop(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    if (running?.kill(signal)) await once(running, 'exit');
  }
  return {
    /** Stores a new secret. */
    certificate(host: string, pem = generatePlaceholder(host)) {
      const name = `${host}-${secrets.size}`;
      secrets.set(name, pem);
      writeFileSync(join(folder, name), pem);
      return { secret: { id: name, name }, fingerprint: name };
    },
    start(inputs: CaddyInputs): void {
      const args = ['run', '--config', write('boot.json', inputs), ...(inputs.reload ? ['--resume'] : [])];
      running = spawn(program, args, { env, stdio: ['ignore', 'ignore', 'pipe'] });
      running.stderr?.on('data', (chunk) => (log += chunk));
    },
    /** The loader's health check. Rejects with its output. */
    reload: (inputs: CaddyInputs) =>
      promisify(execFile)(program, ['reload', '--config', write('next.json', inputs)], { env }),
    log: () => log,
    stop,
    async remove(): Promise<void> {
      await stop();
      rmSync(folder, { recursive: true });
    },
  };
}
