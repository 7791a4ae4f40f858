// A place for skep as in place.mjs, whose clusters are on machines that the program `docker` makes: containers with systemd, as in the tests.
import { join } from 'node:path';
import { runnerImport } from 'vite';
import { root } from './place.mjs';

const support = async (name) => (await runnerImport(join(root, 'test/support', `${name}.ts`))).module;

/** Needs root. The cluster is `name`, and has one manager and `workers` workers. */
export async function openCloud(name, workers) {
  const { startCloudEngine, MACHINE_IMAGES } = await support('cloud/cloud-engine');
  const { createWorkspace, startProgram } = await support('real-cluster/controller-process');
  const cloudEngine = await startCloudEngine(name, name);
  const place = await createWorkspace();
  const { dockerHost } = cloudEngine.engine;
  const skep = startProgram(join(root, 'bin/skep.js'), place, ['run', '--log-level', 'warn'], {
    DOCKER_HOST: dockerHost,
  });
  const cloud = {
    program: 'docker',
    ssh: { identityFile: cloudEngine.key },
    machine: { image: MACHINE_IMAGES[0], options: cloudEngine.options },
  };
  const pools = { managers: { count: 1 }, workers: [{ name: 'web', count: workers }] };
  const head = { apiVersion: 'skep/v1alpha1', kind: 'ClusterSpec', metadata: { name } };
  await place.commit(`${name}.yaml`, JSON.stringify({ ...head, spec: { provider: 'cloud', ...pools, cloud } }));
  const until = (cluster, what, check) => place.until(cluster, what, ({ status }) => check(status), 600_000);
  return {
    env: { ...process.env, DOCKER_HOST: dockerHost },
    pid: skep.child.pid,
    docker: (...args) => cloudEngine.engine.docker(...args),
    until,
    untilPhase: (cluster, phase) => until(cluster, phase, (seen) => seen.phase === phase),
    async close() {
      await skep.stop();
      await cloudEngine.down();
      await place.remove();
    },
  };
}
