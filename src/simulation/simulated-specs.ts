import type { ClusterName } from '../model/ids.ts';
import { PATHS, type Simulation } from './simulation.ts';

/** The specs directory, modelled as a git checkout. Each new commit replaces the whole tree. */
export interface SimulatedSpecs {
  /** A file's content in the latest version, or null if the file does not exist. */
  text(path: string): string | null;
  /** The paths of all files in the newest version. */
  paths(): readonly string[];
  set(path: string, text: string | null): void;
  /** Reverts the last change. */
  undo(): void;
  /** Checks out an older commit, or the latest if null. */
  checkOut(stepsBack: number | null): void;
  /** Checks out a branch that forked before the newest version and lacks this file. */
  checkOutWithout(path: string): void;
  /** Writes into a file in place, without a commit and without replacing the checkout. */
  writeInPlace(path: string, text: string): void;
  /** Truncates a file. */
  wipe(path: string): void;
  readonly directory: {
    vanish(): void;
    /** @param inside empties only the subdirectory with the cluster specs, if there is one */
    empty(inside: boolean): void;
    /** Simulates a lost mount, which leaves a different, empty directory in its place. */
    unmount(inside: boolean): void;
    deny(): void;
    /** Undoes any directory fault. */
    restore(): void;
  };
}

type Files = Readonly<Record<string, string>>;
interface Version {
  readonly files: Files;
  /** The parent version's number. Null for the root commit. */
  readonly parent: number | null;
}

/** Later versions have higher hashes, which S23 relies on. */
const hashOf = (version: number): string => version.toString(16).padStart(40, '0');

/** @param folder the subdirectory with the cluster specs, or null for the specs directory itself */
export function createSimulatedSpecs(sim: Simulation, first: Files, folder: string | null): SimulatedSpecs {
  const { tree, clock, commits, watchers } = sim;
  const versions: Version[] = [];
  /** The numbers of the newest version and of the one that is checked out. */
  let newest = 0;
  let checkedOut = 0;
  let swaps = 0;
  const removals = createRemovals();
  /** Clusters whose spec is missing in a way that a controller cannot distinguish from a removal. */
  let apparentlyRemoved: readonly ClusterName[] = [];
  /** Clusters whose spec is in the directory. `seenIn` has the version in which a controller last saw each spec. */
  let names: readonly ClusterName[] = [];
  const seenIn = new Map<ClusterName, number>();
  const inside = folder === null ? '' : `/${folder}`;
  const checkoutPath = (): string => `/checkouts/${swaps}`;
  const filesOf = (version: number): Files => versions[version]?.files ?? {};

  function add(version: Version): number {
    const number = versions.push(version) - 1;
    commits.set(hashOf(number), version.parent === null ? null : hashOf(version.parent));
    return number;
  }
  function checkOutVersion(version: number, files = filesOf(version)): void {
    recordSeenSpecs();
    checkedOut = version;
    swaps += 1;
    tree.put(`${checkoutPath()}/.git/HEAD`, hashOf(version));
    for (const [path, text] of Object.entries(files)) tree.put(`${checkoutPath()}${inside}/${path}`, text);
    tree.link(PATHS.specs, checkoutPath());
    tree.drop(`/checkouts/${swaps - 1}`);
    apparentlyRemoved = files !== filesOf(version) ? lostUnseen(version) : version !== newest ? lostBy(version) : [];
    emitFilesChanged(files);
  }
  function recordSeenSpecs(): void {
    if (!tree.wasRead(`${checkoutPath()}/.git/HEAD`)) return;
    for (const name of names) seenIn.set(name, checkedOut);
  }
  const descends = (version: number | null, from: number): boolean =>
    version !== null && (version === from || descends(versions[version]?.parent ?? null, from));
  /**
   * Clusters whose spec is missing from this version, although it descends from the version in which a controller last
   * saw the spec.
   */
  function lostBy(version: number): readonly ClusterName[] {
    const remaining = new Set(namesOf(filesOf(version)));
    return [...seenIn].flatMap(([name, from]) => (!remaining.has(name) && descends(version, from) ? [name] : []));
  }
  /**
   * The only cluster of an emptied version that no controller has seen. To a controller, that commit removed the spec.
   */
  function lostUnseen(version: number): readonly ClusterName[] {
    const names = [...new Set(namesOf(filesOf(version)))];
    return names.length === 1 && names.every((name) => seenIn.get(name) !== version) ? names : [];
  }
  function emitFilesChanged(files: Files | null): void {
    recordSeenSpecs();
    names = namesOf(files ?? {});
    const removed = [...removals.names(), ...apparentlyRemoved];
    sim.record({ kind: 'files', at: clock.monotonic(), names, removed, vanished: files === null });
    for (const hint of [...watchers]) hint();
  }
  function commit(files: Files): void {
    removals.track(filesOf(newest), files);
    newest = add({ files, parent: newest });
    checkOutVersion(newest);
  }
  add({ files: first, parent: null });
  removals.track({}, first);
  checkOutVersion(newest);

  return {
    text: (path) => filesOf(newest)[path] ?? null,
    paths: () => Object.keys(filesOf(newest)).sort(),
    set(path, text) {
      const { [path]: _, ...others } = filesOf(newest);
      commit(text === null ? others : { ...others, [path]: text });
    },
    undo: () => commit(filesOf(versions[newest]?.parent ?? newest)),
    checkOut(stepsBack) {
      let version = newest;
      for (let steps = stepsBack ?? 0; steps > 0; steps -= 1) version = versions[version]?.parent ?? version;
      checkOutVersion(version);
    },
    checkOutWithout(path) {
      const { [path]: _, ...files } = filesOf(newest);
      checkOutVersion(add({ files, parent: versions[newest]?.parent ?? null }));
    },
    writeInPlace(path, text) {
      tree.put(`${PATHS.specs}${inside}/${path}`, text);
      for (const hint of [...watchers]) hint();
    },
    wipe(path) {
      const { [path]: _, ...files } = filesOf(checkedOut);
      tree.put(`${PATHS.specs}${inside}/${path}`, '');
      emitFilesChanged(files);
    },
    directory: {
      vanish() {
        tree.drop(PATHS.specs);
        emitFilesChanged(null);
      },
      empty(isInside) {
        if (!isInside) return checkOutVersion(checkedOut, {});
        // If the directory remains and had only one spec, that file could have been deleted manually.
        const lost = [...new Set(namesOf(filesOf(checkedOut)))];
        apparentlyRemoved = lost.length === 1 ? lost : [];
        for (const path of Object.keys(filesOf(checkedOut))) tree.drop(`${checkoutPath()}${inside}/${path}`);
        emitFilesChanged({});
      },
      unmount(isInside) {
        const mount = isInside ? `${checkoutPath()}${inside}` : checkoutPath();
        tree.drop(mount);
        tree.put(`${mount}/lost+found`, '');
        emitFilesChanged({});
      },
      deny() {
        tree.denied.add(PATHS.specs);
        for (const hint of [...watchers]) hint();
      },
      restore() {
        tree.denied.clear();
        checkOutVersion(checkedOut);
      },
    },
  };
}

/** Tracks clusters whose spec was removed: its file is gone, and no other file contains it. */
function createRemovals() {
  const clustersByPath = new Map<string, Set<ClusterName>>();
  const removed = new Set<ClusterName>();
  return {
    track(before: Files, after: Files): void {
      for (const [path, text] of Object.entries(after)) {
        clustersByPath.set(path, new Set([...(clustersByPath.get(path) ?? []), ...namesIn(text)]));
      }
      for (const path of Object.keys(before))
        if (!(path in after)) for (const name of clustersByPath.get(path) ?? []) removed.add(name);
      for (const name of namesOf(after)) removed.delete(name);
    },
    names: (): readonly ClusterName[] => [...removed],
  };
}

const namesOf = (files: Files): ClusterName[] => Object.values(files).flatMap(namesIn);

/** The clusters named in a text. An unparsable spec counts too, since its author still intends that cluster. */
function namesIn(text: string): ClusterName[] {
  return [...text.matchAll(/"name":"([a-z0-9-]+)","labels":/g)].map(([, name]) => name as ClusterName);
}
