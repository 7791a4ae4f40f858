// A load generator for one HTTPS server. It writes a prepared request to each connection and parses little, so that it leaves most
// of the CPU to the server.
import { connect } from 'node:tls';

/**
 * Sends requests one after another on each connection. Rejects unless every response has status 200.
 * @param target `address`, `port`, `host`, the trusted certificate `ca`, and the `body` that ends each response
 * @param options the `method`, and the most requests `perSecond` over all connections
 */
export async function generateLoad({ address, port, host, ca, body }, connections, durationMs, options = {}) {
  const { method = 'GET', perSecond: limit = Number.POSITIVE_INFINITY } = options;
  const rest = method === 'GET' ? '\r\n' : 'Content-Length: 3\r\n\r\na=1';
  const request = Buffer.from(`${method} / HTTP/1.1\r\nHost: ${host}\r\n${rest}`);
  let scheduled = 0;
  const latencies = [];
  const began = performance.now();
  const runConnection = () =>
    new Promise((resolve, reject) => {
      let sentAt = 0;
      let response = '';
      const socket = connect({ host: address, port, servername: host, ca }, send);
      function send() {
        sentAt = performance.now();
        response = '';
        socket.write(request);
      }
      socket.setNoDelay(true).setEncoding('latin1');
      socket.setTimeout(10_000, () => socket.destroy(new Error(`no complete response: ${response}`)));
      socket.on('error', reject).on('end', () => reject(new Error('the server closed the connection')));
      socket.on('data', (text) => {
        response += text;
        if (!response.startsWith('HTTP/1.1 200')) return void socket.destroy(new Error(response));
        if (!response.endsWith(body)) return;
        const now = performance.now();
        latencies.push(now - sentAt);
        const waitMs = began + (1_000 * ++scheduled) / limit - now;
        if (now - began < durationMs) return waitMs > 0 ? void setTimeout(send, waitMs) : send();
        socket.destroy();
        resolve();
      });
    });
  await Promise.all(Array.from({ length: connections }, runConnection));
  const perSecond = (1_000 * latencies.length) / (performance.now() - began);
  const sorted = Float64Array.from(latencies).sort();
  const percentile = (share) => sorted[Math.ceil(share * sorted.length) - 1];
  return { perSecond, p50: percentile(0.5), p99: percentile(0.99) };
}
