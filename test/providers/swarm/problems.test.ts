import { describe, expect, it } from 'vitest';
import { RequestTimeoutError } from '../../../src/base/limit.ts';
import { EngineError } from '../../../src/docker/engine-error.ts';
import { oneLine, toProblem, tryEngineCall } from '../../../src/docker/problems.ts';
import { describeProblem } from '../../../src/model/problem.ts';

describe('toProblem', () => {
  it.each([
    [404, 'node x not found', 'gone'],
    [409, 'Conflict. The container name "/a" is already in use', 'conflict'],
    [400, 'rpc error: node x is not down and can’t be removed', 'refused'],
    [403, 'forbidden', 'refused'],
    [429, 'slow down', 'throttled'],
    [500, 'rpc error: code = Unknown desc = update out of sequence', 'conflict'],
    [500, 'rpc error: code = Unknown desc = The swarm does not have a leader.', 'no-leader'],
    [500, 'rpc error: code = DeadlineExceeded desc = context deadline exceeded', 'no-leader'],
    [500, 'write /var/lib/docker/x: no space left on device', 'no-capacity'],
    [503, 'This node is not a swarm manager.', 'unreachable'],
    [500, 'something else', 'unreachable'],
  ])('classifies %i "%s" as %s', (status, message, kind) => {
    expect(toProblem(new EngineError(status, message), 'it').kind).toBe(kind);
  });

  it('classifies timeouts and lost connections as unreachable', () => {
    expect(toProblem(new RequestTimeoutError(3_000), 'it')).toMatchObject({
      kind: 'unreachable',
      detail: 'no response within 3 s',
      isTimeout: true,
    });
    const refused = Object.assign(new Error('connect ENOENT /x'), { code: 'ENOENT' });
    expect(toProblem(refused, 'it').kind).toBe('unreachable');
  });

  it("reports an engine's error response, not that the engine is unreachable", () => {
    const told = (error: Error) => describeProblem(toProblem(error, 's1'));
    expect(told(new EngineError(500, 'something else'))).toBe('s1 returned an error: something else');
    expect(told(new Error('connect ECONNREFUSED'))).toBe('s1 is unreachable: connect ECONNREFUSED');
    const live = '--live-restore daemon configuration is incompatible with swarm mode';
    expect(told(new EngineError(500, live))).toMatch(/^live-restore is enabled on s1, .*: systemctl reload docker$/);
  });

  it('advises a newer skep for an engine that has dropped its API version', () => {
    const message = 'client version 1.52 is too old. Minimum supported API version is 1.60, please upgrade your client';
    expect(describeProblem(toProblem(new EngineError(400, message), 's1'))).toMatch(/1\.52.*: upgrade skep$/);
  });

  it('redacts tokens and keys', () => {
    const problem = toProblem(new EngineError(400, 'bad token SWMTKN-1-abc123-def456, key SWMKEY-1-xyz/789'), 'it');
    expect(JSON.stringify(problem)).not.toMatch(/abc123|def456|xyz/);
    expect(oneLine('rpc error: code = Unknown desc = no leader')).toBe('no leader');
    expect(oneLine('a\n  b\tSWMKEY-1-Ab+/9=')).toBe('a b (token)');
  });
});

it('a long message is truncated so that its end remains, where Docker states the cause', () => {
  const image = `registry.example/company/shop/backend:v1@sha256:${'0a'.repeat(32)}`;
  const cause = 'dial tcp: lookup registry.example on 10.0.0.2:53: no such host';
  const line = oneLine(
    `failed to resolve reference "${image}": failed to do request: Head "https://${image}": ${cause}`,
  );
  expect(line).toMatch(/^failed to resolve reference "registry.example.+ … .+no such host$/);
  expect(line).toHaveLength(300);
});

describe('answer', () => {
  const signal = new AbortController().signal;

  it('rethrows a programming error', async () => {
    await expect(
      tryEngineCall('it', signal, () => Promise.reject(new TypeError('undefined is not a function'))),
    ).rejects.toThrow();
  });

  it("rejects when the signal is aborted, regardless of the engine's response", async () => {
    const failing = (): Promise<never> => Promise.reject(new EngineError(404, 'x'));
    await expect(tryEngineCall('it', AbortSignal.abort(new Error('shutdown')), failing)).rejects.toThrow('shutdown');
  });

  it('lets the caller override the classification', async () => {
    const failing = (): Promise<never> => Promise.reject(new EngineError(500, 'port is already allocated'));
    const result = await tryEngineCall('it', signal, failing, () => ({ kind: 'conflict', what: 'port' }));
    expect(result).toEqual({ ok: false, problem: { kind: 'conflict', what: 'port' } });
  });
});
