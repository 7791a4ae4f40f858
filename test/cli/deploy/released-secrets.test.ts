import { join } from 'node:path';
import { expect, it } from 'vitest';
import { pathsOf } from '../../../src/cli/files/paths.ts';
import { oneLine } from '../../../src/docker/problems.ts';
import { draftDeployment } from '../../../src/operations/deploy/draft-deployment.ts';
import { ABSENT_OPERATOR } from '../../../src/operations/deploy/operator.ts';
import { planDeployment } from '../../../src/operations/deploy/plan-deployment.ts';
import { concealSecretsOf } from '../../../src/operations/deploy/private-files.ts';
import { createRedactor } from '../../../src/operations/deploy/redaction.ts';
import { localReleaseStore } from '../../../src/spec-files/delivery/local-release-store.ts';
import { encrypted, useFakeSops } from '../../support/fake-sops.ts';
import { aProject } from '../support/compose-project.ts';
import { aReleasedProject } from '../support/released-project.ts';

function requestFor(cluster: string, dir: string) {
  const lists = { files: [], profiles: [], data: [], open: [] };
  return { cluster, directory: join(dir, 'My.Shop'), ...lists, isEmptyAccepted: false, isForced: false };
}

/** What the output of a build, and every error, passes through once the project is loaded. */
async function redactorOf({ harness }: Awaited<ReturnType<typeof aReleasedProject>>, secrets: readonly string[]) {
  const paths = pathsOf({}, harness.context);
  const { conceal, exempt, redact } = createRedactor();
  const request = { ...requestFor('demo', harness.dir), secrets };
  const controller = await localReleaseStore('demo', paths).read();
  await draftDeployment(request, paths, harness.context, {
    controller,
    operator: { ...ABSENT_OPERATOR, conceal, exempt },
  });
  return redact;
}

it('redacts the values that a run sends, by --secret or as its own edit, and the password in a URL', async () => {
  const project = await aReleasedProject();
  await project.put('My.Shop', { '.env': 'KEY=swordfish2\nURL=postgres://app:swordfish3@db/app\n' });
  for (const secrets of [['.env'], []])
    expect((await redactorOf(project, secrets))('swordfish1 swordfish2 swordfish3')).not.toContain('swordfish');
});

it('leaves the words of its own messages alone', async () => {
  const project = await aReleasedProject('NODE_ENV=production\nCOMPOSE_FILE=compose.yaml\n');
  const message = "To send production's version, add --file compose.yaml";
  expect((await redactorOf(project, []))(message)).toBe(message);
  const redactor = createRedactor();
  redactor.conceal({ DB: 'web-shop', KEY: 'web-shop-key' });
  redactor.exempt(['web-shop']);
  expect(redactor.redact('web-shop has web-shop-key')).toMatch(/^web-shop has \$\{KEY\}$/);
});

it('leaves the name of a file alone, although a variable has it', async () => {
  const project = await aReleasedProject('TOKEN_FILE=token.txt\n');
  expect((await redactorOf(project, []))('add --secret token.txt')).toBe('add --secret token.txt');
});

it("redacts a copied stack's mounted and encrypted secrets in the output of a failed service", async () => {
  useFakeSops();
  const compose =
    'services: {web: {image: web, secrets: [token], volumes: ["./local.ini:/a:ro"]}}\nsecrets: {token: {file: token}}';
  const { harness } = await aProject({
    'compose.yaml': compose,
    'local.ini': 'swordfish1',
    token: encrypted('swordfish2'),
  });
  const { dir, context } = harness;
  const draft = await draftDeployment(requestFor('prod', dir), pathsOf({}, context), context);
  const redactor = createRedactor();
  await concealSecretsOf(await planDeployment(draft, context), redactor);
  expect(redactor.redact('swordfish1 swordfish2')).not.toContain('swordfish');
});

it('redacts what remains of a value in the shortened output of a health check', () => {
  const { conceal, redact } = createRedactor();
  conceal({ KEY: 'swordfish-and-marlin' });
  const outputs = Array.from({ length: 300 }, (_, i) => `${'.'.repeat(i)}swordfish-and-marlin${'.'.repeat(300 - i)}`);
  expect(outputs.map((text) => redact(oneLine(text))).join()).not.toMatch(/swor|rlin/);
});

it('redacts only credentials in the plan', () => {
  const { conceal, redactCredentials } = createRedactor();
  const names = ['APP_KEYS', 'DB_PWD', 'GPG_PASSPHRASE', 'SLACK_WEBHOOK_URL'];
  conceal({ PORT: '8080', ...Object.fromEntries(names.map((name, i) => [name, `swordfish${i}`])) });
  const expected = ['8080', ...names.map((name) => `\${${name}}`)].join(' ');
  expect(redactCredentials('8080 swordfish0 swordfish1 swordfish2 swordfish3')).toBe(expected);
});
