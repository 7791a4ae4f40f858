import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { SKEP } from '../../src/model/commands.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { printLogs } from '../support/hosts/failures.ts';
import { leaderAmong, shopEnvOn, typeOnLaptop, UNIT, writeShop } from '../support/hosts/installed.ts';
import { type ManagersSite, startManagersSite } from '../support/hosts/managers.ts';
import { runAdvice } from '../support/run-advice.ts';

const MANAGERS = ['m1', 'm2', 'm3'];
const HOME = '/var/lib/skep-controller';
const POLL = { timeout: 120_000, interval: 3_000 };

describe('an installed skep that is running but cannot work', () => {
  let site: ManagersSite;

  const sh = (server: string, script: string) => site.hosts.on(server, 'sh', '-c', script);
  const status = async () => (await site.skep('status', 'prod')).text;
  const fill = (server: string) => sh(server, `cat /dev/zero >${HOME}/runaway.log || true`);
  const free = (server: string) => sh(server, `rm -f ${HOME}/runaway.log`);
  /** From the swarm, because a copy with a full disk cannot write its report. */
  async function lease(): Promise<{ readonly holder: string; readonly term: string }> {
    const text = (await site.hosts.docker('m1', 'config', 'inspect', 'skep-lease')).replaceAll('\\', '');
    return { holder: /"holder":"(m\d)/.exec(text)?.[1] ?? '', term: /"term":(\d+)/.exec(text)?.[1] ?? '' };
  }
  const allHealthy = () => expect.poll(status, POLL).toMatch(/leader: m\d; standby: m\d, m\d\n/);

  beforeAll(async () => {
    site = await startManagersSite('inst-disk', MANAGERS);
    for (const server of MANAGERS)
      await sh(server, `mkdir ${HOME} && mount -t tmpfs -o size=48m,mode=755 state ${HOME}`);
    await site.adopt();
    writeShop(site, 'one');
    await site.install();
  });
  afterEach(({ task }) => (task.result?.state === 'fail' ? printLogs(site, MANAGERS) : undefined));
  afterAll(() => site?.down());

  it('hands over when its disk is full, and the status names the server and the cause', async () => {
    const first = await leaderAmong(site, MANAGERS);
    await fill(first);
    const since = Date.now();
    const next = await eventually('another copy leads', 60_000, async () => {
      const { holder } = await lease();
      return holder !== first && holder;
    });
    console.log(`failover: ${Date.now() - since} ms`);
    expect(await status()).toContain(`leader: ${next}`);
    await expect
      .poll(status, POLL)
      .toContain(`on ${first} cannot take over, because it cannot write to ${HOME}: the disk is full`);
    writeShop(site, 'two');
    await typeOnLaptop(site)('skep push');
    await eventually('the push is deployed', 90_000, async () => (await shopEnvOn(site, next)).includes('VERSION=two'));
  });

  it('retains its leader when all disks are full, which commands still find', async () => {
    const before = await lease();
    for (const server of MANAGERS.filter((name) => name !== before.holder)) await fill(server);
    await fill(before.holder);
    await expect
      .poll(status, POLL)
      .toContain(`skep leads on ${before.holder}, but it cannot write to ${HOME}: the disk is full`);
    expect((await typeOnLaptop(site)('skep ps prod')).text).toContain('shop_web');
    expect(await lease()).toEqual(before);
    for (const server of [before.holder, ...MANAGERS]) await free(server);
    await allHealthy();
  });

  it('hands over when its disk becomes read-only, and is a standby again once it is writable', async () => {
    const first = (await lease()).holder;
    // Linux refuses to remount a file system with files that are open for writing, so a read-only mount covers it.
    const inService = `nsenter --mount --target $(systemctl show --property MainPID --value ${UNIT})`;
    await sh(first, `${inService} mount --bind -o ro ${HOME} ${HOME}`);
    const since = Date.now();
    await eventually('another copy leads', 60_000, async () => (await lease()).holder !== first);
    console.log(`failover: ${Date.now() - since} ms`);
    await expect
      .poll(status, POLL)
      .toContain(`on ${first} cannot take over, because it cannot write to ${HOME}: the file system is read-only`);
    writeShop(site, 'three');
    await typeOnLaptop(site)('skep push');
    await eventually('the push is deployed', 90_000, async () =>
      (await shopEnvOn(site, first)).includes('VERSION=three'),
    );
    await sh(first, `${inService} umount --lazy ${HOME}`);
    await allHealthy();
  });

  it('is repaired by the leader after its state directory is wiped', async () => {
    const { holder } = await lease();
    const wiped = MANAGERS.find((name) => name !== holder) ?? '';
    const key = () => sh(wiped, 'cat /opt/skep-controller/key.pub');
    const before = await key();
    await sh(wiped, `find ${HOME} -mindepth 1 -delete || true`);
    const since = Date.now();
    await eventually('it has the files again', 180_000, () => sh(wiped, `ls ${HOME}/files/current/project/shop.yaml`));
    console.log(`repair: ${Date.now() - since} ms`);
    expect(await key()).not.toBe(before);
    await allHealthy();
  });

  it("replaces a server's host key on the managers", async () => {
    const { holder } = await lease();
    const changed = MANAGERS.find((name) => name !== holder) ?? '';
    const hostKey = async () => (await sh(changed, 'cat /host/key.pub')).split(' ')[1] ?? '';
    const before = await hostKey();
    await sh(
      changed,
      "rm /host/key /host/key.pub && ssh-keygen -q -t ed25519 -N '' -f /host/key && systemctl restart ssh",
    );
    const { text } = await typeOnLaptop(site, '--yes-i-know', 'prod')(SKEP.trust('prod', changed));
    await runAdvice(text, SKEP.push('prod'), typeOnLaptop(site));
    const known = await sh(holder, `cat ${HOME}/.ssh/known_hosts ${HOME}/files/current/known_hosts`);
    expect([known.includes(before), known.includes(await hostKey())]).toEqual([false, true]);
    await allHealthy();
  });

  it('is uninstalled from a state directory that is a mount point', async () => {
    await typeOnLaptop(site, '--yes-i-know', 'prod')(SKEP.uninstall('prod'));
    for (const server of MANAGERS) expect(await sh(server, `ls -A ${HOME}; ls /opt`)).not.toMatch(/skep|json|files/);
  });
});
