import type { FileAccess } from '../../controller/loop/file-access.ts';
import type { DiskAccess } from '../../controller/store/disk.ts';
import type { LocatedLease } from '../../model/lease.ts';
import type { SimulatedProcess } from '../process.ts';
import type { Simulation } from '../simulation.ts';

/**
 * Per-process wrappers for the files, disk and lease. Every call goes through the process and is subject to fault
 * injection.
 */

export function filesOf({ tree: { files } }: Simulation, process: SimulatedProcess): FileAccess {
  return {
    readdir: (path) => process.through('files.readdir', () => files.readdir(path)),
    stat: (path) => process.through('files.stat', () => files.stat(path)),
    realpath: (path) => process.through('files.realpath', () => files.realpath(path)),
    readFile: (path, max) => process.through('files.readFile', () => files.readFile(path, max)),
  };
}

export function diskOf(sim: Simulation, process: SimulatedProcess): DiskAccess {
  const { disk } = sim.tree;
  async function write(path: string, text: string): Promise<void> {
    const fault = sim.faults.take('disk.write', false);
    if (fault && fault.how !== 'lose') throw Object.assign(new Error('no space'), { code: 'ENOSPC' });
    await disk.write(path, text);
    sim.record({ kind: 'status', at: sim.clock.monotonic(), by: process.id, path, text });
    if (fault) throw Object.assign(new Error('input/output error'), { code: 'EIO' });
  }
  return {
    mkdir: (path) => process.through('disk.mkdir', () => disk.mkdir(path)),
    readdir: (path) => process.through('disk.readdir', () => disk.readdir(path)),
    readText: (path) => process.through('disk.readText', () => disk.readText(path)),
    size: (path) => process.through('disk.size', () => disk.size(path)),
    write: (path, text) => process.through('disk.write', () => write(path, text)),
    rename: (from, to) => process.through('disk.rename', () => disk.rename(from, to)),
    remove: (path) => process.through('disk.remove', () => disk.remove(path)),
    removeTemporaryFiles: (directory) => process.through('disk.tidy', () => disk.removeTemporaryFiles(directory)),
  };
}

/** A lease store that may be slow, fail or lose responses. An aborted write may still take effect. */
export function leaseOf(sim: Simulation, process: SimulatedProcess): LocatedLease {
  const store = sim.lease.open();
  async function withFault<T>(method: string, call: () => Promise<T>): Promise<T> {
    const fault = sim.faults.take(method, false);
    if (fault?.how === 'late') await sim.clock.sleep(fault.ms);
    else if (fault && fault.how !== 'lose') throw new Error('the store is down');
    const result = await call();
    if (fault?.how === 'lose') throw new Error('the response was lost');
    return result;
  }
  const neverAborted = new AbortController().signal;
  return {
    isInPlace: store.isInPlace,
    storeId: store.storeId,
    read: () => process.through('lease.read', () => withFault('lease.read', () => store.read(neverAborted))),
    swap: (expected, next) =>
      process.through('lease.swap', () => withFault('lease.swap', () => store.swap(expected, next, neverAborted))),
  };
}
