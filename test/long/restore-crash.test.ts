import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../support/engine/docker-oracle.ts';
import { openShop } from '../support/hosts/disaster-guide.ts';
import { type ShopSite, startShopSite } from '../support/hosts/shop-site.ts';

const SERVER = 'solo';
const sql = (text: string) => ['psql', '-U', 'postgres', '-Atc', text];

/** `write` gives 200 rows or files one value. `read` counts them by value, so mixed or missing data shows. */
const SERVICES = {
  shop_db: {
    write: (value: string) =>
      sql(`drop table if exists t; create table t as select '${value}' v from generate_series(1, 200)`),
    read: sql("select count(*) || ' ' || v from t group by v"),
  },
  shop_files: {
    write: (value: string) => ['sh', '-c', `for i in $(seq 200); do echo ${value} >/data/f$i; done`],
    read: ['sh', '-c', 'cat /data/f* | sort | uniq -c'],
  },
} as const;

describe('a restore whose controller is killed at every step', () => {
  let site: ShopSite;

  beforeAll(async () => {
    site = await startShopSite('crash-data', [SERVER]);
    await openShop(site);
  });
  afterAll(() => site?.down());

  /** The ID of the work that the data container has started. */
  const startedWork = (): Promise<string> =>
    site.hosts.docker(
      SERVER,
      'ps',
      '-a',
      '-f',
      'name=^skep-data$',
      '-f',
      'status=running',
      '-f',
      'status=exited',
      '--format',
      '{{.Label "skep.work"}}',
    );

  it.each(['shop_files', 'shop_db'] as const)(
    'leaves %s with all the old data or all the new',
    async (service) => {
      const { write, read } = SERVICES[service];
      const data = () => site.exec(service, ...read);
      await site.exec(service, ...write('saved'));
      expect(await site.skep('backup', 'prod', service).ended).toBe(0);
      await site.exec(service, ...write('later'));
      await site.controller?.stop();
      // Without a controller the request stays queued.
      expect(await site.skep('restore', 'prod', service, '--no-wait', '--yes-i-know', 'prod').ended).toBe(1);
      const request = async () =>
        (await site.workspace.statusOf('prod'))?.status.backupRequests?.find(
          (one) => one.service === service && one.kind === 'Restore',
        );
      const killedDuring = new Set(['', await startedWork()]);
      const deaths: string[] = [];
      const seen: string[] = [];
      while (!['Succeeded', 'Failed'].includes((await request())?.state ?? '')) {
        expect(deaths.length, deaths.join('\n')).toBeLessThan(100);
        // Work is prepared in the background, so a controller that died after every start would never get any done.
        const begin = deaths.at(-1)?.startsWith('begin-data-work') ? [] : ['begin-data-work:after'];
        // The first write of a new controller can be its takeover of the record.
        const points = ['write-record:after@2', 'place-service:after', 'end-data-work:after', ...begin];
        const controller = site.startController({ SKEP_TEST_FAILPOINTS: points.join(',') });
        let death: string | null = null;
        while (death === null) {
          const work = await startedWork();
          if (await Promise.race([controller.ended, sleep(100, null)]))
            death = /failpoint (\S+)/.exec(controller.log())?.[1] ?? expect.fail(controller.log().slice(-3_000));
          else if (!killedDuring.has(work)) death = `while work ${work} runs`;
          else if (['Succeeded', 'Failed'].includes((await request())?.state ?? '')) death = 'at the end';
          killedDuring.add(work);
        }
        await controller.kill();
        deaths.push(`${death}: ${(await request())?.message}`);
        // The service is stopped during the swap, and needs a moment to start.
        seen.push(await data().catch(() => 'stopped'));
      }
      console.log(deaths.map((death, i) => `${death} -> ${seen[i]}`).join('\n'));
      site.startController();
      expect(await request()).toMatchObject({ state: 'Succeeded' });
      expect(await eventually('the service answers', 60_000, data)).toBe('200 saved');
      expect(seen.join(',')).toMatch(/^(200 later,)+(stopped,)+(200 saved,?)*$/);
      expect(deaths.filter((death) => death.startsWith('while work')).length).toBeGreaterThanOrEqual(2);
      expect(await site.emptyStarts()).toEqual(['db', 'files']);

      const undo = site.skep('restore', 'prod', service, '--undo', '--yes-i-know', 'prod');
      expect(await undo.ended, undo.log()).toBe(0);
      expect(await eventually('the service answers', 60_000, data)).toBe('200 later');
    },
    1_800_000,
  );
});
