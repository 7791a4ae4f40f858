import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { onTestFinished, vi } from 'vitest';

/** A file that skep takes for one of sops, and that the program of `useFakeSops` decrypts. */
export const encrypted = (text: string): string => `sops_mac=ENC[AES256_GCM,${Buffer.from(text).toString('base64')}\n`;

/** Puts a stand-in for sops on the `PATH` until the test ends. It fails if `SOPS_AGE_KEY_FILE` is `lost`. */
export function useFakeSops(): void {
  const directory = mkdtempSync(join(tmpdir(), 'skep-fake-sops-'));
  const script = '#!/bin/sh\n[ "$SOPS_AGE_KEY_FILE" != lost ] && cut -d, -f2 "$2" | base64 -d\n';
  writeFileSync(join(directory, 'sops'), script, { mode: 0o755 });
  vi.stubEnv('PATH', directory + delimiter + process.env.PATH);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true });
  });
}
