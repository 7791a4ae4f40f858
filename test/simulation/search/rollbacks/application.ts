import { withUpdateOrders } from '../../../../src/compose/translate/update-order.ts';
import { sha256 } from '../../../../src/model/hash.ts';
import { isShippedImage, shippedImageName } from '../../../../src/model/shipped-images.ts';
import { FORMAT_FIELD } from '../../../../src/model/stack.ts';
import { LABEL } from '../../../../src/model/swarm/labels.ts';
import { isEngineUp, machineOfNode } from '../../../../src/providers/simulated/reach.ts';
import { matchesServiceSpec, ownExitOf } from '../../../../src/providers/simulated/workload.ts';
import type { World, WorldSwarm } from '../../../../src/providers/simulated/world.ts';
import { translated } from '../edits/application.ts';

/** A web application with a database and a migration. The tag of a bad release says how it fails. */

/**
 * - `fails`: its tasks do not start, and Docker pauses the update. `reverts`: Docker rolls it back instead.
 * - `not-ready` and `not-listening`: its tasks never pass their health check.
 * - `crashes`: its tasks exit after a while.
 * - `sick`: it is healthy for Docker, and responds with 500.
 */
export const NEVER_HEALTHY_TAGS = ['fails', 'not-ready', 'not-listening'] as const;
const BAD_TAGS = [...NEVER_HEALTHY_TAGS, 'reverts', 'crashes', 'sick'] as const;
type Version = { readonly tag: (typeof BAD_TAGS)[number] | `${number}`; readonly revision: number };

export interface Release {
  readonly db: string;
  /** True: `skep deploy` has built the application's images, which no registry has, and has read their `VOLUME`s. */
  readonly isBuilt?: true;
  readonly web: Version;
  readonly api: Version;
  /** In edition 2: a worker that writes uploads, and an application with SQLite. Both stop their old task first. */
  readonly worker?: Version;
  readonly notes?: Version;
  /** The job has the version of `web`, as in the manual. */
  readonly migration?: {
    readonly fails: boolean;
    readonly isCompatible: boolean;
    readonly backsUpFirst: boolean;
  };
}

export const SITE = 'http://alpha.test/shop_web/sick';
export const DATA = 'orders';
const PG_DIRECTORY = '/var/lib/postgresql/data';

/** The simulation runs the other bad versions by their tag, which a built image does not have. */
const BUILT_TAGS = ['1', '2', '3', '4', '5', 'fails', 'reverts', 'crashes'];
/** By the name that the image would have in a registry. */
const BUILT_IMAGES = new Map(
  ['web', 'api', 'worker', 'notes', 'migrate']
    .flatMap((name) => BUILT_TAGS.map((tag) => `${name}:${tag}`))
    .map((image) => [image, shippedImageName('shop', 'amd64', sha256(image))]),
);

/** Whether the image, built or not, is of a version with this tag. */
export const hasTag = (image: string | undefined, tag: string): boolean =>
  ([...BUILT_IMAGES].find(([, built]) => built === image)?.[0] ?? image ?? '').endsWith(`:${tag}`);

const imagesIn = (file: string): readonly string[] =>
  Object.values<{ readonly image: string }>(JSON.parse(file).services).map(({ image }) => image);

export const builtImagesOf = (release: Release): readonly string[] => imagesIn(render(release)).filter(isShippedImage);

/** What the loader makes of an application that leaves its volume to its image, whose `VOLUME` the entry lists. */
function withImageVolume() {
  const project = { services: { notes: { image: 'notes' } } };
  const entry = { edition: 2 as const, imageVolumes: { notes: ['/files'] } };
  const { services, volumes } = JSON.parse(translated('shop', project, [], entry));
  return { mounts: services.notes.volumes, labels: services.notes.deploy.labels, volumes };
}

/** The stack's file, in the format of `docker stack config`. In edition 2, `web` and `api` start their new tasks first. */
export function render({ db, isBuilt, web, api, worker, notes, migration }: Release, edition = 1): string {
  const role = { data: DATA, use: 'server', target: PG_DIRECTORY, key: DATA, unsaved: 'false' };
  const imageOf = (name: string, tag: string | number): string =>
    (isBuilt && BUILT_IMAGES.get(`${name}:${tag}`)) || `${name}:${tag}`;
  const failureOf = (tag: string) => isBuilt && tag === 'fails' && { [LABEL.simulated]: tag };
  const app = (name: string, { tag, revision }: Version) => ({
    image: imageOf(name, tag),
    environment: { REVISION: String(revision) },
    ...(edition === 2 && { healthcheck: { test: ['CMD', 'true'] } }),
    deploy: {
      replicas: 2,
      ...(failureOf(tag) && { labels: failureOf(tag) }),
      ...(tag === 'reverts' && {
        labels: { 'skep.simulated': 'fails' },
        update_config: { failure_action: 'rollback' },
      }),
    },
  });
  const migrate = migration && {
    image: imageOf('migrate', migration.fails ? 'fails' : web.revision),
    depends_on: ['db'],
    deploy: {
      mode: 'replicated-job',
      restart_policy: { condition: 'none' },
      labels: {
        ...(migration.fails && failureOf('fails')),
        ...(migration.isCompatible && { 'skep.backward-compatible': 'true' }),
        ...(migration.backsUpFirst && { 'skep.backup-first': 'db' }),
      },
    },
  };
  const withVolume = (name: string, { tag, revision }: Version, labels: object = {}) => ({
    image: imageOf(name, tag),
    environment: { REVISION: String(revision) },
    volumes: [{ type: 'volume', source: name, target: '/files' }],
    depends_on: [migrate ? 'migrate' : 'db'],
    deploy: { labels: { [LABEL.data]: 'home', ...failureOf(tag), ...labels } },
  });
  const ofImage = notes && isBuilt ? withImageVolume() : undefined;
  const services = {
    db: {
      image: db,
      labels: role,
      volumes: [{ type: 'volume', source: DATA, target: PG_DIRECTORY }],
      deploy: { labels: { 'skep.data': 'home' }, placement: { constraints: ['node.role==worker'] } },
    },
    migrate,
    web: { ...app('web', web), depends_on: [migrate ? 'migrate' : 'db'] },
    api: app('api', api),
    worker: worker && withVolume('worker', worker, { [LABEL.plainFiles]: 'true' }),
    // It answers requests and has a health check, so only its volume keeps its new task from starting first.
    notes: notes && {
      ...withVolume('notes', notes, ofImage?.labels),
      ...(ofImage && { volumes: ofImage.mounts }),
      ports: [{ target: 80, published: 8080 }],
      healthcheck: { test: ['CMD', 'wget', 'http://127.0.0.1/'] },
    },
  };
  const volumes = { [DATA]: {}, worker: worker && {}, ...(ofImage?.volumes ?? { notes: notes && {} }) };
  const text = JSON.stringify({ services, volumes });
  return edition === 2 ? inEdition2(text) : text;
}

/** Adds what the translation of edition 2 would. */
export function inEdition2(text: string): string {
  const file = withUpdateOrders(JSON.parse(text), {});
  // Without this label, each release would be held as a switch to `format: Compose`.
  const label = { [LABEL.fields]: JSON.stringify({ [FORMAT_FIELD]: 'Compose' }) };
  const labelled = Object.entries(file.services).map(([key, { deploy, ...service }]) => [
    key,
    { ...service, deploy: { ...deploy, labels: { ...deploy?.labels, ...label } } },
  ]);
  return JSON.stringify({ ...file, services: Object.fromEntries(labelled) });
}

export const isBad = (file: string): boolean =>
  imagesIn(file).some((image) => ownExitOf({ image })?.code || BAD_TAGS.some((tag) => hasTag(image, tag)));

/** The node of the database, if a client can reach it there. */
export function databaseNodeOf(world: World) {
  const [swarm] = world.swarms;
  const db = swarm?.services.find(({ name }) => name === 'shop_db');
  // After a restore on another node, the old task still runs behind the partition.
  const machines = swarm?.tasks.flatMap(({ service, state, node }) =>
    service === db?.id && state === 'running' && node ? (machineOfNode(world, node) ?? []) : [],
  );
  return machines?.find((machine) => isEngineUp(machine) && machine.island === null)?.id;
}

/** The tasks that exit now: those of a crashing release, and those of `web` while it cannot reach its database. */
export function exitingTasksOf(world: World): WorldSwarm['tasks'] {
  const { services = [], tasks = [] } = world.swarms[0] ?? {};
  const isDatabaseDown = services.some(({ name }) => name === 'shop_db') && !databaseNodeOf(world);
  const exiting = services.filter(
    ({ name, image }) => hasTag(image, 'crashes') || (name === 'shop_web' && isDatabaseDown),
  );
  return tasks.filter(
    (task) =>
      task.state === 'running' &&
      task.desired === 'running' &&
      exiting.some((service) => service.id === task.service && matchesServiceSpec(task, service)),
  );
}
