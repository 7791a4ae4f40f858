import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { launchBrowser, openPage } from '../support/browser.ts';
import { buildOnce } from '../support/engine/build-once.ts';
import { startEngine } from '../support/engine/real-engine.ts';
import { createWorkspace, startProgram } from '../support/real-cluster/controller-process.ts';

const file = (path: string): string => fileURLToPath(new URL(`../../${path}`, import.meta.url));

const VIEWPORT = { width: 1_200, height: 860 };

const MONITOR = `
  Monitor:
    Type: AWS::EC2::Instance
    CreationPolicy: {ResourceSignal: {Timeout: PT5M}}
    Properties: {ImageId: !Ref Image, SubnetId: !Ref Subnet, UserData: !Base64 "#!/bin/sh -e\\ncat /etc/monitor.conf"}
Outputs:`;

/** With UPDATE=1, also takes the picture of docs/guides/cloudformation.md. */
it('from the browser alone, a swarm is launched, grows, explains a failed update, and leaves nothing behind', async () => {
  const tar = join(await buildOnce('instance-image'), 'engine.tar');
  const [engine, workspace, browser] = await Promise.all([
    startEngine('cfnweb', []),
    createWorkspace(),
    launchBrowser(),
  ]);
  onTestFinished(async () => {
    await browser.close();
    await engine.down();
    await workspace.remove();
  });
  await engine.docker('import', '--change', 'CMD ["/sbin/init"]', tar, 'instance:engine');
  const templates = join(workspace.state, 'templates');
  await mkdir(templates, { recursive: true });
  const example = await readFile(file('manifests/templates/swarm.yaml'), 'utf8');
  await writeFile(join(templates, 'monitored.yaml'), example.replace('\nOutputs:', MONITOR));

  const args = ['cloudformation', 'serve', '--port', '0', '--web', '127.0.0.1:0', '--templates', templates];
  const env = { DOCKER_HOST: engine.dockerHost, SKEP_STATE: workspace.state };
  const server = startProgram(file('bin/skep.js'), workspace, args, env, []);
  onTestFinished(async () => void (await server.kill()));
  await expect.poll(server.log).toContain('the token is in');
  const [, url, tokenFile = ''] = /(http:\S+) \(the token is in (.+)\)/.exec(server.log()) ?? [];
  const token = (await readFile(tokenFile, 'utf8')).trim().split(' ').at(-1);
  const errors: string[] = [];
  const page = await openPage(browser, `${url}?token=${token}`, errors, { viewport: VIEWPORT });
  const follow = (name: string) => page.getByRole('link', { name }).click();
  const press = (name: string) => page.getByRole('button', { name }).click();
  async function execute(button: string, status: string): Promise<void> {
    await press(button);
    const settled = page.locator('#stack-title').getByText(/_(COMPLETE|FAILED)$/);
    expect(await settled.textContent({ timeout: 600_000 }), server.log()).toContain(status);
  }

  await follow('Launch… swarm.yaml');
  await page.getByLabel('Workers').fill('1');
  await page.getByLabel('Image').fill('instance:engine');
  await press('Review');
  await execute('Create stack', 'CREATE_COMPLETE');
  const manager = (await page.locator('#output-Manager td').first().textContent()) ?? '';
  const nodes = () => engine.inNode(manager, 'node', 'ls', '--format', '{{.Status}}');
  await expect.poll(nodes, { interval: 2_000 }).toBe('Ready\nReady');

  await follow('Update…');
  await follow('Select… swarm.yaml');
  await page.getByLabel('Workers').fill('2');
  await press('Review');
  await execute('Update stack', 'UPDATE_COMPLETE');
  await expect.poll(nodes, { interval: 2_000 }).toBe('Ready\nReady\nReady');

  await follow('Update…');
  await follow('Select… monitored.yaml');
  await press('Review');
  await execute('Update stack', 'UPDATE_ROLLBACK_COMPLETE');
  expect(await page.locator('#failure').textContent()).toMatch(
    /Monitor \(AWS::EC2::Instance\).*monitor.conf: No such file/s,
  );
  const reason = await page.locator('#failure .reason').boundingBox();
  expect(reason && reason.y + reason.height).toBeLessThan(VIEWPORT.height);
  if (process.env.UPDATE) await page.screenshot({ path: file('docs/guides/cloudformation.png') });

  await follow('Delete…');
  await page.getByLabel('Type swarm to confirm').fill('swarm');
  await execute('Delete stack', 'DELETE_COMPLETE');
  for (const listing of ['ps -aq', 'volume ls -q', 'network ls -q --filter type=custom'])
    expect(await engine.docker(...listing.split(' ')), listing).toBe('');
  expect(errors).toEqual([]);
});
