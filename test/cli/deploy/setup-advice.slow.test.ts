import { execSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { aProject, specOf, WRITTEN } from '../support/compose-project.ts';

const filesOf = (services: object) => ({ 'compose.yaml': JSON.stringify({ services }), 'compose.override.yaml': '{}' });

it('a release to a server without a host key gets a warning', async () => {
  const key = `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${'A'.repeat(43)}`;
  const spec = `${specOf('prod', 'provider: hosts')}  hosts: {machines: [{name: s1, ssh: "127.0.0.1:1", pool: managers}, {name: s2, ssh: "127.0.0.2:1", hostKey: ${key}}]}
  stacks: [{name: myshop, format: Compose, released: true, compose: [stacks/myshop/compose.yaml]}]\n`;
  const { deploy, output } = await aProject(filesOf({ web: { image: 'web' } }), spec);
  expect(await deploy('--yes', '--secret', '.env'), output()).toBe(WRITTEN);
  expect(output()).toMatch(/no hostKey for s1, so.*skep trust prod s1,/);
});

it('a first plan points to the nginx recipe, and to the edit that makes a health check count', async () => {
  const site = (address: string) => ({ image: 'site', ports: ['81:80'], healthcheck: { test: `curl -f ${address}` } });
  const web = { image: 'web', ports: ['127.0.0.1:8000:8000'], volumes: ['/srv/app/static:/app/static'] };
  const { deploy, output, put } = await aProject(
    filesOf({ web, tls: { image: 'certbot/certbot' }, site: site('localhost') }),
  );
  await deploy();
  const first = output();
  expect(first).toMatch(/\/app\/static of web.*nginx\.md/);
  expect(first).toMatch(/tls is certbot.*nginx\.md/);
  expect(first).toContain('healthcheck with http://');
  await put('My.Shop', filesOf({ site: site('http://localhost') }));
  await deploy();
  expect(output().split('healthcheck with http://')).toEqual([
    expect.anything(),
    expect.stringContaining('no downtime'),
  ]);
});

it.each([
  ['```yaml\nservices:\n  web:\n    image: web\n```\n', /compose\.yaml:1:1: .*code fence/],
  ['services:\n  web:\n    image:\u00a0web\n    user: app\n', /compose\.yaml:3:11: .*no-break space/],
])('the pasted text %j is refused with its cause', async (text, cause) => {
  const { deploy, output } = await aProject({ 'compose.yaml': text });
  expect([await deploy('--yes'), output()]).toEqual([2, expect.stringMatching(cause)]);
});

it("a copy in the project's repository follows a rename, and not another directory of that repository", async () => {
  const { deploy, harness, output, put } = await aProject(filesOf({ web: { image: 'web' } }));
  await put('other/My.Shop', filesOf({ web: { image: 'other' } }));
  const sh = (line: string) => execSync(line, { cwd: harness.dir });
  sh(`git init -q && git remote add origin ${join(harness.dir, 'shop.git')}`);
  await deploy('--yes');
  sh(`git remote set-url origin ${join(harness.dir, 'store.git')}`);
  expect(await harness.run('deploy', 'prod', 'other/My.Shop', '--yes', '--name', 'myshop')).toBe(2);
  expect(await deploy('--yes')).toBe(2);
  expect([await deploy('--yes', '--name', 'myshop'), await deploy('--yes')]).toEqual([WRITTEN, WRITTEN]);
  expect(output().match(/treats both as one project/g)).toHaveLength(1);
});
