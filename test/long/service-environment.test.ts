import { execFile } from 'node:child_process';
import { cp, mkdir, mkdtemp, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { NODE_FLAGS, type RealEngine, startEngine } from '../support/engine/real-engine.ts';
import { removeFolder } from '../support/remove-folder.ts';
import { EXPECTED, SETTINGS } from '../support/systemd-settings.ts';

/** as-service.sh next to a real systemd. In place of skep, both start a program that prints its environment. */
const run = promisify(execFile);
const path = (relative: string): string => fileURLToPath(new URL(`../../${relative}`, import.meta.url));
const PRINT_ENVIRONMENT = `#!/opt/skep/node
if (process.argv[2] === 'run') process.getBuiltinModule('fs').writeFileSync('/var/lib/skep/seen', JSON.stringify(process.env));
else console.log(JSON.stringify(process.env));
`;

let engine: RealEngine;
let workspace: string;
const onServer = (script: string): Promise<string> => engine.docker('exec', 'server', 'sh', '-euc', script);
const settingsIn = (json: string) =>
  Object.fromEntries(Object.entries(JSON.parse(json)).filter(([name]) => /^(T_|SKEP_)|_proxy$/i.test(name)));

beforeAll(async () => {
  workspace = await mkdtemp(join(tmpdir(), 'skep-systemd-'));
  for (const [file, text] of Object.entries({ ...SETTINGS, '/opt/skep/skep': PRINT_ENVIRONMENT })) {
    await mkdir(dirname(join(workspace, file)), { recursive: true });
    await writeFile(join(workspace, file), text, { mode: file.startsWith('/opt') ? 0o755 : 0o644 });
  }
  for (const part of ['manifests/systemd', 'dist/main/systemd', 'dist/base', 'package.json'])
    await cp(path(part), join(workspace, 'opt/skep', part), { recursive: true });
  await cp(process.execPath, join(workspace, 'opt/skep/node'));
  engine = await startEngine('service-env');
  const images = (await run(path('test/env/instance-image'))).stdout.trim();
  await engine.docker('import', '--change', 'CMD ["/sbin/init"]', join(images, 'bare.tar'), 'server');
  await engine.docker(
    ...['run', '-d', '--name', 'server', '--network=none', `--volume=${workspace}:/srv/place:ro`],
    ...NODE_FLAGS.capAdd.map((cap) => `--cap-add=${cap}`),
    ...NODE_FLAGS.securityOpt.map((option) => `--security-opt=${option}`),
    ...NODE_FLAGS.binds.map((bind) => `--volume=${bind}`),
    ...['--cgroupns=host', '--tmpfs=/run', '--tmpfs=/tmp', '--env=container=docker', 'server'],
  );
  await onServer(`until [ -S /run/systemd/private ]; do sleep 0.1; done
    systemctl is-system-running --wait || true
    cp -r /srv/place/* /
    useradd --system --create-home --home-dir /var/lib/skep skep
    cp /opt/skep/manifests/systemd/skep.service /etc/systemd/system
    ln -s /opt/skep/manifests/systemd/as-service.sh /usr/local/bin/skep
    systemctl daemon-reload`);
});
afterAll(async () => {
  await engine?.down();
  await removeFolder(workspace);
});

it('the wrapper gives commands the same settings as systemd gives the service, also while the service is stopped', async () => {
  await onServer('systemctl start skep; timeout 60 sh -c "until [ -s /var/lib/skep/seen ]; do sleep 0.2; done"');
  await onServer('systemctl stop skep');
  expect(settingsIn(await onServer('cat /var/lib/skep/seen'))).toEqual(EXPECTED);
  expect(settingsIn(await onServer('skep status'))).toEqual(EXPECTED);
});

it('the wrapper runs nothing when it cannot read the settings', async () => {
  const output = await onServer('chmod 600 /etc/skep/environment; skep status 2>&1 || echo "exit $?"');
  expect(output).toMatch(/^skep: .*cannot read \/etc\/skep\/environment.*\nexit 2$/);
});
