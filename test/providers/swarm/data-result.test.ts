import { describe, expect, it } from 'vitest';
import { resultOf, runningStateOf } from '../../../src/providers/swarm/data/result.ts';

/** What restic 0.18 printed. */
const CANCELED = JSON.stringify({
  message_type: 'exit_error',
  code: 1,
  message:
    'Fatal: unable to open config file: context canceled\nIs there a repository at the following location?\ns3:http://store/prod',
});

const retry = (code: number, pause: string, words: string): string =>
  `Save(<data/2f33aacf71>) returned error, retrying after ${pause}: unexpected HTTP response (${code}): ${code} ${words}`;
const unsaved = (answer: string): string =>
  JSON.stringify({
    message_type: 'exit_error',
    code: 1,
    message: `Fatal: unable to save snapshot: unexpected HTTP response (${answer}`,
  });

describe('a finished data operation', () => {
  it.each([
    [
      'a wrong key, which restic retries for 15 minutes',
      1,
      `Stat(<config/>) returned error, retrying after 12.887829779s: Stat: The AWS Access Key Id you provided does not exist in our records.\n\u001b[2Ksignal terminated received, cleaning up\n${CANCELED}`,
      'The AWS Access Key Id you provided does not exist in our records.',
    ],
    [
      'a full repository disk, reported only as an internal error',
      1,
      `${retry(500, '46.9s', 'Internal Server Error')}\nSave(<data/2f33aacf71>) failed: unexpected HTTP response (500): 500 Internal Server Error\n${unsaved('500): 500 Internal Server Error')}`,
      'the repository rejected an upload (HTTP 500 Internal Server Error). Check whether its disk is full',
    ],
    [
      "a full disk on restic's REST server",
      1,
      unsaved('507): 507 Insufficient Storage'),
      expect.stringMatching(/^the repository's disk is full \(HTTP 507/),
    ],
    [
      'a wrong password',
      12,
      '{"message_type":"exit_error","code":12,"message":"Fatal: wrong password or no key found"}',
      expect.stringMatching(/^wrong password: RESTIC_PASSWORD/),
    ],
    ['a task that exited', 137, '', expect.stringContaining('task exited')],
  ])('reports the cause of a failure: %s', (_, code, said, problem) => {
    const { isRepositoryFull = false, ...result } = resultOf(code, '', said);
    expect(isRepositoryFull).toBe(/^a full (repository disk|disk on restic)/.test(_));
    expect(result).toEqual({ problem, ...(code === 137 && { isCut: true }) });
  });

  // Else a service would start on a restore that is half in its place.
  it.each([
    ['its machine lost power', 255, '', 'the node or its Docker engine stopped'],
    ['its controller exited too soon', 75, 'skep ended', 'skep ended'],
  ])('is retried when %s', (_, code, said, problem) => {
    expect(resultOf(code, '', said)).toEqual({ problem, isCut: true });
  });
});

describe('a running data operation', () => {
  it.each([
    ['its repository has been full for a while', retry(507, '22.6s', 'Insufficient Storage'), /disk is full/],
    [
      'its repository does not respond',
      'Save(<lock/1f>) returned error, retrying after 1m3.1s: dial tcp: i/o timeout',
      /^cannot connect to the repository \(dial tcp: i\/o timeout\)/,
    ],
    [
      'its S3 repository fails',
      'Save(<data/66>) returned error, retrying after 12.3s: client.PutObject: Internal Error',
      /disk is full/,
    ],
    [
      'its repository is unreachable, although restic prints nothing',
      'skep-unreachable: 1\n',
      /^the repository does not respond/,
    ],
  ])('reports that %s', (_, last, why) => {
    expect(runningStateOf(last).lastError).toMatch(why);
  });

  it.each([
    [retry(507, '31.2s', 'Insufficient Storage'), true],
    [retry(500, '1m3.1s', 'Internal Server Error'), true],
    [retry(500, '22.6s', 'Internal Server Error'), undefined],
    [retry(503, '1m3.1s', 'Service Unavailable'), undefined],
    ['Load(<data/66>) returned error, retrying after 42.3s: unexpected HTTP response (500): 500 Internal', undefined],
  ])('after %s is abandoned for a full repository: %s', (last, isFull) => {
    expect(runningStateOf(last).result?.isRepositoryFull).toBe(isFull);
  });

  it('is abandoned after ten minutes without output', () => {
    const whys = [9, 10].map((minutes) => runningStateOf(`skep-unreachable: ${minutes}\n`).result);
    expect(whys).toEqual([null, { problem: 'the repository has not responded for 10 minutes', isCut: true }]);
  });

  it.each([
    retry(500, '614.232917ms', 'Internal Server Error'),
    'Save(<data/2f>) operation successful after 9 retries',
    '',
  ])('does not report a transient error: %s', (last) => {
    expect(runningStateOf(last)).toEqual({ result: null });
  });
});
