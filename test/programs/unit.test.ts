import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

// test/long/running.test.ts runs the unit under systemd.
describe('the systemd unit', () => {
  const lines = readFileSync(new URL('../../manifests/systemd/skep.service', import.meta.url), 'utf8').split('\n');
  const setting = (key: string) => lines.find((line) => line.startsWith(`${key}=`))?.slice(key.length + 1);

  it('lets an OpenTofu module store its state in its own directory', () =>
    expect(setting('ReadWritePaths')).toContain('/etc/skep/programs'));

  it('signals only skep, and allows the 30 s that its plugins have to exit', () => {
    expect(setting('KillMode')).toBe('process');
    expect(Number(setting('TimeoutStopSec'))).toBeGreaterThan(30);
  });

  it('lets skep identify the local process that requests the web page', () =>
    expect(setting('ProtectProc')).toBeUndefined());
});
