// Shared by the benchmarks that need one node: a local cluster whose only manager runs the tasks.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { document, image, openPlace } from './place.mjs';

export const SERVICE_IMAGE = 'skep-test-service:1';
export const CLUSTER = 'one';

/** Returns the place once its cluster is Ready. `options` are those of `openPlace`. */
export async function openSingleNode(name, options = {}) {
  const place = await openPlace(name, { images: `${image.split(':')[1]},service`, logLevel: 'debug', ...options });
  // Clients connect to the node's own address, so no port is forwarded from this machine.
  const local = `    follow: false\n    preloadImages: ["${SERVICE_IMAGE}"]\n`;
  /** Replaces the spec. `fields` are added to `spec`. */
  function declare(fields = {}) {
    const lines = Object.entries({ deletionPolicy: 'Delete', ...fields }).map(
      ([key, value]) => `  ${key}: ${JSON.stringify(value)}\n`,
    );
    place.commit(CLUSTER, document(CLUSTER, place.subnet(1), 1, 0, { spec: lines.join(''), local }));
  }
  const docker = async (...args) => (await promisify(execFile)('docker', args, { env: place.env })).stdout.trim();
  try {
    declare();
    await place.untilPhase(CLUSTER, 'Ready');
    const node = await docker('ps', '-q', '--filter', `label=skep.cluster=${CLUSTER}`, '--filter', 'name=-managers-');
    return {
      ...place,
      declare,
      address: await docker('inspect', '-f', '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}', node),
      /** Runs a shell script on the node, and returns its output. */
      onNode: (script, ...args) => docker('exec', node, 'sh', '-ec', script, ...args),
      copyToNode: (source, target) => docker('cp', '--follow-link', source, `${node}:${target}`),
    };
  } catch (error) {
    await place.close();
    throw error;
  }
}
