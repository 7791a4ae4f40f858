import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { mockInstanceConnect } from '../support/aws/instance-connect.ts';
import { openLaunchAccount } from '../support/aws/launched.ts';
import { buildOnce } from '../support/engine/build-once.ts';
import { type Builder, startBuilder } from '../support/engine/builder.ts';
import { createTeam, pageAt } from '../support/team.ts';

/** A built service on the AWS emulator, with one node and a controller on its own instance. Each test continues the one before. */

let aws: Awaited<ReturnType<typeof openLaunchAccount>>;
let tunnel: ReturnType<typeof mockInstanceConnect>;
let builder: Builder;
let team: Awaited<ReturnType<typeof createTeam>>;
let node: string;

const instanceOf = async (stack: string) => (await aws.account.groups([stack]))[0]?.instances[0] ?? '';

async function page(): Promise<string> {
  const format = '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}';
  return pageAt(await aws.engine.docker('inspect', '-f', format, `${node}-network`));
}

beforeAll(async () => {
  aws = await openLaunchAccount('team-aws');
  tunnel = mockInstanceConnect(aws.directory);
  // The builder's PATH extends this one.
  Object.assign(process.env, tunnel.env);
  await aws.engine.docker('import', await buildOnce('manager-image', '28.5'), 'builder');
  builder = await startBuilder(aws.engine, 'classic', 'builder');
  team = await createTeam(aws.cwd, builder.env);
  await team.ana.type(
    `skep create prod --provider aws --managers 1 --size 0 --archive ${aws.archive} --sync --yes-i-know prod`,
  );
  // Unlike skep init, skep create leaves these files to the operator.
  await team.ana.type('printf "%s\\n" /clusters /status /.skep >>.dockerignore; echo /status/ >>.gitignore');
  await team.pushProject();
  node = await instanceOf('skep-prod-Pool-managers');
});
afterEach(async ({ task }) => {
  if (task.result?.state !== 'fail') return;
  const journal = ['journalctl', '--identifier', 'skep', '--lines', '60', '--output', 'cat', '--no-pager'];
  console.log(await aws.engine.docker('exec', await instanceOf('skep-prod-Controller'), ...journal));
  await team.ana.attempt('skep status prod');
});
afterAll(async () => {
  await aws?.close();
  builder?.remove();
});

it('sends a built image through the tunnel, and runs it', async () => {
  const text = await team.ana.type('skep deploy --yes --timeout 3m');
  expect(text).toContain(`Sent the image of web to ${node}`);
  expect(tunnel.tunnels()).toContainEqual(expect.stringContaining(`--instance-id ${node}`));
  expect(await page()).toBe('1 swordfish1');
  await team.ana.type('git commit -qam "Deploy the shop" && git push -q');
});

it('releases from two new shallow clones, and names their commits in the history', async () => {
  for (const version of ['2', '3']) {
    await team.ana.pushVersion(version);
    const { code, text, changes } = await team.job({ TIMEOUT: '3m' });
    expect([code, changes, await page()], text).toEqual([0, '', `${version} swordfish1`]);
    expect(text).not.toContain('swordfish');
  }
  const history = await team.ana.type('skep deployments prod');
  expect(history).toContain((await team.ana.type('git rev-parse HEAD')).slice(0, 7));
});
