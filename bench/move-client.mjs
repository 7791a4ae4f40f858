// The client of the move benchmark: inserts rows into PostgreSQL on whichever node answers, and measures the longest gap between two commits.
// It speaks the wire protocol itself (trust authentication, simple queries), because starting psql for each row would load the machine.
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

const PAUSE_MS = 10;
/** Packets to a container that has just stopped are dropped, and TCP's own retries would add to the measured gap. */
const LOGIN_MS = 1_000;

function message(type, text) {
  const body = Buffer.from(text, 'latin1');
  const length = Buffer.alloc(4);
  length.writeInt32BE(body.length + 4);
  return Buffer.concat([Buffer.from(type), length, body]);
}

/** Resolves to a connection whose `query` returns the first column of each row, and rejects on any error. */
export async function openDatabase(host) {
  const socket = connect({ host, port: 5432, noDelay: true });
  const timer = setTimeout(() => socket.destroy(new Error(`no login within ${LOGIN_MS} ms`)), LOGIN_MS);
  let [received, rows, pending] = [Buffer.alloc(0), [], null];
  const send = (bytes) =>
    new Promise((resolve, reject) => {
      if (socket.destroyed) return reject(new Error('connection closed'));
      pending = { resolve, reject };
      socket.write(bytes);
    });
  socket
    .on('error', (error) => pending?.reject(error))
    .on('close', () => pending?.reject(new Error('connection closed')));
  socket.on('data', (chunk) => {
    received = Buffer.concat([received, chunk]);
    while (received.length >= 5 && received.length > received.readInt32BE(1)) {
      const [type, end] = [String.fromCharCode(received[0]), received.readInt32BE(1) + 1];
      if (type === 'R' && received.readInt32BE(5) !== 0) return socket.destroy(new Error('a password is required'));
      if (type === 'D') rows.push(received.toString('utf8', 11, 11 + received.readInt32BE(7)));
      if (type === 'E') pending.reject(new Error(received.toString('utf8', 5, end).replaceAll('\0', ' ')));
      if (type === 'E') return socket.destroy();
      if (type === 'Z') pending.resolve(rows.splice(0));
      received = received.subarray(end);
    }
  });
  await send(message('', '\0\x03\0\0user\0postgres\0\0')).finally(() => clearTimeout(timer));
  return { query: (sql) => send(message('Q', `${sql}\0`)), close: () => socket.destroy() };
}

/** Runs `insert`, which must return the new row's ID, until `stop` is called. */
export function startWriter(hosts, insert) {
  const commits = [];
  let isStopped = false;
  const loop = (async () => {
    while (!isStopped) {
      for (const host of hosts) {
        const database = await openDatabase(host).catch(() => null);
        while (database && !isStopped) {
          const [id] = await database.query(insert).catch(() => []);
          if (id === undefined) break;
          commits.push({ id, host, at: performance.now() });
          await sleep(PAUSE_MS);
        }
        database?.close();
      }
      await sleep(PAUSE_MS);
    }
  })();
  return {
    async untilCommitOn(host) {
      const deadline = performance.now() + 300_000;
      while (commits.at(-1)?.host !== host) {
        if (performance.now() > deadline) throw new Error(`PostgreSQL on ${host} accepts no writes`);
        await sleep(50);
      }
    },
    /** Returns the confirmed IDs, and the time from the last commit on one node to the first on the other, and the sum of all gaps over a second. */
    async stop() {
      isStopped = true;
      await loop;
      const first = commits.findIndex(({ host }) => host !== commits[0].host);
      const gaps = commits.map(({ at }, i) => at - (commits[i - 1]?.at ?? at));
      const outagesMs = gaps.filter((ms) => ms > 1_000).reduce((sum, ms) => sum + ms, 0);
      return { ids: commits.map(({ id }) => id), gapMs: gaps[first], outagesMs };
    },
  };
}
