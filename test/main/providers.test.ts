import { expect, it } from 'vitest';
import { CliError } from '../../src/base/exit.ts';
import { buildProvider } from '../../src/main/providers.ts';

it('a provider from a newer skep version is rejected with a clear error', async () => {
  const built = buildProvider('balloons' as never, {} as never);
  await expect(built).rejects.toThrow(CliError);
  await expect(built).rejects.toThrow('a newer skep created the cluster, so use that version');
});
