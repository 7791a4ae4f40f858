import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { stackSourceSchema } from '../../../src/model/stack-source.ts';
import { decodeFile } from '../../../src/spec-files/delivery/cluster-files.ts';
import { aProjectWithController } from './deploy-controller.ts';

const BUILT_COMPOSE = 'services: {web: {build: ., env_file: .env}, cache: {image: "memcached:1"}}';

/** A built project with `released: true`, which a controller on this computer runs. */
export async function aReleasedProject(env = 'KEY=swordfish1\n') {
  const files = { 'compose.yaml': BUILT_COMPOSE, 'compose.override.yaml': '{}', '.env': env };
  const project = await aProjectWithController(files, '0.10');
  Object.assign(project.harness.context, {
    provider: async () => ({ ...project.sim.provider, close: async () => {} }),
  });
  const entry = 'compose: [stacks/myshop/compose.yaml], env: stacks/myshop/.env, edition: 2, released: true';
  await project.put('clusters', {
    'prod.yaml': `${project.read('prod.yaml')}  stacks: [{name: myshop, format: Compose, ${entry}}]\n`,
  });
  const { code, output } = await project.deploy('--secret', '.env');
  if (code !== 0) throw new Error(output);
  const releaseFile = join(project.harness.dir, '.skep/releases/demo/myshop.json');
  const release = () => stackSourceSchema.parse(JSON.parse(readFileSync(releaseFile, 'utf8')));
  return { ...project, releaseFile, release, releasedEnv: () => decodeFile(release().files['stacks/myshop/.env']) };
}
