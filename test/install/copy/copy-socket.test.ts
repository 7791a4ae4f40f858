import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Duplex } from 'node:stream';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createJsonLinesClient } from '../../../src/base/json-lines.ts';
import { callLocalCopy } from '../../../src/cli/intents/local-copy.ts';
import type { InstalledCopy } from '../../../src/install/copy/copy.ts';
import { serveCopy } from '../../../src/main/installed/copy-socket.ts';
import { lockInstallation } from '../../../src/main/installed/local-state.ts';
import { installedLayout } from '../../../src/model/installed/layout.ts';

const NEVER = new AbortController().signal;

async function serve(dockerSocket: string) {
  const layout = installedLayout(mkdtempSync(join(tmpdir(), 'skep-copy-')));
  const copy = { handle: async ({ kind }: { kind: string }) => kind } as unknown as InstalledCopy;
  const server = await serveCopy(copy, layout, join(layout.home, dockerSocket));
  onTestFinished(async () => {
    await server.close();
    rmSync(layout.home, { recursive: true });
  });
  return layout;
}

describe("a copy's socket", () => {
  it("is open only to its owner and the group of Docker's socket", async () => {
    const modeWith = async (dockerSocket: string) => statSync((await serve(dockerSocket)).socket).mode & 0o777;
    expect([await modeWith('missing'), await modeWith('.')]).toEqual([0o600, 0o660]);
  });

  it('rejects files outside of the file set', async () => {
    const { home } = await serve('.');
    const request = { layer: 'pushed', files: { '../installed.json': '' }, commit: null, by: 'ada' } as const;
    await expect(callLocalCopy(home, { kind: 'publish', request }, NEVER)).rejects.toThrow('invalid request');
  });

  it('is reachable through the relay', async () => {
    const { relay } = await serve('.');
    const client = createJsonLinesClient(async () => {
      const { stdin, stdout } = spawn('sh', [relay]);
      return Duplex.from({ writable: stdin, readable: stdout });
    }, 1_000);
    onTestFinished(client.close);
    for (const kind of ['report', 'get-files']) expect(await client.call({ kind }, NEVER)).toBe(kind);
  });

  it('is served by only one copy per server', async () => {
    const lock = join((await serve('.')).home, 'copy.lock');
    const unlock = lockInstallation(lock);
    expect(() => lockInstallation(lock)).toThrow('already running');
    unlock();
    lockInstallation(lock)();
  });
});
