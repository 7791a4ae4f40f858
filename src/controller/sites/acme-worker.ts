import { once } from 'node:events';
import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads';
import { fail } from '../../base/result.ts';
import type { AcmeAccount, orderCertificate } from './acme.ts';

/**
 * Orders certificates in a thread. The ACME library takes about 17 MB and is needed for a few seconds a month, but a
 * loaded module can only be freed with its thread.
 */

export interface OrderRequest {
  readonly host: string;
  readonly account: AcmeAccount;
  /** Receives the result. */
  readonly port: MessagePort;
}

type Order = typeof orderCertificate;

/** The orders of one pass share a thread. */
const IDLE_MS = 5_000;

const startBundledThread = (): Worker => new Worker(new URL('./acme-worker-thread.js', import.meta.url));

/** Returns a function that resolves once the library is loaded, and rejects if the thread cannot start. */
export function createAcmeLoader(
  startThread = startBundledThread,
  idleMs = IDLE_MS,
): () => Promise<{ readonly orderCertificate: Order }> {
  let thread: Promise<Worker> | null = null;
  let users = 0;
  let idleTimer: NodeJS.Timeout | undefined;

  function openThread(): Promise<Worker> {
    const worker = startThread();
    const opened = once(worker, 'message').then(() => {
      worker.unref(); // an order's port keeps the process alive
      return worker;
    });
    worker.on('error', () => {}); // each order sees its port close
    worker.once('exit', () => {
      if (thread === opened) thread = null;
    });
    return opened;
  }

  function endIdleThread(): void {
    void thread?.then((worker) => worker.terminate()).catch(() => {});
    thread = null;
  }

  async function withThread<T>(use: (worker: Worker) => Promise<T> | T): Promise<T> {
    users += 1;
    clearTimeout(idleTimer);
    try {
      thread ??= openThread();
      return await use(await thread);
    } finally {
      users -= 1;
      if (users === 0) idleTimer = setTimeout(endIdleThread, idleMs).unref();
    }
  }

  const order: Order = (host, account, signal) =>
    withThread(async (worker) => {
      signal.throwIfAborted();
      const { port1: own, port2: port } = new MessageChannel();
      worker.postMessage({ host, account, port } satisfies OrderRequest, [port]);
      try {
        return await Promise.race([
          once(own, 'message', { signal }).then(([result]) => result as Awaited<ReturnType<Order>>),
          once(own, 'close').then(() => fail({ message: 'the thread of the ACME client has crashed' })),
        ]);
      } finally {
        own.close();
      }
    });

  return () => withThread(() => ({ orderCertificate: order }));
}
