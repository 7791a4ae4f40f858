import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { PROVIDER_KINDS } from '../../src/model/ids.ts';
import { isSimulated } from '../../src/model/provider-traits.ts';

const source = fileURLToPath(new URL('../../src', import.meta.url));

/** Where a provider is chosen, and where its part of a spec is written. In the Docker API, `local` is a volume driver. */
const MAY_COMPARE = /^(main|install\/aws|model\/cluster-spec|providers\/swarm)\//;

it('no code compares provider names: differences are expressed as traits', () => {
  const kind = `['"](?:${PROVIDER_KINDS.join('|')})['"]`;
  const compared = new RegExp(`[!=]==? ?${kind}|${kind} ?[!=]==?|\\bcase ${kind}`);
  const files = readdirSync(source, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.ts'));
  const wrong = files
    .filter((name) => !MAY_COMPARE.test(name))
    .flatMap((name) =>
      readFileSync(join(source, name), 'utf8')
        .split('\n')
        .flatMap((line, i) => (compared.test(line) ? [`src/${name}:${i + 1} ${line.trim()}`] : [])),
    );
  expect(wrong, 'add a trait to src/model/provider-traits.ts instead').toEqual([]);
});

it('a provider from a newer skep version is treated as a real provider', () => {
  expect(['simulated', 'local', 'balloons', 'toString', null].map(isSimulated)).toEqual([
    true,
    ...Array(4).fill(false),
  ]);
});
