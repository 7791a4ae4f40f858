// @ts-check
// Delays the laptop's SSH connections with a TCP relay, because the test engines' kernel may have no netem. It limits no bandwidth.
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { SERVERS } from './lab.mjs';

/**
 * @param {import('node:net').Socket} from
 * @param {import('node:net').Socket} to
 * @param {number} delayMs
 * @param {number} openAt when TCP's handshake would be over
 */
function forward(from, to, delayMs, openAt) {
  let queue = Promise.resolve();
  /** @param {() => void} deliver */
  function later(deliver) {
    const dueAt = Math.max(Date.now(), openAt) + delayMs;
    queue = queue.then(async () => {
      if (dueAt > Date.now()) await sleep(dueAt - Date.now());
      deliver();
    });
  }
  from.on('data', (chunk) => later(() => to.write(chunk)));
  from.on('end', () => later(() => to.end()));
  from.on('error', () => to.destroy());
}

/**
 * Calls `measure` while SSH has this round-trip time to both servers.
 * @param {import('./lab.mjs').Lab} lab
 * @param {number} roundTripMs
 * @param {() => Promise<void>} measure
 */
export async function withLatency(lab, roundTripMs, measure) {
  const options = { noDelay: true, allowHalfOpen: true };
  /** @param {string} host */
  async function startRelay(host) {
    const relay = createServer(options, (near) => {
      const far = connect({ ...options, host, port: 22 });
      const openAt = Date.now() + roundTripMs;
      forward(near, far, roundTripMs / 2, openAt);
      forward(far, near, roundTripMs / 2, openAt);
    });
    await once(relay.unref().listen(0, lab.gateway), 'listening');
    const { port } = /** @type {import('node:net').AddressInfo} */ (relay.address());
    const rule = `OUTPUT -t nat -p tcp -d ${host} --dport 22 -j DNAT --to ${lab.gateway}:${port}`;
    await lab.onLaptop(`iptables -A ${rule}`);
    return async () => {
      relay.close();
      await lab.onLaptop(`iptables -D ${rule}`);
    };
  }
  const stops = await Promise.all(SERVERS.map(lab.addressOf).map(startRelay));
  try {
    await measure();
  } finally {
    for (const stop of stops) await stop();
  }
}
