import { describe, expect, it } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import { SKEP } from '../../../src/model/commands.ts';
import type { ReplacedData } from '../../../src/model/data/replaced-data.ts';
import { refused } from '../../../src/model/problem.ts';
import type { ClusterStatus } from '../../../src/model/status/status.ts';
import type { ServiceData } from '../../../src/providers/service-data.ts';
import { runAdvice } from '../../support/run-advice.ts';
import { aRequest, createBackupCli, JAN_2 } from '../support/backup-cli.ts';

const REPLACED: ReplacedData = {
  key: 'shop_db_before_1',
  origin: 'restore',
  service: 'shop_db',
  at: JAN_2,
  bytes: 772e6,
  copies: [{ source: 'shop_pg', location: 'skep-replaced-shop_db_before_1-0', directory: '' }],
};

interface Scenario {
  readonly status?: Partial<ClusterStatus>;
  readonly answer?: string;
  readonly item?: ReplacedData;
  readonly data?: Partial<ServiceData>;
}

/** A cluster whose worker has replaced data. Returns its ID too. */
async function createCliWithController({ status = {}, answer = 'yes', item = REPLACED, data }: Scenario = {}) {
  const onWorker = [item];
  const workspace = await createBackupCli(status, {
    answer,
    data: {
      listReplaced: async (_, machine) => ok(machine.includes('web') ? [...onWorker] : []),
      removeReplaced: async () => ok(void onWorker.pop()),
      ...data,
    },
  });
  const code = await workspace.run('replaced', 'demo');
  return { ...workspace, onWorker, code, id: /^[0-9a-f]{8}/m.exec(workspace.stdout.text())?.[0] ?? '' };
}

describe('skep replaced', () => {
  it('lists the data, explains how to read it, and removes it', async () => {
    const { id, output, type, onWorker } = await createCliWithController();
    expect(output()).toMatch(/shop_db +restore +2026-01-02T02:00:00Z +772 MB +shop_pg\n/);
    expect(await runAdvice(output(), SKEP.listReplaced('demo', id), type)).toBe(0);
    expect(output()).toContain('docker run --rm -v skep-replaced-shop_db_before_1-0:/old:ro');
    expect(await runAdvice(output(), SKEP.removeReplaced('demo', id), type)).toBe(0);
    expect(onWorker).toEqual([]);
  });

  it.each<[string, Scenario]>([
    ['did not answer yes', { answer: 'no' }],
    ['a restore of shop_db is running', { status: { backupRequests: [aRequest('shop_db', 'Running')] } }],
    ['still needs this data', { item: { ...REPLACED, origin: 'interrupted' } }],
    ['is still on', { data: { removeReplaced: async () => ok(undefined) } }],
  ])('fails to remove data with the message "%s"', async (message, scenario) => {
    const { id, output, run, onWorker } = await createCliWithController(scenario);
    expect(await run('replaced', 'demo', id, '--remove')).toBe(1);
    expect([output(), onWorker.length]).toEqual([expect.stringContaining(message), 1]);
  });

  it('fails when a node could not be searched', async () => {
    const { code, output } = await createCliWithController({
      data: { listReplaced: async () => refused('no such image') },
    });
    expect([code, output()]).toEqual([1, expect.stringContaining('no such image')]);
    expect(output()).not.toContain('No node');
  });

  it.each([[['--remove']], [['ffffffff', '--remove']]])('rejects %j', async (args) => {
    const { run, onWorker } = await createCliWithController();
    expect([await run('replaced', 'demo', ...args), onWorker.length]).toEqual([2, 1]);
  });
});
