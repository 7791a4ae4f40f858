import { describe, expect, it } from 'vitest';
import { RequestTimeoutError } from '../../../src/base/limit.ts';
import { toProblem } from '../../../src/docker/problems.ts';
import { describeUnreachableServers } from '../../../src/model/hosts/unreachable-cause.ts';
import { diagnoseHost } from '../../../src/providers/remote/diagnose-host.ts';
import { NoEngine } from '../../../src/providers/remote/ssh/open-tunnel.ts';
import type { SshTarget } from '../../../src/providers/remote/ssh/ssh-args.ts';

const TIMEOUT = new RequestTimeoutError(5_000);

async function diagnose(id: string, error: Error, missing: NoEngine | null) {
  const probes = { lack: async () => missing, isOff: async () => false };
  const { signal } = new AbortController();
  return { id, ...(await diagnoseHost(id, {} as SshTarget, toProblem(error, id), probes, signal)) };
}

describe('a failed request to a server whose SSH connection works', () => {
  it('is reported as a possible overload if it only timed out', async () => {
    const { why, cure } = describeUnreachableServers([await diagnose('m1', TIMEOUT, null)], 'prod');
    expect(why).toBe(
      'Docker on m1 did not respond in time, possibly because the server is overloaded (no response within 5 s)',
    );
    expect(cure).toContain('check the CPU, memory and disk load on m1');
    expect(cure).not.toContain('start Docker');
  });

  it('advises starting Docker only where the daemon was observed to be down', async () => {
    const servers = [
      await diagnose('m1', TIMEOUT, null),
      await diagnose('m2', TIMEOUT, new NoEngine('none', 'ops')),
      await diagnose('m3', new Error('connect ECONNREFUSED'), null),
    ];
    expect(describeUnreachableServers(servers, 'prod').cure).toMatch(/; start Docker on m2, m3$/);
  });
});
