import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { offersScript, parseOffers } from '../../../src/providers/remote/engine/offers-script.ts';

/** They only pretend. The policy lists Docker's repository, so the script downloads no key. */
const PROGRAMS = {
  'apt-cache': `case $1 in policy) echo https://download.docker.com/linux/debian https://download.docker.com/linux/ubuntu ;; *) cat "\${0%/*}/madison" ;; esac`,
  // Records the hooks that apt would run on a host that declares some.
  'apt-get': `[ "$2" = update ] || exit 0
{ cat "$APT_CONFIG"; for hook in Pre-Invoke Post-Invoke Post-Invoke-Success; do echo "APT::Update::$hook {\\"touch stamp\\";};"; done; } >"\${0%/*}/conf"
APT_CONFIG="\${0%/*}/conf" apt-config dump >"\${0%/*}/settings"`,
  dpkg: 'exit 1',
  systemctl: 'exit 1',
};

function runOffers(packageVersions: readonly string[]) {
  const bin = mkdtempSync(join(tmpdir(), 'skep-offers-'));
  onTestFinished(() => rmSync(bin, { recursive: true }));
  for (const [name, text] of Object.entries(PROGRAMS))
    writeFileSync(join(bin, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  const lines = packageVersions.map((version) => ` docker-ce | ${version} | https://apt.test jammy/stable Packages\n`);
  writeFileSync(join(bin, 'madison'), lines.join(''));
  const env = { PATH: bin + delimiter + process.env.PATH };
  const output = execFileSync('sh', ['-c', offersScript('29')], { env, encoding: 'utf8' });
  // `runScript` retains this much.
  const offers = parseOffers(output.slice(-4_000).trim());
  return { ...offers, settings: () => readFileSync(join(bin, 'settings'), 'utf8') };
}

describe('the script', () => {
  it("reports the versions of Docker's, Debian's and Ubuntu's packages, each once", () => {
    const docker = ['5:29.8.1-2~debian.13~trixie', '5:29.8.1-1~debian.13~trixie', '5:20.10.13~3-0~ubuntu-jammy'];
    const { versions } = runOffers([...docker, '26.1.5+dfsg1-9', '28.2.2-0ubuntu1~24.04.1']);
    expect(versions).toEqual(['29.8.1', '20.10.13', '26.1.5', '28.2.2']);
  });

  it('reports all versions of a repository that has kept years of releases', () => {
    const all = Array.from({ length: 200 }, (_, i) => `29.${Math.floor(i / 5)}.${i % 5}`).reverse();
    expect(runOffers(all.map((version) => `5:${version}-1~ubuntu.22.04~jammy`)).versions).toEqual(all);
  });

  it.runIf(existsSync('/usr/bin/apt-config'))("runs none of the host's hooks for an update", () => {
    const settings = runOffers([]).settings();
    expect(settings).toContain('Dir::State::lists "/var/tmp/skep.');
    expect(settings).not.toContain('touch stamp');
  });
});

it('reads why a source is missing, and why an installation would fail', () => {
  expect(parseOffers('offers||no route|a | b')).toEqual({ versions: [], unread: 'no route', problem: 'a | b' });
});
