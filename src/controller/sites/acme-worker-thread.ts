import { parentPort } from 'node:worker_threads';
import { orderCertificate } from './acme.ts';
import type { OrderRequest } from './acme-worker.ts';

/** Entry point of the ACME thread. Each order has its own port, and is canceled when the main thread closes that. */
parentPort?.on('message', async ({ host, account, port }: OrderRequest) => {
  const canceled = new AbortController();
  port.once('close', () => canceled.abort());
  port.postMessage(await orderCertificate(host, account, canceled.signal));
});
parentPort?.postMessage('ready');
