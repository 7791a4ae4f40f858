import { posix } from 'node:path';
import { isMap, isScalar, isSeq, parseDocument } from 'yaml';
import { withBuiltImages } from '../../compose/built-images.ts';
import { isWithin } from '../../compose/project/entries.ts';
import type { ComposeMount } from '../../compose/project/schema.ts';
import { projectPathOf } from '../../compose/translate/content.ts';
import { type ComposeResources, composeProjectsOf } from '../../model/compose-project.ts';
import { masksSource } from '../../model/data/source-mask.ts';
import { digestAmong, hasDigest, splitImage } from '../../model/image-reference.ts';
import type { DeployDraft } from './deploy-plan.ts';

/** Works out the override with which a stack continues on the data and images of a project that runs under Compose. */

export interface ComposeContainer {
  readonly node: string;
  readonly project: string;
  readonly service: string;
  /** As the Compose file named it. */
  readonly image: string;
  /** Each as `REPOSITORY@DIGEST`. */
  readonly digests: readonly string[];
  /** `source` is a volume's name or a path on the node. */
  readonly mounts: readonly { readonly type: string; readonly source: string; readonly target: string }[];
}

export interface ComposeObjects extends ComposeResources {
  readonly containers: readonly ComposeContainer[];
}

export interface Takeover {
  readonly project: string;
  readonly node: string;
  readonly services: ReadonlyMap<string, { readonly image: string | null; readonly mounts: readonly KeptMount[] }>;
  /** Existing volumes, by their key in the file. */
  readonly volumes: ReadonlyMap<string, string>;
  /** The paths in the project whose directories on the node stay in use. */
  readonly keptPaths: readonly string[];
  /** The writable binds that get the project's files instead of those on the node. */
  readonly replacedPaths: readonly string[];
  /** The mount points of anonymous volumes that get the image's files instead, each as `SERVICE:PATH`. */
  readonly imagePaths: readonly string[];
}

interface KeptMount {
  readonly source: string;
  readonly target: string;
  readonly isReadOnly: boolean;
}

type Draft = Pick<DeployDraft, 'loaded' | 'data' | 'builds'> & {
  readonly project: Pick<DeployDraft['project'], 'name' | 'read'>;
};

function volumeNameOf(key: string, { project, loaded }: Draft): string {
  const { name, external } = loaded.volumes.get(key)?.value ?? {};
  return name ?? (external ? key : `${project.name}_${key}`);
}

/** Empty unless the stack's application is one project on one node, because skep cannot tell whose data is meant. */
function containersOf(draft: Draft, found: ComposeObjects): readonly ComposeContainer[] {
  const { project, loaded } = draft;
  const volumes = [...loaded.volumes.keys()].map((key) => volumeNameOf(key, draft));
  const projects = composeProjectsOf({ name: project.name, services: [...loaded.services.keys()], volumes }, found);
  const containers = found.containers.filter((each) => projects.includes(each.project));
  return new Set(containers.map((each) => `${each.node} ${each.project}`)).size === 1 ? containers : [];
}

/** Null if there is no such project. */
export function planTakeover(draft: Draft, found: ComposeObjects): Takeover | null {
  const { project, builds, data } = draft;
  const loaded = withBuiltImages(draft.loaded, { name: project.name, built: builds.built, data: [...data.paths] });
  const containers = containersOf(draft, found);
  const [first] = containers;
  if (!first) return null;
  const show = (path: string): string => projectPathOf(path, { project: loaded });
  const binds = [...loaded.services.values()].flatMap(({ value }) => value.volumes ?? []);
  // A file that only the node has, such as a SQLite database, is data too.
  const dataSources = binds.flatMap(({ source = '', isRelative, read_only: isReadOnly }) =>
    isRelative && (draft.data.paths.includes(show(source)) || (!isReadOnly && project.read(source).kind === 'missing'))
      ? source
      : [],
  );
  const isData = (source: string): boolean =>
    dataSources.some((path) => isWithin(path, source)) ||
    draft.data.paths.some((path) => show(source).startsWith(`${path}/`));
  const services = new Map<string, { image: string | null; mounts: KeptMount[] }>();
  const volumes = new Map<string, string>();
  const keptPaths = new Set<string>();
  const replacedPaths = new Set<string>();
  const imagePaths = new Set<string>();
  const declaredAt = (key: string, target: string): Partial<ComposeMount> =>
    loaded.services.get(key)?.value.volumes?.find((each) => isSameTarget(each.target, target)) ?? {};
  const nodeBinds = new Map(
    containers.flatMap(({ service, mounts }) =>
      mounts.flatMap((mount) => (mount.type === 'bind' ? [[declaredAt(service, mount.target).source, mount]] : [])),
    ),
  );

  for (const [key, { value: service }] of loaded.services) {
    const container = containers.find((each) => each.service === key);
    const mounted = container?.mounts ?? [];
    // A new service, or a job whose container is gone, shares the directory that the others keep.
    const shared = (service.volumes ?? []).flatMap(({ source, target, isRelative }) => {
      const bind = isRelative && nodeBinds.get(source);
      return bind && !mounted.some((each) => isSameTarget(each.target, target)) ? { ...bind, target } : [];
    });
    const droppedBinds = mounted.flatMap(({ type, target }) =>
      type === 'bind' && !declaredAt(key, target).type ? target : [],
    );
    const mounts: KeptMount[] = [];
    for (const { type, source, target } of [...mounted, ...shared]) {
      const declared = declaredAt(key, target);
      const mount = { target: declared.target ?? target, isReadOnly: declared.read_only === true };
      const isAnonymous = type === 'volume' && !declared.source && /^[0-9a-f]{64}$/.test(source);
      if (type === 'bind' && declared.isRelative && declared.source) {
        if (isData(declared.source)) mounts.push({ ...mount, source });
        if (isData(declared.source)) keptPaths.add(show(declared.source));
        else if (!mount.isReadOnly) replacedPaths.add(show(declared.source));
      } else if (type === 'volume' && declared.type === 'volume' && declared.source) {
        if (volumeNameOf(declared.source, draft) !== source) volumes.set(declared.source, source);
      } else if (isAnonymous && !declared.type && masksSource(target, droppedBinds)) imagePaths.add(`${key}:${target}`);
      else if (isAnonymous) {
        const volume = `${key}${target.replace(/[^a-zA-Z\d]+/g, '_')}`;
        volumes.set(volume, source);
        mounts.push({ ...mount, source: volume });
      }
    }
    // A service without `build` may use another's image, and one with `build` may pull the vendor's.
    const isPulled = service.image !== undefined && !Object.hasOwn(draft.builds.built, key);
    const image = container && isPulled ? pinnedImage(container, service.image) : null;
    if (image !== null || mounts.length > 0) services.set(key, { image, mounts });
  }
  const paths = { keptPaths: [...keptPaths], replacedPaths: [...replacedPaths], imagePaths: [...imagePaths] };
  return { project: first.project, node: first.node, services, volumes, ...paths };
}

const isSameTarget = (a: string, b: string): boolean => posix.resolve('/', a) === posix.resolve('/', b);

/** Null if the declared image is the one that runs. Nodes pull `latest` again, which could upgrade a database. */
function pinnedImage({ image, digests }: ComposeContainer, declared: string | undefined): string | null {
  if (hasDigest(declared ?? '')) return null;
  const { name, tag = 'latest' } = splitImage(image);
  const digest = hasDigest(image) ? undefined : digestAmong(digests, image);
  if (tag === 'latest' && digest) return `${name}:latest@${digest}`;
  return declared === image ? null : image;
}

/** Adds the takeover to the text of an override file, which may be empty. Preserves its other content and comments. */
export function withTakeover(text: string, { node, services, volumes }: Takeover): string {
  const document = parseDocument(text, { merge: true });
  const escaped = (value: string): string => value.replaceAll('$', () => '$$');
  /** Replaces an alias or an empty value by a collection of its own, so that an edit changes nothing else. */
  function own(path: readonly string[], empty: object) {
    for (let depth = 1; depth <= path.length; depth++) {
      const prefix = path.slice(0, depth);
      const found = document.getIn(path.slice(0, depth), true);
      if (isMap(found) || isSeq(found)) continue;
      const value = prefix.reduce((parent, key) => parent?.[key], document.toJS());
      document.setIn(prefix, document.createNode(value ?? (depth === path.length ? empty : {})));
    }
    return document.getIn(path, true);
  }
  if (!isMap(document.contents)) document.contents = document.createNode({}) as never;
  for (const [key, { image, mounts }] of services) {
    own(['services', key], {});
    if (image !== null) {
      const pinned = document.createNode(image);
      pinned.comment = ' the version that ran under Compose: remove this line to change it';
      document.setIn(['services', key, 'image'], pinned);
    }
    if (mounts.length === 0) continue;
    const list = own(['services', key, 'volumes'], []);
    for (const { source, target, isReadOnly } of mounts) {
      const hasTarget = (item: unknown): boolean =>
        (isScalar(item) ? String(item.value).split(':').slice(0, 2).at(-1) : isMap(item) && item.get('target')) ===
        target;
      if (isSeq(list)) list.items = list.items.filter((item) => !hasTarget(item));
      document.addIn(['services', key, 'volumes'], escaped(`${source}:${target}${isReadOnly ? ':ro' : ''}`));
    }
    const constraints = ['services', key, 'deploy', 'placement', 'constraints'];
    if (!String(own(constraints, [])).includes(`"node.hostname==${node}"`))
      document.addIn(constraints, `node.hostname==${node}`);
  }
  for (const [key, name] of volumes) {
    own(['volumes'], {});
    document.setIn(['volumes', key], document.createNode({ external: true, name }, { flow: true }));
  }
  return document.toString({ lineWidth: 0 });
}
