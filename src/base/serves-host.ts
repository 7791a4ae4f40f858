import { once } from 'node:events';
import { connect } from 'node:tls';

/** Whether the server at an address presents a certificate for a host name. False if it does not respond. */
export type ServesHost = (address: string, host: string, signal: AbortSignal) => Promise<boolean>;

/** As long as ssh waits for a connection. */
const TIMEOUT_MS = 5_000;

/** Sends no request, so a service that hangs behind the proxy makes no difference. Nor does an expired or private certificate. */
export async function servesHost(address: string, host: string, signal: AbortSignal, port = 443): Promise<boolean> {
  const socket = connect({ host: address, port, servername: host, rejectUnauthorized: false }).on('error', () => {});
  const timer = setTimeout(() => socket.destroy(new Error('no response')), TIMEOUT_MS);
  try {
    await once(socket, 'secureConnect', { signal });
    return socket.getPeerX509Certificate()?.checkHost(host) !== undefined;
  } catch {
    signal.throwIfAborted();
    return false;
  } finally {
    clearTimeout(timer);
    socket.destroy();
  }
}
