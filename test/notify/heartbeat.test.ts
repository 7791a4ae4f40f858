import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Clock } from '../../src/base/clock.ts';
import { describeEvent, type EventSink } from '../../src/base/events.ts';
import type { StatusStore } from '../../src/controller/store/status-files.ts';
import type { ControllerFile } from '../../src/model/status/fleet-status.ts';
import { sendHeartbeats } from '../../src/notify/heartbeat.ts';
import { parseReceivers } from '../../src/notify/receivers.ts';
import { createWatchdog, type Watchdog } from '../../src/notify/watchdog.ts';

type Controller = (watchdog: Watchdog, seconds: number) => unknown;
const working: Controller = (watchdog) => watchdog.onReconciled();

/** Runs for eight minutes, calling `controller` every five seconds. Returns the seconds at which the switch was called. */
async function run(controller: Controller, status = 200, body = 'OK') {
  let now = 0;
  const calls: number[] = [];
  const server = createServer((_, response) => {
    calls.push(now / 1_000);
    response.writeHead(status, { 'content-type': 'text/html' }).end(body);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const directory = mkdtempSync(join(tmpdir(), 'skep-heartbeat-'));
  onTestFinished(() => {
    server.close();
    rmSync(directory, { recursive: true });
  });
  const file = join(directory, 'notify');
  writeFileSync(file, `heartbeat http://127.0.0.1:${(server.address() as AddressInfo).port}/secret`);
  const stop = new AbortController();
  const clock: Clock = {
    now: () => now,
    monotonic: () => now,
    async sleep(ms) {
      now += ms;
      await controller(watchdog, now / 1_000);
      if (now >= 480_000) stop.abort();
    },
  };
  const log: string[] = [];
  const sink: EventSink = { emit: (code, data) => void log.push(`${code} ${describeEvent(code, data)}`) };
  const watchdog = createWatchdog(clock, 100_000);
  await controller(watchdog, 0);
  await sendHeartbeats({ file, watchdog, clock, sink }, stop.signal);
  return { calls, log, notices: watchdog.notices() };
}

describe('a heartbeat', () => {
  it.each(['OK', '{"ok":true}', ''])('is sent once a minute, and confirmed by the response %j', async (body) =>
    expect(await run(working, 200, body)).toEqual({
      calls: [0, 60, 120, 180, 240, 300, 360, 420],
      log: [expect.stringMatching(/^SKP511/)],
      notices: [],
    }),
  );

  it('is not sent before the first reconciliation, nor after they have stopped', async () =>
    expect((await run((watchdog, seconds) => seconds === 20 && watchdog.onReconciled())).calls).toEqual([20, 80]));

  it('is withheld while the status cannot be written, although reconciliations complete', async () => {
    const { calls, log } = await run(async (watchdog, seconds) => {
      const isFull = seconds >= 100 && seconds < 400;
      const writeController = async () =>
        isFull ? Promise.reject(new Error(`no space left on device: ${seconds}.tmp`)) : true;
      const statuses = watchdog.watch({ writeController } as unknown as StatusStore);
      await statuses.writeController({} as ControllerFile).catch(() => {});
      watchdog.onReconciled();
    });
    expect(calls).toEqual([0, 60, 400, 460]);
    expect(log.map((line) => line.slice(0, 6))).toEqual(['SKP511', 'SKP512', 'SKP511']);
    expect(log[1]).toMatch(/withheld.*no space left on device/);
  });

  it('is withheld once no receiver has accepted a due message for five minutes', async () => {
    const { calls } = await run((watchdog) => {
      watchdog.onReconciled();
      watchdog.onDeliveries({ fileErrors: [], failures: [], isUndeliverable: true });
    });
    expect(calls).toEqual([0, 60, 120, 180, 240, 300]);
  });

  it.each([
    [404, '', 'HTTP 404'],
    [200, 'OK (not found)', 'the check does not exist'],
    [200, 'OK (rate limited)', 'rate limited'],
    [200, '{"ok":false,"msg":"secret"}', 'rejected the ping'],
    [200, '\n<!DOCTYPE html><title>Log in to /secret</title>', 'web page'],
  ])('fails with %i and %j, which is logged once and shown without the URL', async (status, body, cause) => {
    const { log, notices } = await run(working, status, body);
    expect(log).toEqual([expect.stringMatching(new RegExp(`^SKP512 .*${cause}`))]);
    expect(notices).toMatchObject([{ kind: 'ReceiverFailing', what: expect.stringContaining(cause) }]);
    expect(JSON.stringify([log, notices])).not.toContain('secret');
  });

  it('receives no alerts, and needs exactly a URL', () => {
    const parsed = parseReceivers('heartbeat https://a.example/x\nheartbeat\nheartbeat https://a.example/x y');
    expect([parsed.receivers.length, parsed.heartbeats.length, parsed.errors.length]).toEqual([0, 1, 2]);
  });
});
