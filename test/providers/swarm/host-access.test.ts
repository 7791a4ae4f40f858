import { describe, expect, it } from 'vitest';
import type { Engine, EngineCall } from '../../../src/docker/engine.ts';
import { LABEL } from '../../../src/model/swarm/labels.ts';
import { hostMounts } from '../../../src/providers/swarm/data/host-access.ts';
import type { Job, JobContext } from '../../../src/providers/swarm/data/job.ts';
import type { Area } from '../../../src/providers/swarm/data/journal.ts';
import { discardJob } from '../../../src/providers/swarm/data/staging.ts';
import { swapJob } from '../../../src/providers/swarm/data/swap.ts';

const VOLUMES = '/var/lib/docker/volumes';
const inVolume = (volume: string) => ({ path: `${VOLUMES}/${volume}/_data`, volume, isSibling: false });
const sibling = (path: string) => ({ path, volume: 'skep-replaced-1', isSibling: true });
const COMMON = { type: 'directory', isNew: false } as const;
const AREAS: readonly Area[] = [
  { ...COMMON, source: 'pg', live: inVolume('pg').path, staged: inVolume('skep-staged-0'), replaced: inVolume('old') },
  {
    ...COMMON,
    source: '/srv/app/up',
    live: '/srv/app/up',
    staged: sibling('/srv/app/.skep_s'),
    replaced: sibling('/srv/app/up.skep_r'),
  },
];

/** A node that has the journal of the restore `_1`. */
function aContext(): JobContext {
  const Labels = { [LABEL.restore]: JSON.stringify({ service: 'db', mark: '_1', areas: AREAS }) };
  const journal = { Name: 'skep-restore-db_1', Mountpoint: inVolume('skep-restore-db_1').path, Labels };
  const call = async ({ path }: EngineCall) => (path === '/volumes' ? { Volumes: [journal] } : {});
  return { engine: { call } as unknown as Engine, service: 'db' } as JobContext;
}

const hostAccessOf = ({ mounts, hostConfig }: Job) => [...(mounts ?? []), ...((hostConfig?.Binds ?? []) as string[])];

describe('the scripts that move or delete data', () => {
  const RESTORE = [`${VOLUMES}:/host${VOLUMES}`, '/srv/app:/host/srv/app'];

  it("get Docker's volume directory and the parents of bind mounts, and not the node's root", async () => {
    expect(hostAccessOf(await swapJob({ kind: 'swap', sources: ['pg'], mark: '_1' }, aContext()))).toEqual(RESTORE);
    expect(hostAccessOf(await discardJob({ mark: '_1' }, aContext()))).toEqual(RESTORE);
  });

  it('get nothing of the node when the restore has no journal there', async () => {
    const undo = { kind: 'swap', sources: ['other'], mark: '_3', undoes: '_2' } as const;
    expect(hostAccessOf(await swapJob(undo, aContext()))).toEqual([]);
    expect(hostAccessOf(await discardJob({ mark: '_2' }, aContext()))).toEqual([]);
  });
});

describe('the mounts of host directories', () => {
  it('leave out a directory inside another one, so that renames between them work', () =>
    expect(hostMounts({ directories: ['/srv/a', '/srv', '/srv2'] }).hostConfig).toEqual({
      Binds: ['/srv:/host/srv', '/srv2:/host/srv2'],
    }));

  it('support a colon in a path', () =>
    expect(hostMounts({ directories: ['/srv/a:b'] })).toEqual({
      mounts: [{ Type: 'bind', Source: '/srv/a:b', Target: '/host/srv/a:b' }],
      hostConfig: { Binds: [] },
    }));

  it.each(['', '.', 'srv', '/srv/..'])('refuse the path "%s"', (path) =>
    expect(() => hostMounts({ directories: [path] })).toThrow('not a valid directory'),
  );

  it('are read-only for scripts that only inspect the node', () =>
    expect(hostMounts('read').mounts).toMatchObject([{ Source: '/', ReadOnly: true }]));
});
