// hosts-look: what a quiet look at 100 servers costs: skep's provider, against the same requests by Node's own HTTP client on kept connections.
//
// Usage: npm run bench -- hosts look [HOSTS [LOOKS]]     default 100 and 20; needs neither root nor Docker
// An `ssh` of the bench's own stands first on the PATH and leads each name to an engine that only answers what a look asks. So this
// is skep's own part; OpenSSH's part is its own processes' CPU.
import { spawn } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { Agent, createServer, request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const self = fileURLToPath(import.meta.url);
const nameOf = (i) => `h${i + 1}`;
const SWARM = 'bench-swarm';

if (process.argv[2] === '--engines') await serveEngines(process.argv[3], Number(process.argv[4]));

/** Three managers and workers, in a process of their own: their CPU is not skep's. */
async function serveEngines(dir, count) {
  const node = (i) => ({
    ID: `node${i}`,
    Version: { Index: 10 },
    Spec: {
      Role: i < 3 ? 'manager' : 'worker',
      Availability: 'active',
      Labels: { 'skep.pool': i < 3 ? 'managers' : 'web' },
    },
    Description: {
      Hostname: nameOf(i),
      Platform: { Architecture: 'x86_64', OS: 'linux' },
      Resources: { NanoCPUs: 4e9, MemoryBytes: 8e9 },
      Engine: {
        EngineVersion: '28.5.2',
        Plugins: Array.from({ length: 20 }, (_, k) => ({ Type: 'Log', Name: `log${k}` })),
      },
    },
    Status: { State: 'ready', Addr: `10.0.0.${i}` },
    ...(i < 3 && { ManagerStatus: { Leader: i === 0, Reachability: 'reachable', Addr: `10.0.0.${i}:2377` } }),
  });
  const nodes = Array.from({ length: count }, (_, i) => node(i));
  const spec = { Name: 'default', Labels: {}, Orchestration: {}, Raft: {}, Dispatcher: {}, CAConfig: {} };
  const swarm = {
    ID: SWARM,
    Version: { Index: 10 },
    Spec: spec,
    DefaultAddrPool: ['10.0.0.0/8'],
    SubnetSize: 24,
    DataPathPort: 4789,
  };
  const infoOf = (i) => ({
    Name: nameOf(i),
    ServerVersion: '28.5.2',
    ContainersRunning: 4,
    Warnings: Array.from({ length: 60 }, (_, k) => `as long as an answer of Docker is, line ${k}`),
    Swarm: {
      ...{ NodeID: `node${i}`, LocalNodeState: 'active', ControlAvailable: i < 3, Error: '' },
      RemoteManagers: [0, 1, 2].map((k) => ({ NodeID: `node${k}`, Addr: `10.0.0.${k}:2377` })),
      ...(i < 3 && { Cluster: { ID: SWARM } }),
    },
  });
  const containers = Array.from({ length: 4 }, (_, k) => ({
    ...{
      Id: `c${k}`,
      Names: [`/api.${k}`],
      State: 'running',
      Labels: { 'com.docker.swarm.task.id': `t${k}` },
      Mounts: [],
    },
  }));
  const listening = nodes.map((_, i) => {
    const server = createServer(({ url = '' }, response) => {
      const path = url.split('?')[0].replace(/^\/v[\d.]+/, '');
      if (path === '/events') return void response.writeHead(200).flushHeaders();
      const answers = {
        ...{ '/info': infoOf(i), '/volumes': { Volumes: [] }, '/containers/json': containers, '/nodes': nodes },
        ...{ '/swarm': swarm, '/services': [], '/tasks': [], '/configs': [] },
        '/version': { ApiVersion: '1.51', MinAPIVersion: '1.24', Version: '28.5.2' },
      };
      response.writeHead(200, { 'content-type': 'application/json', 'api-version': '1.51' });
      response.end(path === '/_ping' ? 'OK' : JSON.stringify(answers[path] ?? []));
    });
    server.keepAliveTimeout = 60_000;
    return new Promise((ready) => server.listen(join(dir, nameOf(i)), ready));
  });
  await Promise.all(listening);
  console.log('listening');
}

export async function measure(count = 100, looks = 20) {
  const dir = mkdtempSync(join(tmpdir(), 'skep-hosts-'));
  const engines = spawn(process.execPath, [self, '--engines', dir, String(count)], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  try {
    await new Promise((ready) => engines.stdout.once('data', ready));
    const look = await skepsLook(dir, count);
    const plain = plainLook(dir, count);
    const rows = { skep: [], plain: [] };
    const opened = await timed(look.once);
    await plain();
    for (let i = 0; i < looks; i++) {
      rows.skep.push(await timed(look.once));
      rows.plain.push(await timed(plain));
    }
    const show = (name, { wallMs, cpuMs }) =>
      console.log(`${name.padEnd(34)} ${wallMs.toFixed(0)} ms, ${cpuMs.toFixed(0)} ms of CPU`);
    show(`first look at ${count} hosts`, opened);
    show('a quiet look, median', median(rows.skep));
    show('the same requests, plain, median', median(rows.plain));
    await look.close();
  } finally {
    engines.kill();
    rmSync(dir, { recursive: true, force: true });
  }
}

async function skepsLook(dir, count) {
  mkdirSync(join(dir, 'bin'));
  // A master connection stores its host in its ControlPath, where a later forwarding finds it. Scripts print nothing.
  const ssh = `#!/bin/sh
for arg; do
  case $previous in -L) socket=\${arg%%:*} ;; --) host=$arg ;; esac
  case $arg in ControlPath=*) control=\${control:-\${arg#*=}} ;; ControlMaster=yes) master=1 ;; esac
  previous=$arg
done
[ -z "$socket" ] || exec ln -s "${dir}/$(cat "$control")" "$socket"
[ -n "$master" ] || exit 0
echo "$host" >"$control"
while echo "skep yes 127.0.0.1 root" && read -r _; do :; done
`;
  writeFileSync(join(dir, 'bin/ssh'), ssh);
  chmodSync(join(dir, 'bin/ssh'), 0o755);
  process.env.PATH = `${join(dir, 'bin')}:${process.env.PATH}`;
  const from = (path) => import(new URL(`../dist/${path}.js`, import.meta.url).href);
  const [
    { createHostsProvider },
    { createDirectoryStore },
    { systemClock },
    { systemRandom },
    { noFailpoint },
    { parseFile },
    { observe },
  ] = await Promise.all(
    [
      'providers/hosts/provider',
      'providers/remote/host-store',
      'base/clock',
      'base/random',
      'base/failpoint',
      'model/cluster-spec/parse',
      'controller/observe',
    ].map(from),
  );
  const line = (_, i) => `      - {name: ${nameOf(i)}, ssh: ${nameOf(i)}, pool: ${i < 3 ? 'managers' : 'web'}}`;
  const text = [
    ...['apiVersion: skep/v1alpha1', 'kind: ClusterSpec', 'metadata: {name: bench}', 'spec:', '  provider: hosts'],
    ...['  managers: {count: 3}', `  workers: [{name: web, count: ${count - 3}}]`, '  hosts:', '    machines:'],
    ...Array.from({ length: count }, line),
  ].join('\n');
  const { spec, errors } = parseFile('bench.yaml', text).documents[0];
  if (spec === null) throw new Error(JSON.stringify(errors));
  // On a busy machine a host that is slow is not silent: nothing is given up here.
  const clock = { ...systemClock, sleep: (ms, signal) => systemClock.sleep(ms * 100, signal) };
  const options = {
    owner: 'bench',
    specs: dir,
    textStore: createDirectoryStore(join(dir, 'hosts')),
    clock,
    random: systemRandom,
    failpoint: noFailpoint,
  };
  const provider = createHostsProvider(options);
  const ref = { cluster: 'bench', spec, path: 'bench.yaml', swarm: SWARM };
  const never = new AbortController().signal;
  return {
    async once() {
      const { infrastructure, swarm } = await observe(ref, { ok: true, value: null }, provider, systemClock, never);
      if (!infrastructure.ok || !swarm.ok) throw new Error(JSON.stringify([infrastructure.problem, swarm.problem]));
      const silent = infrastructure.value.machines.filter(({ engine }) => engine === null);
      if (silent.length > 0 || swarm.value?.members.length !== count)
        throw new Error(`${silent.length} of ${count} were silent: ${silent[0]?.detail}`);
    },
    close: () => provider.close(),
  };
}

/** What has to be asked at least, and parsed. */
function plainLook(dir, count) {
  const agents = Array.from({ length: count }, () => new Agent({ keepAlive: true }));
  const get = (i, path) =>
    new Promise((resolve, reject) => {
      const call = request({ socketPath: join(dir, nameOf(i)), path, agent: agents[i] }, (response) => {
        const parts = [];
        response
          .on('data', (part) => parts.push(part))
          .once('end', () => resolve(JSON.parse(Buffer.concat(parts).toString())));
      });
      call.once('error', reject).end();
    });
  return async () => {
    const all = agents.map(async (_, i) => {
      for (const path of ['/info', '/volumes', '/containers/json?all=true']) await get(i, path);
    });
    await Promise.all([...all, ...['/nodes', '/swarm', '/services', '/tasks'].map((path) => get(0, path))]);
  };
}

async function timed(work) {
  const [began, before] = [performance.now(), process.cpuUsage()];
  await work();
  const { user, system } = process.cpuUsage(before);
  return { wallMs: performance.now() - began, cpuMs: (user + system) / 1000 };
}

function median(rows) {
  const middle = (key) => rows.map((row) => row[key]).sort((a, b) => a - b)[Math.floor(rows.length / 2)];
  return { wallMs: middle('wallMs'), cpuMs: middle('cpuMs') };
}
