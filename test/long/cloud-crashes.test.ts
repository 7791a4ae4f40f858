import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { BARE_IMAGE, MACHINE_IMAGES, type Rented, rentFrom } from '../support/cloud/rented.ts';
import { followContainers } from '../support/engine/docker-events.ts';
import { containersOf, eventually, membersOf } from '../support/engine/docker-oracle.ts';
import {
  type ControllerProcess,
  createPlace,
  type Place,
  startController,
  startSkep,
} from '../support/kept-cluster/controller-process.ts';
import { killing } from '../support/kept-cluster/killing.ts';

const CLUSTER = 'rent';
/** Each machine runs systemd, cloud-init and an engine, and Docker is installed there first. */
const LIMIT_MS = 400_000;

describe('a swarm on machines from a cloud plugin', () => {
  let rented: Rented;
  let place: Place;
  let controller: ControllerProcess | null = null;

  beforeAll(async () => {
    place = await createPlace();
    rented = await rentFrom('cloud', CLUSTER, true);
  });
  afterAll(async () => {
    await controller?.stop();
    await rented?.down();
    await place?.remove();
  });

  const document = () => ({
    apiVersion: 'skep/v1alpha1',
    kind: 'ClusterSpec',
    metadata: { name: CLUSTER },
    spec: {
      provider: 'cloud',
      engine: { version: '28.5.2' },
      managers: { count: 1 },
      workers: [{ name: 'web', count: 1 }],
      cloud: {
        program: 'docker',
        ssh: { identityFile: rented.key },
        machine: { image: BARE_IMAGE, options: rented.options },
        pools: { web: { image: MACHINE_IMAGES[0] } },
      },
    },
  });
  const nodes = () => containersOf(rented.engine, CLUSTER);
  const nodeOf = async (pool: string) => (await nodes()).find((name) => name.startsWith(`${CLUSTER}-${pool}`)) ?? '';
  const whole = async (): Promise<void> => {
    await place.untilPhase(CLUSTER, 'Ready', LIMIT_MS);
    await eventually('its members are its machines', 60_000, async () => {
      const members = await membersOf(rented.engine, await nodeOf('managers'));
      expect(members).toMatchObject((await nodes()).map((hostname) => ({ hostname, status: 'ready' })));
      return members.length === 2;
    });
  };

  it('is created from images with no Docker or another version, without duplicates, despite a controller crash', async () => {
    const made = followContainers('cloud', CLUSTER, 'create');
    await place.commit('rent.yaml', JSON.stringify(document()));
    const left = new Set(['ensure-carriers:during', 'grow-pool:during', 'grow-pool:after']);
    await killing(place, rented.engine, left, whole);
    expect([...left]).toEqual([]);
    expect(await made.stop()).toHaveLength(2);
    for (const name of await nodes()) {
      expect(await rented.engine.inNode(name, 'version', '-f', '{{.Server.Version}}')).toMatch(/^28\.5\.2/);
      const settings = await rented.engine.docker('exec', name, 'systemctl', 'show', '-p', 'Environment', 'docker');
      expect(settings).toContain('GRPC_ENFORCE_ALPN_ENABLED=false');
    }
  });

  it('replaces a machine that was deleted in the cloud', async () => {
    controller = startController(place, rented.engine.dockerHost, { SKEP_RESYNC: '5s' });
    const worker = await nodeOf('web');
    await rented.engine.docker('rm', '-fv', worker);
    await eventually('another in its place', LIMIT_MS, async () => ![worker, ''].includes(await nodeOf('web')));
    await whole();
    await controller.stop();
    controller = null;
  });

  it('is deleted completely after confirmation, despite a controller crash', async () => {
    await place.uncommit('rent.yaml');
    const left = new Set(['remove-machine:during', 'destroy-carriers:before']);
    await killing(place, rented.engine, left, async () => {
      const told = await place.until(CLUSTER, 'held', ({ status }) => status.phase === 'Held', 60_000);
      expect(told.status.holds[0]?.release).toContain(`skep confirm ${CLUSTER}`);
      const confirmed = startSkep(place, ['confirm', CLUSTER]);
      expect([await confirmed.ended, confirmed.log()]).toEqual([0, expect.stringContaining('deletion confirmed')]);
      await place.untilPhase(CLUSTER, 'Deleted', LIMIT_MS);
    });
    expect([...left]).toEqual([]);
    expect(await rented.engine.docker('ps', '-aq')).toBe('');
    expect(await rented.engine.docker('volume', 'ls', '-q')).toBe('');
    expect(await readdir(join(place.state, 'orders'))).toEqual([]);
    expect(await readdir(join(place.state, 'cloud'))).toEqual([]);
  });
});
