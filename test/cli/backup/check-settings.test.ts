import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { createCliHarness } from '../support/cli-context.ts';

const spec = (name: string, more = '') =>
  `apiVersion: skep/v1alpha1\nkind: ClusterSpec\nmetadata: { name: ${name} }\nspec:\n  provider: local\n  managers: { count: 3 }\n${more}`;

async function validate({
  to = 's3:https://s3.example.com/acme',
  env = 'backup.env',
  text = 'RESTIC_PASSWORD=hunter2\n',
}) {
  const { dir, run, stdout, stderr } = await createCliHarness();
  await mkdir(join(dir, 'clusters'));
  const prod = spec('prod', `  backups:\n    to: ${to}\n    env: ${env}\n`);
  await writeFile(join(dir, 'clusters/all.yaml'), [spec('first'), prod, spec('last')].join('---\n'));
  await writeFile(join(dir, 'clusters/backup.env'), text);
  const code = await run('validate', 'clusters');
  expect(stdout.text() + stderr.text()).not.toContain('hunter');
  return { code, errors: stdout.text(), warnings: stderr.text() };
}

describe('skep validate with spec.backups', () => {
  it.each([
    's3:https://s3.example.com/acme/prod',
    's3:s3.amazonaws.com/acme',
    's3://minio:9000/acme',
    'rest:http://nas/',
  ])('accepts %s', async (to) => expect(await validate({ to })).toMatchObject({ code: 0, warnings: '' }));

  it.each([
    [{ to: 's3:https://s3.example.com/' }, 'all.yaml:15:9: spec.backups.to: the address has no bucket'],
    [{ to: 's3://acme/prod' }, 'all.yaml:15:9: spec.backups.to: restic reads "acme" as a host name'],
    [{ to: 'rest:http://nas:80000/' }, 'all.yaml:15:9: spec.backups.to: the address has no valid host name or port'],
    [{ env: '../backup.env' }, 'all.yaml:16:10: spec.backups.env: ../backup.env is outside of'],
    [{ text: '# keys\nRESTIC_PASWORD=hunter2' }, 'backup.env:2:1: RESTIC_PASSWORD is required (found RESTIC_PASWORD)'],
    [
      { text: 'A="1\n2"\nRESTIC_PASSWORD=\'hunter2' },
      'backup.env:3:17: unterminated quote in the value of RESTIC_PASSWORD',
    ],
    [{ text: 'RESTIC_PASSWORD=hunter2\0' }, 'backup.env:1:1: the file is not UTF-8 text'],
  ])('rejects %j', async (given, error) => {
    expect(await validate(given)).toMatchObject({ code: 2, errors: expect.stringContaining(`clusters/${error}`) });
  });

  const password = 'RESTIC_PASSWORD=hunter2\n';
  it.each([
    [{ env: 'other.env' }, 'all.yaml:16:10: spec.backups.env: other.env does not exist'],
    [{ text: 'RESTIC_PASSWORD=hunter$$2' }, 'backup.env:1:17: RESTIC_PASSWORD is used exactly as written'],
    [
      { text: `${password}RESTIC_REST_PASSWORD=hunter$$2` },
      'backup.env:2:22: RESTIC_REST_PASSWORD is not used as written',
    ],
    [
      { text: `${password}AWS_ACCESS_KEY_ID=hunter` },
      'backup.env:2:1: AWS_ACCESS_KEY_ID requires AWS_SECRET_ACCESS_KEY',
    ],
    [{ text: `${password}AWS_ACCES_KEY_ID=hunter` }, 'backup.env:2:1: restic does not read AWS_ACCES_KEY_ID (did you'],
    [{ text: `${password}RESTIC_REPOSITORY=/x` }, 'backup.env:2:1: RESTIC_REPOSITORY is ignored'],
    [{ text: 'A=ENC[AES256_GCM,data:x]\nsops_version=3' }, 'all.yaml:16:10: spec.backups.env: '],
  ])('warns about %j', async (given, warning) => {
    expect(await validate(given)).toMatchObject({ code: 0, warnings: expect.stringContaining(`clusters/${warning}`) });
  });
});
