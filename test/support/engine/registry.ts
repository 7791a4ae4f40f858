import { execFileSync, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const program = fileURLToPath(new URL('../../env/registry', import.meta.url));

/** A real image registry that asks for a login. */
export interface Registry {
  /** As image names begin, e.g. `10.210.255.1:5443`. */
  readonly address: string;
  /** A folder for DOCKER_CONFIG, logged in with the password that was set last. */
  readonly login: string;
  /** From now on the registry takes only this password. */
  setPassword(password: string): void;
  /** Logs the folder in, as `docker login` does. */
  logIn(password: string): void;
  close(): void;
}

export function startRegistry(address: string): Registry {
  const folder = mkdtempSync(join(tmpdir(), 'skep-registry-'));
  const [passwords, login] = [join(folder, 'htpasswd'), join(folder, 'login')];
  mkdirSync(login);
  const setPassword = (password: string): void => {
    // The registry accepts only bcrypt. Perl is part of every Debian installation, and the salt protects nothing here.
    const setting = `$2b$04$${'.'.repeat(22)}`;
    const hash = execFileSync('perl', ['-e', 'print crypt($ARGV[0], $ARGV[1])', password, setting]);
    writeFileSync(passwords, `skep:${hash}\n`);
  };
  const logIn = (password: string): void => {
    const auth = Buffer.from(`skep:${password}`).toString('base64');
    writeFileSync(join(login, 'config.json'), JSON.stringify({ auths: { [address]: { auth } } }));
  };
  const config = {
    version: 0.1,
    storage: { filesystem: { rootdirectory: join(folder, 'data') } },
    http: { addr: address },
    auth: { htpasswd: { realm: 'skep', path: passwords } },
  };
  setPassword('first');
  logIn('first');
  writeFileSync(join(folder, 'config.yml'), JSON.stringify(config));
  const path = execFileSync(program, { encoding: 'utf8' }).trim();
  const child = spawn(path, ['serve', join(folder, 'config.yml')], {
    stdio: 'ignore',
  });
  return {
    address,
    login,
    setPassword,
    logIn,
    close() {
      child.kill();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
