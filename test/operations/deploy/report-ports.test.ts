import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { routeUrlOf } from '../../../src/model/sites/route.ts';
import { reportPorts } from '../../../src/operations/deploy/report-ports.ts';
import { aStatus, putStatus } from '../../cli/support/status-builder.ts';
import { temporaryDirectory } from '../../controller/loop/support/specs.ts';

it("reports listeners that it cannot read as unknown, unless the check of the service's route has passed", async () => {
  const dir = temporaryDirectory();
  const check = {
    stack: 'shop',
    url: routeUrlOf({ host: 'web.test' }),
    because: 'status 200',
    since: new Date(0).toISOString(),
  };
  await putStatus(dir, aStatus('prod', { httpChecks: [{ ...check, state: 'Passing' }] }));
  const plan = {
    request: { cluster: 'prod' },
    paths: { status: join(dir, 'status') },
    spec: { spec: { provider: 'hosts' } },
    stack: { name: 'shop', routes: ['web', 'api'].map((service) => ({ host: `${service}.test`, service, port: 80 })) },
    rendered: { file: { services: { web: {}, api: {} } } },
  };
  const warnings: string[] = [];
  const context = {
    signal: new AbortController().signal,
    nodes: vi.fn(() => Promise.reject(new Error('no node responds'))),
    warn: (lines: readonly string[]) => warnings.push(...lines),
  };
  await reportPorts(plan as never, true, context as never);
  expect(warnings).toEqual(['Whether shop_api listens on its ports is unknown: no node responds']);
  expect(context.nodes, 'the listeners of web are not even read').toHaveBeenCalledOnce();
});
