import { isAbsolute } from 'node:path';
import { volumeKeyOfPath } from '../../model/data/storage.ts';
import { sha256 } from '../../model/hash.ts';
import { isWithin } from '../project/entries.ts';
import type { Project } from '../project/load-project.ts';
import type { ComposeMount, ProjectService } from '../project/schema.ts';
import { parseBytes } from '../project/short-syntax.ts';
import { bindContent, type FileReferences, projectPathOf } from './content.ts';
import { NESTED_KEYS } from './keys.ts';
import {
  applyRules,
  compact,
  isGlobal,
  labelsOf,
  replicasOf,
  type ServiceContext,
  subjectOf,
  withoutTemplates,
} from './translation.ts';

/** A service's volumes, binds and temporary file systems. Pure. */

/** Through these, a task sees only the node on which it runs. */
const NODE_VIEW = /^\/((var\/)?run\/docker\.sock|proc|sys|)\/?$/;

/** Adds the files of relative binds to `references`. */
export function mountsOf(context: ServiceContext, references: FileReferences): readonly object[] {
  const { volumes = [], tmpfs = [], shm_size: shmSize } = context.service;
  const temporary = tmpfs
    .map((line) => line.split(/:(.*)/s))
    .map(([target = '', options = '']) => ({ target, options }));
  const targets = [...volumes, ...temporary].map(({ target }) => target);
  const ofImage = (context.translation.imageVolumes.get(context.key) ?? []).filter((path) => !targets.includes(path));
  const mounts = [
    ...volumes.map((mount) => mountOf(mount, targets, references, context)),
    ...ofImage.map((target) => ({ type: 'volume', source: anonymousVolume(target, context), target })),
    ...temporary.map(({ target, options }) => tmpfsOf(target, options.split(',').filter(Boolean), context)),
    shmSize && !targets.includes('/dev/shm') ? tmpfsOf('/dev/shm', [`size=${shmSize}`], context) : null,
  ];
  return mounts.flatMap((mount) => (mount ? [compact({ ...mount, target: withoutTemplates(mount.target) })] : []));
}

type StackMount = Readonly<Record<string, unknown>> & { readonly target: string };

function mountOf(
  mount: ComposeMount,
  targets: readonly string[],
  references: FileReferences,
  context: ServiceContext,
): StackMount | null {
  const { translation, refuse, warn } = context;
  const { type, source = '', target, read_only: isReadOnly, bind, tmpfs } = mount;
  const reject = (message: string): null => {
    refuse('volumes', message, target);
    return null;
  };
  applyRules(NESTED_KEYS["A service's mount"], mount, context, `volumes.${target}.`);
  if (!target.startsWith('/')) return reject('a mount point must be an absolute path');
  const common = { target, read_only: isReadOnly || undefined };
  if (type === 'tmpfs') {
    const options = [tmpfs?.size ? `size=${tmpfs.size}` : [], tmpfs?.mode ? `mode=${tmpfs.mode.toString(8)}` : []];
    return { ...tmpfsOf(target, options.flat(), context), ...common };
  }
  if (type === 'volume') {
    const key = source === '' ? anonymousVolume(target, context) : namedVolume(source, context);
    return { type, source: key, ...common, volume: mount.volume?.nocopy ? { nocopy: true } : undefined };
  }
  if (type !== 'bind') return reject(`a stack cannot have a mount of type ${type}: use a volume, a bind or a tmpfs`);
  if (mount.isRelative && translation.dataPaths.some((path) => isWithin(path, source)))
    return { type: 'volume', source: dataVolume(mount, context), ...common };
  // Like a bind, an empty file system hides the image's own files in that directory.
  if (mount.isRelative)
    return bindContent(mount, targets, references, context) ? { type: 'tmpfs', target, read_only: true } : null;
  if (!isAbsolute(source))
    return reject(
      'the source of a bind is empty, or in a home directory: use a path in the project, or an absolute path on the nodes',
    );
  checkNodeView(mount, context);
  if (bind?.selinux)
    warn('volumes', 'Swarm does not relabel a bind for SELinux: label the directory on the nodes', target);
  return { type, source: withoutTemplates(source), ...common, bind: compact({ propagation: bind?.propagation }) };
}

function checkNodeView(
  { source = '', target }: ComposeMount,
  { key, service, translation, warn }: ServiceContext,
): void {
  if (!NODE_VIEW.test(source) || isGlobal(service) || service.deploy?.placement?.constraints?.length) return;
  const { traefik } = translation;
  const risk = source.endsWith('.sock') ? ', and on a manager it controls the swarm' : '';
  // A constraint for the proxy alone, or a proxy on every node, does not bring its services to it.
  const remedy =
    traefik?.provider === 'docker' && traefik.readers.includes(key)
      ? 'on several nodes, constrain it and the services with Traefik labels to the same node'
      : 'add a placement constraint, or deploy.mode: global';
  warn('volumes', `a bind of ${source} shows only the node on which the task runs${risk}: ${remedy}`, target);
}

/** Whether a service mounts the declared volume with this key. One that none mounts is not deployed, so its name is free. */
const isMountedVolume = (key: string, { services }: Project): boolean =>
  [...services.values()].some(({ value }) =>
    value.volumes?.some(({ type, source }) => type === 'volume' && source === key),
  );

function namedVolume(key: string, context: ServiceContext): string {
  const { translation } = context;
  const volume = translation.project.volumes.get(key)?.value;
  if (!volume)
    context.refuse(
      'volumes',
      `volume ${key} is not declared under the top-level volumes: add it there, or for a directory write ./${key}`,
      key,
    );
  const { name, external, driver, driver_opts: options, labels } = volume ?? {};
  if (/\br?bind\b/.test(options?.o ?? '') && !isAbsolute(options?.device ?? ''))
    subjectOf(translation, 'volumes', key).refuse(
      'driver_opts.device',
      'the device of a bind must be an absolute path on the nodes',
    );
  const definition = external
    ? { name: name ?? key, external }
    : { name, driver, driver_opts: options, labels: labelsOf(labels) };
  translation.sections.volumes.set(key, compact(definition));
  return key;
}

/** Compose keeps an anonymous volume when it replaces a container, but Swarm deletes it with each task. */
function anonymousVolume(
  target: string,
  { key: service, service: definition, translation, refuse }: ServiceContext,
): string {
  const key = `${service}_${volumeKeyOfPath(target)}`;
  if (isMountedVolume(key, translation.project) || translation.sections.volumes.has(key))
    refuse(
      'volumes',
      `the volume at ${target} would get the name ${key}, which another one has: give it a name`,
      target,
    );
  const isPerReplica = (replicasOf(definition) ?? 1) > 1;
  translation.sections.volumes.set(key, isPerReplica ? { name: `${translation.stack}_${key}-{{.Task.Slot}}` } : {});
  return key;
}

/** The key of the volume that replaces a data directory. */
const dataVolumeKeyOf = (projectPath: string): string => volumeKeyOfPath(projectPath) || 'project';

function dataVolume(mount: ComposeMount, context: ServiceContext): string {
  const { source = '', target } = mount;
  const { translation, refuse } = context;
  const { project, reader, sections } = translation;
  const shown = projectPathOf(source, translation);
  const key = dataVolumeKeyOf(shown);
  const others = [...project.services.values()]
    .flatMap(({ value }) => value.volumes ?? [])
    .flatMap(({ source: other = '', isRelative }) => (isRelative && other !== source ? other : []))
    .filter((other) => translation.dataPaths.some((path) => isWithin(path, other)));
  const outer = others.find((other) => isWithin(other, source));
  const reject = (message: string): void => refuse('volumes', `${shown} ${message}`, target);
  if (reader.entry(source).kind === 'file')
    reject('is under data, but only a directory can become a volume: mount its directory instead');
  if (outer)
    reject(
      `is inside ${projectPathOf(outer, translation)}, but each becomes a volume of its own: mount only the outer one`,
    );
  if (
    isMountedVolume(key, project) ||
    others.some((other) => dataVolumeKeyOf(projectPathOf(other, translation)) === key)
  )
    reject(`would become the volume ${key}, which is the name of another one: rename either`);
  checkOwner(mount, shown, context);
  sections.volumes.set(key, {});
  return key;
}

const isRoot = ({ user = 'root' }: ProjectService): boolean => /^(root|0|)(:|$)/.test(user);

/** A directory has its owner on the host. A new volume has that of its mount point in the image, or belongs to root. */
function checkOwner(
  { source, target, read_only: isReadOnly }: ComposeMount,
  shown: string,
  context: ServiceContext,
): void {
  const { service, translation, warn } = context;
  const isPrepared = Object.keys(service.depends_on ?? {}).some((key) => {
    const other = translation.project.services.get(key)?.value;
    return other && isRoot(other) && other.volumes?.some((mount) => mount.source === source && !mount.read_only);
  });
  if (isReadOnly || isRoot(service) || isPrepared) return;
  warn(
    'volumes',
    "the volume belongs to root unless the image has its mount point, so the service's user may be unable to write: create that directory in the image with that owner, or run chown in a job that the service depends on",
    target,
    shown,
  );
}

/** The options that Docker sets by default. */
const TMPFS_DEFAULTS = ['rw', 'noexec', 'nosuid', 'nodev'];

/** A stack's tmpfs mount takes only a size, so any other option needs a volume of that type. */
function tmpfsOf(
  target: string,
  written: readonly string[],
  { key: service, translation }: ServiceContext,
): StackMount {
  const options = written.filter((option) => !TMPFS_DEFAULTS.includes(option));
  const size = /^size=(\d+[kmg]?)$/i.exec(options.join())?.[1];
  if (options.length === 0 || size)
    return { type: 'tmpfs', target, tmpfs: compact({ size: size && parseBytes(size) }) };
  // A volume keeps the options that it was created with, and two tasks that mount it would share its files.
  const key = `${service}_tmpfs-${sha256(`${target} ${options}`).slice(0, 8)}`;
  const flags = [...TMPFS_DEFAULTS.slice(1), ...options].join();
  translation.sections.volumes.set(key, {
    name: `${translation.stack}_${key}-{{.Task.Slot}}`,
    driver_opts: { type: 'tmpfs', device: 'tmpfs', o: flags },
  });
  return { type: 'volume', source: key, target, volume: { nocopy: true } };
}
