import { once } from 'node:events';
import process from 'node:process';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type ResourceLimits, Worker } from 'node:worker_threads';
import { type Clock, systemClock } from '../../base/clock.ts';
import { type ParsedFile, parseFile } from '../../model/cluster-spec/parse.ts';

/** Parses spec files in isolation, so that no file can block or crash this process. */
export interface SpecParser {
  /** Always resolves. A file that takes too much time or memory, or crashes the parser, gets one validation error. */
  parse(path: string, content: string | Uint8Array): Promise<ParseResult>;
  /** Terminates the thread. The current file and all queued files get a validation error. */
  close(): Promise<void>;
}

export interface ParseResult extends ParsedFile {
  /** True if parsing was aborted. The file may be valid, and a retry may succeed. */
  readonly isRefused?: true;
}

export interface ParseJob {
  readonly path: string;
  readonly content: string | Uint8Array;
}

export type ParseResponse = 'ready' | { readonly parsed: ParsedFile };

export interface ParserOptions {
  /** Per-file timeout in ms, in both wall time and CPU time. Excludes queueing and thread startup. */
  readonly timeoutMs: number;
  /** The thread ends after this many ms without a file. */
  readonly idleMs?: number;
  readonly clock?: Clock;
  /** Returns this process's CPU time in ms. */
  readonly processorMs?: () => number;
  /** Tests start the thread from TypeScript sources. */
  readonly startThread?: (resourceLimits: ResourceLimits) => Worker;
}

/** A file is aborted after this multiple of its timeout, even if the process got little CPU time. */
const MAX_TIMEOUT_FACTOR = 10;
/** Minimum interval between two checks of the CPU time. */
const MIN_CPU_POLL_MS = 10;

/** An idle thread keeps about 17 MB, and a new one starts in under a second. The files of one change share a thread. */
const IDLE_MS = 5_000;

const CLOSED = 'was not parsed: the parser is closed';

/** At its densest, 1 MiB of YAML produces about 200 MiB of tokens and nodes. */
const RESOURCE_LIMITS: ResourceLimits = { maxOldGenerationSizeMb: 384, maxYoungGenerationSizeMb: 64 };

/**
 * Creates a parser with one worker thread, which parses files sequentially. The thread starts with the first file, and
 * is restarted if a file crashes it, or if it has ended while idle.
 */
export function createParser({
  startThread = startBundledThread,
  idleMs = IDLE_MS,
  ...options
}: ParserOptions): SpecParser {
  let thread: Worker | null = null;
  let idleTimer: NodeJS.Timeout | undefined;
  let closed = false;
  let queueTail: Promise<unknown> = Promise.resolve();

  /** Returns a ready thread, or an error message. */
  async function openThread(): Promise<Worker | string> {
    const worker = startThread(RESOURCE_LIMITS);
    thread = worker;
    worker.on('error', () => {}); // a pending call has its own listener; an error between files affects no call
    worker.once('exit', () => {
      if (thread === worker) thread = null;
    });
    const first = await nextResponse(worker);
    return typeof first === 'string' && first !== 'ready' ? first : worker;
  }

  function endIdleThread(): void {
    void thread?.terminate();
    thread = null;
  }

  async function parseNow(job: ParseJob): Promise<ParseResult> {
    clearTimeout(idleTimer);
    if (closed) return abortedParse(job.path, CLOSED);
    const worker = thread ?? (await openThread());
    if (typeof worker === 'string') return abortedParse(job.path, closed ? CLOSED : worker);
    worker.ref(); // an idle thread does not keep the process alive, a busy one does
    const controller = new AbortController();
    const response = nextResponse(worker, controller.signal);
    worker.postMessage(job);
    const outcome = await Promise.race([response, waitForParseTimeout(options, controller.signal)]);
    controller.abort();
    worker.unref();
    if (typeof outcome !== 'string') {
      idleTimer = setTimeout(endIdleThread, idleMs).unref();
      return outcome.parsed;
    }
    thread = null;
    await worker.terminate();
    return abortedParse(job.path, closed ? CLOSED : outcome);
  }

  return {
    parse(path, content) {
      const result = queueTail.then(() => parseNow({ path, content }));
      queueTail = result.catch(() => {});
      return result;
    },
    async close() {
      closed = true;
      await thread?.terminate();
      await queueTail;
    },
  };
}

/** A parser without a thread or limits, for virtual time and for commands that the operator can interrupt. */
export const inProcessParser: SpecParser = {
  parse: async (path, content) => parseFile(path, content),
  close: async () => {},
};

/** Returns the thread's next message, or why the thread exited. */
async function nextResponse(worker: Worker, signal?: AbortSignal): Promise<ParseResponse | string> {
  const options = signal ? { signal } : {};
  try {
    const [response] = await Promise.race([
      once(worker, 'message', options) as Promise<[ParseResponse]>, // rejects at 'error' too
      once(worker, 'exit', options).then(([code]) => [`crashed the parser: the parser thread exited with ${code}`]),
    ]);
    return response ?? '';
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    return code === 'ERR_WORKER_OUT_OF_MEMORY' ? 'takes too much memory to parse' : `crashed the parser: ${message}`;
  }
}

/**
 * Resolves with an error message when the file times out. On a busy machine even a small file takes seconds of wall
 * time, so the process must also have used that much CPU time. Node 20 does not report CPU time per thread.
 * The result is ignored if the wait is aborted.
 */
async function waitForParseTimeout(
  { timeoutMs, clock = systemClock, processorMs = processCpuMs }: Omit<ParserOptions, 'startThread'>,
  signal: AbortSignal,
): Promise<string> {
  const endMs = processorMs() + timeoutMs;
  let waitedMs = 0;
  try {
    for (
      let remainingMs = timeoutMs;
      remainingMs > 0 && waitedMs < MAX_TIMEOUT_FACTOR * timeoutMs;
      remainingMs = endMs - processorMs()
    ) {
      const pauseMs = Math.max(remainingMs, MIN_CPU_POLL_MS);
      await clock.sleep(pauseMs, signal);
      waitedMs += pauseMs;
    }
  } catch {
    return '';
  }
  await nextTurn(); // accept a result that arrived while this thread was busy
  return `takes longer than ${timeoutMs / 1_000} s to parse`;
}

function processCpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

export function abortedParse(path: string, message: string): ParseResult {
  return {
    documents: [],
    errors: [{ path, line: 1, column: 1, message: `the file ${message}; skep will retry` }],
    isRefused: true,
  };
}

function startBundledThread(resourceLimits: ResourceLimits): Worker {
  return new Worker(new URL('./parse-worker-thread.js', import.meta.url), { resourceLimits });
}
