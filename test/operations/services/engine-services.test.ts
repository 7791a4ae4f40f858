import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { ok } from '../../../src/base/result.ts';
import { redactTaskError } from '../../../src/docker/redact-values.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import { readStartingOutput } from '../../../src/operations/services/logs.ts';
import { createEngineServices } from '../../../src/providers/swarm/engine-services.ts';
import { aStatus } from '../../cli/support/status-builder.ts';
import { aTask } from '../../model/service/support.ts';

describe('the logs of a node', () => {
  it('are followed on only two connections, and read once for further followers', async () => {
    const server = createServer(({ url = '' }, response) => {
      if (!url.includes('/logs')) return void response.end('{"Config":{"Tty":true}}');
      response.write('2026-01-01T00:00:00Z hello\n');
      if (url.includes('follow=false')) response.end();
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const open = async () => ok(connect((server.address() as AddressInfo).port, '127.0.0.1'));
    const services = createEngineServices({ dial: open, reach: open }, systemClock);
    const stop = new AbortController();
    onTestFinished(() => {
      stop.abort();
      services.close();
      server.close().closeAllConnections();
    });
    const seen = { lines: 0, finished: 0 };
    const count = (entries: readonly unknown[]): void => {
      seen.lines += entries.length;
    };
    for (const containerId of ['a', 'b', 'c', 'd', 'e'])
      services
        .logs('demo' as ClusterName, { node: 'w1', containerId }, { tail: 1, follow: true }, count, stop.signal)
        .then(
          () => seen.finished++,
          () => {},
        );
    await expect.poll(() => seen, { timeout: 20_000 }).toEqual({ lines: 5, finished: 3 });
  });
});

describe("the output of a container's health check", () => {
  const failed = { ExitCode: 1, Output: 'status 500' };
  const killed = { ExitCode: 137, Output: '' };

  it.each([
    ['omits a check that was killed with the container', [failed, killed], 'status 500', 'status 500'],
    [
      'names the exit code if every check was killed',
      [killed, killed],
      'no output, exit code 137',
      'no output, exit code 137',
    ],
    ['is not in the report of a release if the check passed later', [failed, { ExitCode: 0 }], 'status 500', null],
  ])('%s', async (_, Log, healthCheckOutput, reported) => {
    const container = JSON.stringify({ State: { Health: { Status: 'unhealthy', Log } } });
    const server = createServer((_, response) => response.end(container)).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const open = async () => ok(connect((server.address() as AddressInfo).port, '127.0.0.1'));
    const services = createEngineServices({ dial: open, reach: open }, systemClock);
    onTestFinished(() => {
      services.close();
      server.close().closeAllConnections();
    });
    const ref = { node: 'w1', containerId: 'a' };
    const state = await services.containerState('demo' as ClusterName, ref, new AbortController().signal);
    expect(state).toMatchObject({ value: { healthCheckOutput } });
    const access = { services, file: aStatus('demo'), clock: systemClock };
    const tasks = [aTask(1, { state: 'starting' })];
    expect(await readStartingOutput(access, { tasks, stack: null }, new AbortController().signal)).toBe(reported);
  });
});

describe("a task's error", () => {
  it.each([
    [
      'failed: exec: "redis --pass s3cret": executable file not found in $PATH: unknown',
      'failed: exec: "redis …": executable file not found',
    ],
    [
      'exec: "/redis -p s3cret": stat /redis -p s3cret: no such file or directory',
      'exec: "/redis …": no such file or directory',
    ],
    ['mount //h/s:/v, data: username=u,pass=s3cret: permission denied', 'mount //h/s:/v: permission denied'],
    ['exec: "serv": executable file not found in $PATH', 'exec: "serv": executable file not found in $PATH'],
  ])('loses arguments and mount options: %s', (error, redacted) => expect(redactTaskError(error)).toBe(redacted));
});
