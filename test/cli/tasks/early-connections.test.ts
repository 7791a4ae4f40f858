import { expect, it, vi } from 'vitest';
import { createInstalledHarness, MANAGERS } from '../support/fake-managers.ts';
import { aStatus } from '../support/status-builder.ts';

it.each([
  ['logs prod shop_web', MANAGERS],
  ['exec prod shop_web -- ls', MANAGERS],
  ['status prod', []],
])('before it reads the status, skep %s prepares connections to the engines of %j', async (line, machines) => {
  const { run, servers, managers } = await createInstalledHarness();
  managers.status = aStatus('prod', { phase: 'Deleted' });
  const calls: string[] = [];
  const runScript = servers.run;
  vi.spyOn(servers, 'prepareEngine').mockImplementation((machine) => void calls.push(machine));
  vi.spyOn(servers, 'run').mockImplementation((...args) => {
    calls.push('status');
    return runScript(...args);
  });
  await run(...line.split(' '));
  expect(calls.slice(0, machines.length + 1)).toEqual([...machines, 'status']);
});
