import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { codeOf, fileOf } from '../programs/modules/module-texts.ts';
import { tellOfHetzner, tellOfProxmox } from '../programs/modules/story.ts';
import { layModule } from '../support/cloud/tofu-module.ts';

// The tapes are what Terraform and the providers answered, which asked stand-ins for the APIs: test/long/tofu-modules.test.ts records them.
describe('a bundled OpenTofu module', () => {
  const tried = JSON.parse(readFileSync(new URL('../programs/modules/tried.json', import.meta.url), 'utf8'));
  it.each(Object.keys(tried))(
    '%s is unchanged since its tape was recorded (otherwise, record the tape again)',
    (module) => {
      expect(codeOf(module)).toBe(tried[module]);
    },
  );

  tellOfHetzner(
    () => layModule('hetzner', undefined, fileOf('hetzner')),
    () => {},
  );
  tellOfProxmox(() => layModule('proxmox', undefined, fileOf('proxmox')), {
    ...{ loseHost: () => {}, findHost: () => {}, move: () => {} },
  });
});
