import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { fingerprint } from '../../../src/model/hosts/host-key.ts';
import type { Provider } from '../../../src/providers/provider.ts';
import { createCliHarness } from '../support/cli-context.ts';

/** Public, of nobody. */
const [OLD, NEW] = ['A', 'B'].map((letter) => `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${letter.repeat(43)}`) as [
  string,
  string,
];
const DOCUMENT = `apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata: {name: prod}
spec:
  provider: hosts
  managers: {count: 1}
  workers: [{name: web, count: 1}]
  hosts:
    machines:
      - {name: m1, ssh: m1.example.com, pool: managers, hostKey: "${OLD} ops"} # in the cellar
      - name: w1
        ssh: w1.example.com
        pool: web
`;

/** `m1` shows the key of its line, `w1` another; or what is said here. */
async function aDocument(shown: Readonly<Record<string, string | null>> = { m1: OLD, w1: NEW }) {
  const asked: string[] = [];
  const provider = {
    hostKeys: async (_: unknown, machines: readonly string[]) =>
      machines.map((machine) => {
        asked.push(machine);
        const key = shown[machine] ?? null;
        return { machine, key, error: key === null ? 'No route to host' : null };
      }),
    close: async () => {},
  } as unknown as Provider;
  const harness = await createCliHarness({
    provider: async () => provider,
    defaultOwner: () => 'me',
    ask: async () => null,
  });
  const file = join(harness.dir, 'clusters', 'prod.yaml');
  mkdirSync(join(harness.dir, 'clusters'), { recursive: true });
  writeFileSync(file, DOCUMENT);
  return { harness, asked, text: () => readFileSync(file, 'utf8') };
}

describe('skep trust', () => {
  it('shows fingerprints, and writes nothing without confirmation', async () => {
    const { harness, text } = await aDocument();
    expect(await harness.run('trust', 'prod')).toBe(1);
    expect(harness.stdout.text()).toContain(`to the spec: ${fingerprint(NEW)}`);
    expect(text()).toBe(DOCUMENT);
  });

  it('writes the host keys that differ, and leaves the rest of the file unchanged', async () => {
    const { harness, text } = await aDocument();
    expect(await harness.run('trust', 'prod', '--yes-i-know', 'prod')).toBe(0);
    expect(text()).toBe(`${DOCUMENT}        hostKey: ${NEW}\n`);
  });

  it('shows the previous host key of a reinstalled server', async () => {
    const { harness, asked, text } = await aDocument({ m1: NEW });
    expect(await harness.run('trust', 'prod', 'm1', '--yes-i-know', 'prod')).toBe(0);
    expect(harness.stdout.text()).toContain(`${fingerprint(NEW)}, instead of ${fingerprint(OLD)}`);
    expect([asked, text()]).toEqual([['m1'], expect.stringMatching(/B"?\} # in the cellar/)]);
  });

  it('lists the unreachable servers', async () => {
    const { harness, text } = await aDocument({ m1: OLD });
    expect(await harness.run('trust', 'prod')).toBe(1);
    expect(harness.stderr.text()).toContain('w1: No route to host');
    expect(harness.stdout.text()).toContain('The host keys of all reachable servers match the spec.');
    expect(await harness.run('trust', 'prod', 'w1')).toBe(1);
    expect(harness.stdout.text()).toContain('No server presented a host key. Nothing was changed.');
    expect(text()).toBe(DOCUMENT);
  });

  it('computes the same fingerprint as ssh-keygen -l', () =>
    expect(
      fingerprint('ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl github.com'),
    ).toBe('ED25519 SHA256:+DiY3wvvV6TuJJhbpZisF/zLDA0zPMSvHdkr4UvCOqU'));
});
