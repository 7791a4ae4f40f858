import { mkdir, mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { serviceEnvironment } from '../../src/main/systemd/service-environment.ts';
import { removeFolder } from '../support/remove-folder.ts';
import { EXPECTED, SETTINGS } from '../support/systemd-settings.ts';

const DROP_IN = '/etc/systemd/system/skep.service.d/override.conf';

/** Reads the shipped unit together with these files. */
async function environmentWith(files: Readonly<Record<string, string>>) {
  const root = await mkdtemp(join(tmpdir(), 'skep-systemd-'));
  onTestFinished(() => removeFolder(root));
  const unit = await readFile(new URL('../../manifests/systemd/skep.service', import.meta.url), 'utf8');
  for (const [path, text] of Object.entries({ '/etc/systemd/system/skep.service': unit, ...files })) {
    await mkdir(dirname(join(root, path)), { recursive: true });
    await writeFile(join(root, path), text);
  }
  const warnings: string[] = [];
  return { variables: Object.fromEntries(serviceEnvironment(root, (text) => warnings.push(text))), warnings };
}

describe('the environment of skep.service', () => {
  it('has the values that systemd gives the service', async () => {
    expect(await environmentWith(SETTINGS)).toEqual({ variables: EXPECTED, warnings: [] });
  });

  it('is reset by an empty directive', async () => {
    const files = { [DROP_IN]: '[Service]\nEnvironmentFile=\nEnvironment=\nEnvironment=A=1\n' };
    expect(await environmentWith(files)).toEqual({ variables: { A: '1' }, warnings: [] });
  });

  it('is not guessed when the settings file cannot be read', async () => {
    await expect(environmentWith({})).rejects.toThrow('cannot read /etc/skep/environment');
  });

  it('warns about each omitted setting, without printing its value', async () => {
    const { variables, warnings } = await environmentWith({
      '/etc/skep/environment': '',
      [DROP_IN]: '[Service]\nEnvironment=PROXY=p%40ss\nEnvironmentFile=/etc/skep/other\n',
    });
    expect(variables).not.toHaveProperty('PROXY');
    expect(warnings).toEqual([
      expect.stringContaining('ignoring PROXY of'),
      expect.stringContaining('/etc/skep/other'),
    ]);
  });
});
