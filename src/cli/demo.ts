import { join } from 'node:path';
import { SKEP } from '../model/commands.ts';
import { printable } from '../report/printable.ts';
import { nameList } from '../report/words.ts';
import { replaceFile } from './edit/replace-file.ts';
import { readSpecDirectory } from './files/spec-files.ts';
import type { ExistingClusters } from './live/existing-clusters.ts';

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
  readonly specsDir: string;
  /** A short form of `specsDir`, for display. */
  readonly shown: string;
  probe(): Promise<DemoEnvironment>;
  living(): Promise<ExistingClusters>;
}

/**
 * Writes `demo.yaml` if the directory has no spec file and it is certain that no cluster exists. Returns the
 * introductory lines to print: which provider was chosen, and why.
 */
export async function writeDemo({ specsDir, shown, probe, living }: DemoOptions): Promise<readonly string[]> {
  const files = await readSpecDirectory(specsDir);
  if (files.length > 0) {
    const names = files.flatMap(({ documents }) => documents.map((document) => describe(document)));
    return [`Declared in ${printable(shown)}: ${printable(nameList(names) || 'nothing yet')}.`];
  }
  // The spec files may have been lost by accident. Adding a new spec would make their removal look deliberate.
  const { clusters: lost, silent } = await living();
  if (lost.length > 0) {
    return [
      `No file in ${printable(shown)} declares a cluster, but these clusters exist: ${printable(nameList(lost))}. To retain them, restore their spec files. No demo was written.`,
    ];
  }
  if (silent !== null) {
    return [
      `No demo was written: the local Docker engine may have existing clusters, but skep cannot query it (${printable(silent)}).`,
      `Start Docker and run this again. Without Docker: ${SKEP.upSimulated()}`,
    ];
  }
  const world = await probe();
  await replaceFile(join(specsDir, 'demo.yaml'), await demoText(world));
  const file = printable(`${shown}/demo.yaml`);
  return [
    ...describeEnvironment(world).map(printable),
    `Wrote ${file}: 1 manager, 2 workers. Change a number in it, or delete it.`,
  ];
}

function describe({
  name,
  spec,
}: {
  readonly name: string | null;
  readonly spec: { spec: { provider: string } } | null;
}): string {
  return `${name ?? 'an unnamed spec'} (${spec?.spec.provider ?? 'with errors'})`;
}

function describeEnvironment(world: DemoEnvironment): readonly string[] {
  if ('reason' in world) {
    return ['World: simulated. No real resources are created.', `Why: ${world.reason}`];
  }
  return [
    'World: local. Nodes are containers on the local Docker engine, which is reachable and can run them.',
    `Engine: ${world.engine}.`,
    `Node image: ${world.imageOrigin}.`,
    `Cost: ${world.cost}.`,
  ];
}

async function demoText(world: DemoEnvironment): Promise<string> {
  const { stringify } = await import('yaml');
  const provider =
    'reason' in world
      ? 'simulated # creates no real resources; with a Docker engine, use local'
      : 'local # containers on the local Docker engine';
  const flags = 'reason' in world ? null : { local: { image: world.image, ...world.local } };
  const more = flags === null ? '' : stringify(flags, { lineWidth: 0 }).replace(/^(?=.)/gm, '  ');
  return `# Written because this directory was empty. It is yours: change it and watch.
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
${more}# Delete this file, and skep deletes the cluster half a minute later.
`;
}
