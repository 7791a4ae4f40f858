import { expect, it } from 'vitest';
import { hostKeyStep } from '../../../src/spec-files/delivery/git/source.ts';

it('says which host key an installation trusts', () => {
  const step = (url: string, knownHosts: string) => hostKeyStep({ url, branch: 'main', path: '.', knownHosts });
  expect(step('git@git.test:a.git', 'git.test ssh-ed25519 AAAA\n')).toContain('that this computer has in known_hosts');
  expect(step('git@git.test:a.git', '# trust on first use\n')).toContain('the first host key that git.test presents');
  expect(step('https://git.test/a.git', '')).toBeNull();
});
