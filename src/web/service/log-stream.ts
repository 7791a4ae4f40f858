import type { Context } from 'hono';
import { streamSSE } from 'hono/streaming';
import { describeError } from '../../base/events.ts';
import { withTimeout } from '../../base/limit.ts';
import { describeProblem } from '../../model/problem.ts';
import type { ServiceAccess } from '../../operations/services/access.ts';
import { followLogs } from '../../operations/services/follow-logs.ts';
import type { LogLine, LogRequest } from '../../operations/services/logs.ts';
import type { WebEnv } from '../dependencies.ts';
import { toLogsResponse } from './api-schema.ts';

/** The interval for checking the token again, and for a comment that keeps proxies from closing a quiet stream. */
const KEEP_ALIVE_MS = 5_000;
/** A client that reads nothing for this long loses its reader slot. */
const WRITE_TIMEOUT_MS = 30_000;

interface LogReader {
  readonly access: ServiceAccess;
  readonly service: string;
  readonly request: LogRequest;
  release(): void;
}

/** Sends `lines` events until the client disconnects, or an `end` event with the reason. Buffers nothing. */
export function streamLogs(c: Context<WebEnv>, reader: LogReader, closed: AbortSignal): Response {
  const { access, service, request, release } = reader;
  const { clock } = access;
  const response = streamSSE(c, async (stream) => {
    const stop = new AbortController();
    const signal = AbortSignal.any([stop.signal, closed, c.req.raw.signal]);
    stream.onAbort(() => stop.abort());
    const write = (text: string, outer = signal) =>
      withTimeout(clock, WRITE_TIMEOUT_MS, outer, async () => void (await stream.write(text)));
    const event = (name: string, data: object): string => `event: ${name}\ndata: ${JSON.stringify(data)}\n\n`;

    async function keepAlive(): Promise<string> {
      do {
        await write(': keep-alive\n\n');
        await clock.sleep(KEEP_ALIVE_MS, signal);
      } while ((await c.get('reauthenticate')())?.mayAct);
      return 'the token no longer has the act permission';
    }

    async function follow(): Promise<string> {
      const send = (lines: readonly LogLine[]) => write(event('lines', toLogsResponse(lines)));
      const ended = await followLogs(access, service, request, send, signal);
      return ended.ok ? 'the log has ended' : describeProblem(ended.problem);
    }

    const error = await Promise.race([keepAlive(), follow()]).catch(describeError);
    const isConnected = !signal.aborted;
    stop.abort();
    release();
    // Closing waits for the client to read, so a stalled one is disconnected.
    if (isConnected) await write(event('end', { error }), closed).catch(() => c.env.outgoing?.destroy());
  });
  response.headers.set('Cache-Control', 'no-store');
  // nginx would otherwise buffer the stream.
  response.headers.set('X-Accel-Buffering', 'no');
  return response;
}
