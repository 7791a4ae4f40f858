// @ts-check
// round-trips: the sequential network round trips of `skep logs` and `skep exec`, on a server with an installed controller.
//
// Usage: [BENCH_SKEP=CHECKOUT] npm run bench -- round-trips [RUNS]      default 3; needs root
// With BENCH_SKEP, the server runs the controller of that built checkout, and its commands are counted too.
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { measured, root } from './place.mjs';
import { CLUSTER, openInstalledNode, SERVICE_IMAGE } from './single-node.mjs';

/** Long against the CPU time between two requests, so that concurrent requests are not mistaken for sequential ones. */
const ROUND_TRIP_MS = 500;
const STATUS_TIMEOUT_MS = 90_000;
const COMMANDS = { logs: [CLUSTER, 'web'], exec: [CLUSTER, 'web', '--', 'echo', 'hello'] };
const runs = Number(process.argv[2] ?? 3);

/**
 * Starts a relay to a server's SSH port that delays all data, and counts the longest chain of requests and responses. Data from
 * the client belongs to the round trip after that of the last response which it had received. TCP's handshake is not counted.
 * @param {string} host
 */
async function startCountingRelay(host) {
  const count = { roundTrips: 0, logins: 0 };
  const options = { noDelay: true, allowHalfOpen: true };
  /** @param {() => unknown} deliver */
  const later = (deliver) => setTimeout(deliver, ROUND_TRIP_MS / 2);
  const relay = createServer(options, (client) => {
    const server = connect({ ...options, host, port: 22 });
    let lastRequest = count.roundTrips;
    count.logins++;
    client.on('data', (chunk) => {
      const request = count.roundTrips + 1;
      later(() => {
        lastRequest = request;
        server.write(chunk);
      });
    });
    server.on('data', (chunk) => {
      const response = lastRequest;
      later(() => {
        if (!client.writable) return;
        count.roundTrips = Math.max(count.roundTrips, response);
        client.write(chunk);
      });
    });
    client.on('end', () => later(() => server.end())).on('error', () => server.destroy());
    server.on('end', () => later(() => client.end())).on('error', () => client.destroy());
  });
  await once(relay.unref().listen(0, '127.0.0.1'), 'listening');
  return { count, port: /** @type {import('node:net').AddressInfo} */ (relay.address()).port };
}

let sshConfig = '';
const place = await openInstalledNode('bench-rt', async (site) => {
  sshConfig = site.hosts.sshConfig;
});

/**
 * @param {string} checkout
 * @param {string} command
 * @param {string[]} args
 */
async function skep(checkout, command, args) {
  const running = promisify(execFile)(process.execPath, [
    join(checkout, 'bin/skep.js'),
    command,
    ...place.paths,
    ...args,
  ]);
  running.child.stdin?.end();
  const { stdout } = await running;
  if (stdout !== 'hello\n') throw new Error(`skep ${command} printed: ${stdout}`);
}

async function startService() {
  const create =
    'docker service create --detach --no-resolve-image --name web "$0" sh -c "echo hello; exec sleep 9999"';
  await place.onNode(create, SERVICE_IMAGE);
  const statusFile = join(place.specs, '../status', `${CLUSTER}.json`);
  for (const end = Date.now() + STATUS_TIMEOUT_MS; Date.now() < end; await sleep(2_000)) {
    // The command also copies the controller's status to this computer.
    const hasLogs = await skep(measured, 'logs', COMMANDS.logs).then(
      () => true,
      () => false,
    );
    if (hasLogs && JSON.parse(readFileSync(statusFile, 'utf8')).status.nodes[0].services?.web) return;
  }
  throw new Error('the status does not show the service');
}

try {
  await startService();
  const config = readFileSync(sshConfig, 'utf8');
  for (const [command, args] of Object.entries(COMMANDS))
    for (const checkout of new Set([resolve(root), measured])) {
      const counts = [];
      for (let run = 0; run < runs; run++) {
        const { count, port } = await startCountingRelay(place.address);
        writeFileSync(sshConfig, `HostName 127.0.0.1\nPort ${port}\nHostKeyAlias ${place.address}\n${config}`);
        await skep(checkout, command, args);
        if (count.logins !== 1) throw new Error(`skep ${command} logged in ${count.logins} times`);
        counts.push(count.roundTrips);
      }
      console.log(`skep ${command} of ${checkout}: ${counts.join(', ')} round trips`);
    }
} finally {
  await place.close();
}
