import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

// test/long/running.test.ts runs the unit under systemd.
describe('the unit for systemd', () => {
  const lines = readFileSync(new URL('../../manifests/systemd/skep.service', import.meta.url), 'utf8').split('\n');
  const setting = (key: string) => lines.find((line) => line.startsWith(`${key}=`))?.slice(key.length + 1);

  it('lets a module of OpenTofu keep its state beside it', () =>
    expect(setting('ReadWritePaths')).toContain('/etc/skep/programs'));

  it('signals only skep, and leaves it the half minute that its programs have to end', () => {
    expect(setting('KillMode')).toBe('process');
    expect(Number(setting('TimeoutStopSec'))).toBeGreaterThan(30);
  });

  it('lets skep see which program of its host asks for the page', () => expect(setting('ProtectProc')).toBeUndefined());
});
