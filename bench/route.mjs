// route: the throughput and latency of a stack's route, and of a hand-configured Caddy in front of the same service on the same node,
// in alternating pairs, for GET and for POST requests. Both use the same image and a self-signed certificate, so nothing contacts an authority.
//
// The proxy opens a connection for each POST request. `ports` sends 1,000 of them a second, counts the proxy's ports that are in use
// or in TIME_WAIT, and fails if a request fails or the rate is not reached.
//
// Usage: npm run bench -- route [PAIRS [SECONDS]]     default 9 pairs of 3 s; needs root (it starts a test engine)
//        npm run bench -- route ports [SECONDS]       default 600 s
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { comparePairs, machine, root } from './place.mjs';
import { generateLoad } from './route-client.mjs';
import { CLUSTER, openSingleNode } from './single-node.mjs';

const IS_PORT_TEST = process.argv[2] === 'ports';
const [PAIRS = 9, SECONDS = IS_PORT_TEST ? 600 : 3] = process.argv.slice(2).map(Number);
const PORT_TEST_RATE = 1_000;
const CONNECTIONS = 16;
const START_TIMEOUT_MS = 60_000;
const HOST = 'shop.test';
const BODY = 'hello from the shop';
const PORTS = { skep: 443, script: 8443 };
/** No registry listens there, so the node uses the image that it has. */
const CADDY = 'localhost:1/caddy:2.11.9';
const CADDYFILE = `{
	admin off
	auto_https off
}
https://${HOST} {
	tls /run/secrets/own /run/secrets/own
	reverse_proxy shop_web:8080
}
`;
const START_BASELINE = `printf %s "$0" | docker config create Caddyfile -
printf %s "$1" | docker secret create own -
docker service create --detach --no-resolve-image --name by-hand --network shop_default --endpoint-mode dnsrr \\
  --publish mode=host,published=${PORTS.script},target=443 --config Caddyfile --secret own \\
  --mount type=tmpfs,target=/tmp --env HOME=/tmp ${CADDY} caddy run --config /Caddyfile --adapter caddyfile`;
/** Prints the number of the proxy's sockets to port 8080 (0x1F90), and the kernel's range of ephemeral ports. */
const COUNT_PORTS = `pid=$(docker inspect --format '{{.State.Pid}}' "$(docker ps --quiet --filter label=com.docker.swarm.service.name=skep-edge)")
awk '$3 ~ /:1F90$/ { count++ } END { print count + 0 }' "/proc/$pid/net/tcp"
nsenter --target "$pid" --net cat /proc/sys/net/ipv4/ip_local_port_range`;

const tools = execFileSync(`${root}/test/env/https-tools.sh`, { encoding: 'utf8' }).trim();
const place = await openSingleNode('bench-ro');

/** Writes the certificate and its key to `own.pem` in the specs directory, and returns that text. */
function createCertificate() {
  const [certificate, key, both] = ['own.crt', 'own.key', 'own.pem'].map((name) => join(place.specs, name));
  const args = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30 -subj /CN=${HOST}`.split(' ');
  execFileSync('openssl', [...args, '-addext', `subjectAltName=DNS:${HOST}`, '-out', certificate, '-keyout', key], {
    stdio: 'ignore',
  });
  const pem = readFileSync(certificate, 'utf8') + readFileSync(key, 'utf8');
  writeFileSync(both, pem, { mode: 0o600 });
  return pem;
}

async function untilServing(target) {
  for (const end = Date.now() + START_TIMEOUT_MS; ; await sleep(500)) {
    try {
      return await generateLoad(target, 1, 0);
    } catch (error) {
      if (Date.now() > end) throw error;
    }
  }
}

async function compareThroughput(targetOf, method) {
  console.log(`${method} requests`);
  const measure = (side) => async () => {
    const { perSecond, p50, p99 } = await generateLoad(targetOf(side), CONNECTIONS, 1_000 * SECONDS, { method });
    console.log(`  ${side}: latency p50 ${p50.toFixed(2)} ms, p99 ${p99.toFixed(2)} ms`);
    return perSecond;
  };
  await comparePairs(PAIRS, measure('skep'), measure('script'), { unit: 'requests/s' });
}

async function testPorts(target) {
  console.log(machine());
  const load = generateLoad(target, CONNECTIONS, 1_000 * SECONDS, { method: 'POST', perSecond: PORT_TEST_RATE });
  let result;
  let peak = 0;
  while (!result) {
    result = await Promise.race([load, sleep(10_000, undefined, { ref: false })]);
    const [used, first, last] = (await place.onNode(COUNT_PORTS)).split(/\s+/).map(Number);
    peak = Math.max(peak, used);
    console.log(`  ${used} of ${last - first + 1} ports`);
  }
  console.log(
    `${result.perSecond.toFixed(0)} requests/s for ${SECONDS} s, p99 ${result.p99.toFixed(2)} ms, at most ${peak} ports`,
  );
  // A request that finds no port is held, so exhaustion shows as a lower rate.
  if (result.perSecond < 0.99 * PORT_TEST_RATE) throw new Error(`the rate of ${PORT_TEST_RATE} was not reached`);
}

try {
  await place.copyToNode(join(tools, 'proxy.tar'), '/proxy.tar');
  await place.onNode('docker import /proxy.tar "$0"', CADDY);
  const pem = createCertificate();
  const web = {
    image: CADDY,
    command: ['caddy', 'respond', '--listen', ':8080', '--body', BODY],
    environment: { HOME: '/tmp' },
    deploy: { endpoint_mode: 'dnsrr' },
  };
  writeFileSync(join(place.specs, 'shop.json'), JSON.stringify({ services: { web } }));
  const routes = [{ host: HOST, service: 'web', port: 8080, certificate: 'own.pem' }];
  place.declare({ https: { image: CADDY }, stacks: [{ name: 'shop', compose: ['shop.json'], routes }] });
  await place.until(CLUSTER, 'healthy', ({ stacks = [] }) => stacks[0]?.state === 'Healthy', 200);
  await place.onNode(START_BASELINE, CADDYFILE, pem);
  const targetOf = (side) => ({ address: place.address, port: PORTS[side], host: HOST, ca: pem, body: BODY });
  for (const side of Object.keys(PORTS)) await untilServing(targetOf(side));
  if (IS_PORT_TEST) await testPorts(targetOf('skep'));
  else for (const method of ['GET', 'POST']) await compareThroughput(targetOf, method);
} finally {
  await place.close();
}
