import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { startTeamSite, type TeamSite } from '../support/hosts/team-site.ts';
import { buildRelease } from '../support/released-source.ts';
import { removeFolder } from '../support/remove-folder.ts';

/** The recipe for previews on one server, whose controller is skep 0.12. Each test continues the one before. */

const SCRIPT = fileURLToPath(new URL('../../manifests/ci/preview.sh', import.meta.url));
const SPEC = 'clusters/prod.yaml';
const COMMIT = 'git add . && git commit -qm Change && git push -q';

let release: ReturnType<typeof buildRelease>;
let site: TeamSite;

async function job(step: 'release' | 'remove', number: number): Promise<string> {
  const runner = await site.clone('ci', '--depth=1');
  const variables = { CLUSTER: 'prod', STACK: `shop-pr-${number}`, FILES: 'compose.preview.yaml', DISCARD: 'web' };
  const env = { ...variables, PREVIEW_ENV: 'KEY=minnow1\nTOKEN=minnow2' };
  return runner.type(`git checkout -qb pr-${number}; sh ${SCRIPT} ${step}`, env);
}

const listed = async (kind: string) => (await site.hosts.docker('s1', kind, 'ls', '--format', '{{.Name}}')).split('\n');

function changePolicy(deletionPolicy: string): Promise<string> {
  const document = parse(readFileSync(join(site.ana.directory, SPEC), 'utf8'));
  site.ana.write(SPEC, stringify({ ...document, spec: { ...document.spec, deletionPolicy } }));
  return site.ana.type(`${COMMIT} && skep status && skep push && skep wait prod`);
}

beforeAll(async () => {
  release = buildRelease('db9d187a');
  site = await startTeamSite('previews', ['s1'], { release });
  const { ana } = site;
  const { services, ...project } = parse(readFileSync(join(ana.directory, 'compose.yaml'), 'utf8'));
  // Production has the published port.
  ana.write('compose.preview.yaml', stringify({ ...project, services: { web: { ...services.web, ports: [] } } }));
  await ana.type(`skep deploy --yes && ${COMMIT}`);
}, 1_200_000);
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') await site.printControllerLogs();
});
afterAll(async () => {
  await site?.down();
  if (release) await removeFolder(release.directory);
});

it('removes the services and secrets of a preview although deletionPolicy is Retain, and can be repeated', async () => {
  const tasks = await site.tasksOf('shop_web');
  await job('release', 1);
  expect(await listed('service')).toContain('shop-pr-1_web');
  expect(await site.ana.type('skep status')).toContain('--remove-stack shop-pr-1');
  expect(await job('remove', 1)).toMatch(/removed stack shop-pr-1.*Deleted the release/s);
  // The status may predate the purge. skep then waits for the next one, and cannot say that the stack was gone already.
  expect(await job('remove', 1)).not.toMatch(/Removing service|Deleted the release/);
  expect(await listed('service')).not.toContain('shop-pr-1_web');
  expect(await listed('volume')).toContain('shop-pr-1_rows');
  expect([await site.page(), await site.tasksOf('shop_web')]).toEqual(['1 swordfish1', tasks]);
});

it('does not hold the next preview, and confirms its removal with deletionPolicy Confirm', async () => {
  expect(await changePolicy('Confirm')).toContain("newer than the controller's deletionPolicy");
  await job('release', 2);
  expect(await job('remove', 2)).toMatch(/confirmed.*removed stack shop-pr-2/s);
  expect(await listed('service')).not.toContain('shop-pr-2_web');
  expect(await site.ana.type('skep secrets prod && skep plan')).not.toMatch(/shop-pr-2|^prod: /m);
});
