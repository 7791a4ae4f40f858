import { join } from 'node:path';
import { createFile, replaceFile } from '../../base/replace-file.ts';
import { ON_SERVER, SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { printable } from '../../report/printable.ts';
import { nameList } from '../../report/words.ts';
import { withEditorComment, writeEditorSchema } from '../../spec-files/editor-schema.ts';
import { readSpecDirectory } from '../../spec-files/spec-files.ts';
import { type DemoStack, LOCAL_STACKS, SIMULATED_STACKS, WEB_SERVICE } from './demo-stacks.ts';
import type { ExistingClusters } from './existing-clusters.ts';

export type DemoEnvironment =
  | {
      readonly provider: 'local';
      /** For display: the engine's address and how skep found it. */
      readonly engine: string;
      /** A node image that works on this host. */
      readonly image: string;
      /** For display: the image and its source. */
      readonly imageOrigin: string;
      /** For display: the time, disk space and memory that a node needs. */
      readonly cost: string;
      /** Additional fields of `spec.local` that nodes need on this host, e.g. `capAdd`. */
      readonly local: Readonly<Record<string, unknown>>;
    }
  | { readonly provider: 'simulated'; readonly reason: string };

export interface DemoOptions {
  readonly paths: Paths;
  /** A short form of the specs directory, for display. */
  readonly displayPath: string;
  probe(): Promise<DemoEnvironment>;
  findExisting(): Promise<ExistingClusters>;
  /** The command that runs skep in the user's shell. Default: `skep`. */
  readonly program?: string;
}

const DOCKER_VERSIONS = { before: '28.5.2', after: '29.7.2' };
const UPGRADED_IMAGE = 'docker:29-dind';
/** Alpine's shell exits at once. In a simulated swarm, the tag `fails` makes an image crash. */
const WEB_IMAGES = { next: 'nginx:stable-alpine', crash: 'alpine:3', simulatedCrash: 'nginx:fails' };

/**
 * Writes `demo.yaml` and its stacks if the directory has no spec file and it is certain that no cluster exists. Returns
 * the introductory lines to print: which provider was chosen, why, and what to try.
 */
export async function writeDemo(options: DemoOptions): Promise<readonly string[]> {
  const { paths, displayPath, probe, findExisting, program = 'skep' } = options;
  const specsDir = paths.specs;
  const files = await readSpecDirectory(specsDir);
  if (files.length > 0) {
    const names = files.flatMap(({ documents }) => documents.map((document) => describeSpec(document)));
    return [`Declared in ${printable(displayPath)}: ${printable(nameList(names) || 'nothing yet')}.`];
  }
  // The spec files may have been lost by accident. Adding a new spec would make their removal look deliberate.
  const { clusters: existing, listError } = await findExisting();
  if (existing.length > 0) {
    return [
      `No file in ${printable(displayPath)} declares a cluster, but these clusters exist: ${printable(nameList(existing))}. To retain them, restore their spec files. No demo was written.`,
    ];
  }
  if (listError !== null) {
    return [
      `No demo was written: the local Docker engine may have existing clusters, but skep cannot query it (${printable(listError)}).`,
      `Start Docker and run this again. Without Docker: ${SKEP.upSimulated()}`,
    ];
  }
  const environment = await probe();
  const isSimulated = 'reason' in environment;
  const stacks = isSimulated ? SIMULATED_STACKS : LOCAL_STACKS;
  // An earlier demo may have left a compose file that the user has edited.
  for (const { path, compose } of stacks)
    await createFile(join(specsDir, path), compose).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'EEXIST') throw error;
    });
  await replaceFile(join(specsDir, 'demo.yaml'), withEditorComment(await demoText(environment, stacks), paths));
  await writeEditorSchema(paths);
  const file = printable(`${displayPath}/demo.yaml`);
  return [
    ...describeEnvironment(environment).map(printable),
    `Wrote ${file}: 1 manager, 2 workers and the stack ${nameList(stacks.map(({ name }) => name))}.`,
    '',
    'When the nodes are ready, try these in a second terminal:',
    ...suggestions(environment).map(([title, command]) => `  ${title.padEnd(21)}${command.replace(/^skep/, program)}`),
    '',
  ];
}

/** Typed in this order, they leave the cluster healthy. A rolled-back stack is not healthy until its file is fixed. */
function suggestions(environment: DemoEnvironment): readonly (readonly [title: string, command: string])[] {
  const isSimulated = 'reason' in environment;
  const upgrade = isSimulated
    ? SKEP.update('demo', 'engine.version', DOCKER_VERSIONS.after)
    : SKEP.update('demo', 'local.image', UPGRADED_IMAGE);
  return [
    ['Scale a pool', SKEP.scale('demo', 'web', 3)],
    ['Lose a node', isSimulated ? SKEP.crash('demo') : ON_SERVER.crashLocalNode('demo', 'web')],
    ['Roll out an upgrade', upgrade],
    ['List the services', SKEP.ps('demo')],
    ['Ship a version', SKEP.setImage('demo', WEB_SERVICE, WEB_IMAGES.next)],
    ['Ship a broken one', SKEP.setImage('demo', WEB_SERVICE, WEB_IMAGES[isSimulated ? 'simulatedCrash' : 'crash'])],
    ['Diagnose it', SKEP.explain('demo', WEB_SERVICE)],
    ['Go back', SKEP.rollback('demo')],
    ['Fix the file', SKEP.setImage('demo', WEB_SERVICE, WEB_IMAGES.next)],
  ];
}

function describeSpec({
  name,
  spec,
}: {
  readonly name: string | null;
  readonly spec: { spec: { provider: string } } | null;
}): string {
  return `${name ?? 'an unnamed spec'} (${spec?.spec.provider ?? 'with errors'})`;
}

function describeEnvironment(environment: DemoEnvironment): readonly string[] {
  if ('reason' in environment) {
    return ['Provider: simulated. No real resources are created.', `Why: ${environment.reason}`];
  }
  return [
    'Provider: local. Nodes are containers on the local Docker engine, which is reachable and can run them.',
    `Engine: ${environment.engine}.`,
    `Node image: ${environment.imageOrigin}.`,
    `Cost: ${environment.cost}.`,
  ];
}

async function demoText(environment: DemoEnvironment, stacks: readonly DemoStack[]): Promise<string> {
  const { stringify } = await import('yaml');
  const provider =
    'reason' in environment
      ? 'simulated # creates no real resources; with a Docker engine, use local'
      : 'local # containers on the local Docker engine';
  const fields =
    'reason' in environment
      ? { engine: { version: DOCKER_VERSIONS.before } }
      : { local: { image: environment.image, ...environment.local } };
  const extraYaml = stringify(fields, { lineWidth: 0 }).replace(/^(?=.)/gm, '  ');
  const stackYaml = ({ name, path }: DemoStack): string =>
    `    - name: ${name}\n      format: Compose\n      compose: [${path}]\n`;
  return `# skep wrote this example because the directory was empty. Edit it, and skep applies the change.
apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata:
  name: demo
spec:
  provider: ${provider}
  managers:
    count: 1 # 1, 3, 5 or 7
  workers:
    - name: web
      count: 2 # change this number, save, and watch
  rollout:
    settle: 5s # the default is 30s
  stacks:
${stacks.map(stackYaml).join('')}${extraYaml}# If you delete this file, skep deletes the cluster 30 seconds later.
`;
}
