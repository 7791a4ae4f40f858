import { join } from 'node:path';
import { expect, it } from 'vitest';
import { pathsOf } from '../../../src/cli/files/paths.ts';
import { draftDeployment } from '../../../src/operations/deploy/draft-deployment.ts';
import { ABSENT_OPERATOR } from '../../../src/operations/deploy/operator.ts';
import { createRedactor, withoutPublicValues } from '../../../src/operations/deploy/redaction.ts';
import { localReleaseStore } from '../../../src/spec-files/delivery/local-release-store.ts';
import { aReleasedProject } from '../support/released-project.ts';

/** What the output of a build, and every error, passes through once the project is loaded. */
async function redactorOf({ harness }: Awaited<ReturnType<typeof aReleasedProject>>, secrets: readonly string[]) {
  const paths = pathsOf({}, harness.context);
  const { conceal, redact } = createRedactor();
  const lists = { files: [], profiles: [], data: [], open: [], secrets };
  const directory = join(harness.dir, 'My.Shop');
  const request = { cluster: 'demo', directory, ...lists, isEmptyAccepted: false, isForced: false };
  const controller = await localReleaseStore('demo', paths).read();
  await draftDeployment(request, paths, harness.context, { controller, operator: { ...ABSENT_OPERATOR, conceal } });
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
  expect(withoutPublicValues({ DB: 'web-shop', KEY: 'web-shop-key' }, ['web-shop'])).toEqual({ KEY: 'web-shop-key' });
});

it('redacts only credentials in the plan', () => {
  const { conceal, redactCredentials } = createRedactor();
  const names = ['APP_KEYS', 'DB_PWD', 'GPG_PASSPHRASE', 'SLACK_WEBHOOK_URL'];
  conceal({ PORT: '8080', ...Object.fromEntries(names.map((name, i) => [name, `swordfish${i}`])) });
  const expected = ['8080', ...names.map((name) => `\${${name}}`)].join(' ');
  expect(redactCredentials('8080 swordfish0 swordfish1 swordfish2 swordfish3')).toBe(expected);
});
