// @ts-check
// projects: one server with an installed controller gets one project, and then ten more at a time. Each has its own repository
// and pipeline. Prints the idle CPU, the memory and the time of a reconciliation with 1, 10 and all projects. With 1 and with all, it also
// prints the time of the first project's release, and the other sites' outage when that project gets another domain.
//
// Usage: npm run bench -- projects [PROJECTS [RELEASES [MINUTES]]]     default 30 projects, 5 releases, 1 idle minute; needs root and micromamba
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { get } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { runnerImport } from 'vite';
import { startBuilder } from './builder.mjs';
import { machine, percentile, printTimeline, root } from './place.mjs';
import { createProject } from './project-repository.mjs';
import { cpuSeconds, describeControllerMemory, PROCESSES, printIdleUsage } from './server-usage.mjs';
import { CLUSTER, openInstalledNode } from './single-node.mjs';

const [PROJECTS = 30, RELEASES = 5, MINUTES = 1] = process.argv.slice(2).map(Number);
const SIMULTANEOUS = 10;
const POLL_MS = 100;
const REQUEST_TIMEOUT_MS = 2_000;
const ANSWER_TIMEOUT_MS = 180_000;
/** A longer time between two responses counts as an outage. */
const OUTAGE_MS = 500;
/** By then the watch has ended, and so has every thread that parsed the spec or ordered a certificate, also in skep 0.12. */
const IDLE_AFTER_MS = 125_000;
/** The controller reconciles again about five seconds after a release, which the next one must not count. */
const LAST_RECHECK_MS = 10_000;
/** What `skep deploy` prints at the start of a phase. */
const PHASES = { 'Building ': 'build starts', 'Changes:': 'planned', 'Sent ': 'sent' };

/** @type {{ module: any }} */
const acmeServer = await runnerImport(join(root, 'test/support/hosts/acme-server.ts'));
/** @type {any} */
let lab;
const place = await openInstalledNode('bench-apps', async (site, server) => {
  lab = await acmeServer.module.startAcmeLabFor(site, server);
});
const base = mkdtempSync(join(tmpdir(), 'skep-bench-projects-'));
/** @type {Awaited<ReturnType<typeof createProject>>[]} */
const projects = [];

const seconds = (ms) => `${(ms / 1_000).toFixed(1)} s`;

/** The body of a site's response, on a new connection. Null if the request fails. */
const visit = (host) =>
  new Promise((resolve) => {
    const options = { host: place.address, servername: host, headers: { host }, ca: lab.roots, agent: false };
    get({ ...options, signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) }, (response) =>
      response.toArray().then(
        (chunks) => resolve(response.statusCode === 200 ? chunks.join('').trim() : null),
        () => resolve(null),
      ),
    ).on('error', () => resolve(null));
  });

/** Returns the time at which a site first serves a text with this start. */
async function firstAnswer(host, text) {
  for (const end = Date.now() + ANSWER_TIMEOUT_MS; Date.now() < end; await sleep(POLL_MS))
    if ((await visit(host))?.startsWith(text)) return Date.now();
  throw new Error(`${host} did not answer with ${text}`);
}

/** Runs the first pipelines of all further projects at once. */
async function growTo(count, team) {
  const added = [];
  for (let index = projects.length; index < count; index++) added.push(await createProject(team, index));
  for (const host of added.flatMap(({ hosts }) => hosts)) await lab.addRecord(host);
  const began = Date.now();
  const results = await Promise.allSettled(added.map(({ release }) => release()));
  const failures = results.flatMap((result, i) =>
    result.status === 'rejected' ? { project: added[i], output: result.reason.stdout } : [],
  );
  const succeeded = `${added.length - failures.length} of ${added.length} simultaneous pipelines succeeded`;
  projects.push(...added);
  const services = projects.reduce((sum, { serviceCount }) => sum + serviceCount, 0);
  const routes = projects.flatMap(({ hosts }) => hosts).length;
  console.log(
    `\n${count} project(s), ${services} services, ${routes} route(s): ${succeeded} in ${seconds(Date.now() - began)}`,
  );
  for (const { project, output } of failures) {
    console.log(`repeating the pipeline of ${project.name}, which printed:\n${output}`);
    await project.release();
  }
  for (const { name, hosts } of projects) for (const host of hosts) await firstAnswer(host, `${name}-`);
}

/** The number of reconciliations so far, and their total seconds. */
async function reconciliations() {
  const script = "fetch('http://127.0.0.1:7537/metrics').then((response) => response.text()).then(console.log)";
  const metrics = await place.onNode('/opt/skep-controller/current/node -e "$0"', script);
  return ['count', 'sum'].map((kind) =>
    Number(new RegExp(`^skep_pass_duration_seconds_${kind}\\S* (.+)`, 'm').exec(metrics)?.[1]),
  );
}

/** An update of the node that changes nothing makes the controller observe, plan and write the status. */
async function measureRest() {
  await sleep(IDLE_AFTER_MS);
  await printIdleUsage(place.onNode, MINUTES);
  const before = await reconciliations();
  for (let i = 0; i < 10; i++, await sleep(3_000))
    await place.onNode('docker node update --availability active $(docker node ls -q)');
  const [count, total] = (await reconciliations()).map((value, i) => value - before[i]);
  console.log(`a reconciliation without a change: ${Math.round((1_000 * total) / count)} ms, the mean of ${count}`);
  const record = await place.onNode(
    `docker config inspect -f '{{len (index .Spec.Labels "skep.record")}}' skep-record`,
  );
  const raft = await place.onNode("docker info -f '{{json .Swarm.Cluster.Spec.Raft}}'");
  console.log(`the record has ${Math.round(Number(record) / 1_000)} kB; Raft settings: ${raft}`);
}

/** Returns the median milliseconds until the new version answers, and until the command exits. */
async function measureReleases() {
  const [{ name, hosts, commit, release }] = projects;
  const sampleCpu = () => Promise.all(Object.values(PROCESSES).map((selection) => cpuSeconds(place.onNode, selection)));
  const before = await sampleCpu();
  const runs = [];
  for (let i = 0; i < RELEASES; i++) {
    const version = await commit();
    const began = Date.now();
    const command = release();
    const phases = [];
    command.child.stdout?.on('data', (text) => {
      for (const [line, label] of Object.entries(PHASES))
        if (String(text).includes(line)) phases.push([Date.now(), label]);
    });
    const [answered, exited] = await Promise.all([firstAnswer(hosts[0], version), command.then(() => Date.now())]);
    phases.push(...(await place.eventsOf(name, began, exited)));
    printTimeline('release', began, [...phases, [answered, 'first answer'], [exited, 'command exits']]);
    runs.push([answered - began, exited - began]);
  }
  const used = (await sampleCpu()).map(
    (total, i) => `${Object.keys(PROCESSES)[i]} ${((total - before[i]) / RELEASES).toFixed(1)}`,
  );
  console.log(`CPU seconds per release: ${used.join(', ')}`);
  const medians = [0, 1].map((column) =>
    percentile(
      runs.map((run) => run[column]),
      0.5,
    ),
  );
  console.log(`a release, median: first answer after ${seconds(medians[0])}, exit after ${seconds(medians[1])}`);
  return medians;
}

/** Counts the requests of one more release in Docker's debug log, which would distort the times. */
async function countRequests() {
  const [{ commit, release }] = projects;
  const setDebug = (isOn) =>
    place.onNode(
      `/opt/skep-controller/current/node -e "$0" && pkill -HUP -x dockerd && sleep 1`,
      `const file = '/etc/docker/daemon.json', old = fs.existsSync(file) ? JSON.parse(fs.readFileSync(file)) : {};
       fs.mkdirSync('/etc/docker', { recursive: true });
       fs.writeFileSync(file, JSON.stringify({ ...old, debug: ${isOn} }))`,
    );
  await commit();
  await setDebug(true);
  await sleep(LAST_RECHECK_MS);
  const [[before], since] = [await reconciliations(), Math.floor(Date.now() / 1_000)];
  await release();
  const [[after], log] = [
    await reconciliations(),
    await place.onNode(`journalctl -u docker -o cat --since @${since} | grep /services`),
  ];
  await setDebug(false);
  const lists = log.split('\n').filter((line) => /\/services(\?filters=%7B%7D)?"? /.test(line)).length;
  console.log(`a release takes ${after - before} reconciliations, and ${lists} lists of all services`);
}

/** Visits the existing sites in turn, while the first project gets another domain. */
async function measureNewDomain(host) {
  const [{ name, release, routeFlag }] = projects;
  const others = projects.flatMap(({ hosts }) => hosts);
  await lab.addRecord(host);
  const times = [Date.now()];
  let isOver = false;
  const adding = release(routeFlag(host)).then(() => firstAnswer(host, `${name}-`));
  const visits = [];
  async function keepVisiting() {
    for (; !isOver; await sleep(POLL_MS))
      visits.push(visit(others[visits.length % others.length]).then((text) => text && times.push(Date.now())));
  }
  await Promise.all([adding.finally(() => (isOver = true)), keepVisiting()]);
  const failed = (await Promise.all(visits)).filter((result) => !result).length;
  const outages = times.slice(1).flatMap((time, i) => (time - times[i] > OUTAGE_MS ? seconds(time - times[i]) : []));
  console.log(
    `a new domain answers after ${seconds((await adding) - times[0])}; outages of the other sites: ${outages.join(', ') || 'none'}; ${failed} of ${visits.length} requests failed`,
  );
}

try {
  const spec = readFileSync(join(place.specs, `${CLUSTER}.yaml`), 'utf8');
  const team = { base, spec, https: lab.https, env: await startBuilder(place, base) };
  console.log(machine());
  await sleep(30_000);
  console.log(`30 s after skep init, the controller has ${await describeControllerMemory(place.onNode)}`);
  await growTo(1, team);
  await measureRest();
  const alone = await measureReleases();
  await countRequests();
  await measureNewDomain('second.test');
  await projects[0].release('--remove-route second.test');
  while (projects.length < PROJECTS) {
    await growTo(Math.min(PROJECTS, SIMULTANEOUS * (Math.floor(projects.length / SIMULTANEOUS) + 1)), team);
    if (projects.length === SIMULTANEOUS || projects.length === PROJECTS) await measureRest();
  }
  const [answer, exit] = (await measureReleases()).map((ms, i) => (ms / alone[i]).toFixed(2));
  console.log(`ratio to the release of the only project: ${answer} to the first answer, ${exit} to the exit`);
  await measureNewDomain('third.test');
} catch (error) {
  console.error(await place.onNode(`journalctl -u skep-controller -n 40 -o cat; skep status ${CLUSTER} || true`));
  throw error;
} finally {
  lab.stop();
  await place.close();
  rmSync(base, { recursive: true });
}
