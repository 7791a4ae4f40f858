import { once } from 'node:events';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { SKEP } from '../../../src/model/commands.ts';
import { runAdvice } from '../../support/run-advice.ts';
import { createCliHarness } from '../support/cli-context.ts';
import { createRegionHarness } from './a-region.ts';

const TEMPLATE = `
Parameters:
  Type: {Type: String, Default: t3.small}
  Image: {Type: String, Default: ami-1}
Resources:
  Manager: {Type: AWS::EC2::Instance, Properties: {ImageId: !Ref Image, InstanceType: !Ref Type}}
  Topic: {Type: AWS::SNS::Topic}
Outputs:
  Address: {Value: !GetAtt Manager.PrivateIp}
`;

/** Without times and ids. */
const plain = (text: string): string =>
  text.replaceAll(/^\d\d:\d\d:\d\d\S*/gm, 'TIME').replaceAll(/i-[0-9a-f]{17}/g, 'i-1');

describe('skep cloudformation up', () => {
  it('creates a stack, and prints its events and then its outputs', async () => {
    const harness = await createRegionHarness({ 'my_swarm.yaml': TEMPLATE });
    expect(await harness.run('cloudformation', 'up', 'my_swarm.yaml')).toBe(0);
    expect(plain(harness.stderr.text())).toMatchInlineSnapshot(`
      "TIME my-swarm  CREATE_IN_PROGRESS  User Initiated. These resource types are only stubs here: AWS::SNS::Topic
      TIME Topic, Manager  CREATE_COMPLETE
      TIME my-swarm  CREATE_COMPLETE
      The swarm is up: docker exec i-1 docker node ls
      "
    `);
    expect(harness.stdout.text()).toMatchInlineSnapshot(`
      "OUTPUT   VALUE
      Address  10.0.0.5
      "
    `);
  });

  it('changes nothing when the stack matches the template', async () => {
    const harness = await createRegionHarness({ 'shop.yaml': TEMPLATE });
    await harness.run('cfn', 'up', 'shop.yaml', 'Type=t3.large');
    const before = harness.stderr.text().length;
    expect(await harness.run('cfn', 'up', 'shop.yaml', '-o', 'json')).toBe(0);
    expect(plain(harness.stderr.text().slice(before))).toMatchInlineSnapshot(`
      "shop is up to date.
      The swarm is up: docker exec i-1 docker node ls
      "
    `);
    expect(JSON.parse(harness.stdout.text().slice(harness.stdout.text().indexOf('{')))).toMatchInlineSnapshot(`
      {
        "apiVersion": "skep/v1alpha1",
        "kind": "Stack",
        "name": "shop",
        "outputs": {
          "Address": "10.0.0.5",
        },
        "status": "CREATE_COMPLETE",
      }
    `);
  });

  it('reports every template error with its location before creating anything', async () => {
    const wrong = TEMPLATE.replace('!Ref Image', '!Ref Imag').replace('AWS::SNS::Topic', 'AWS::RDS::DBInstance');
    const harness = await createRegionHarness({ 'shop.yaml': wrong });
    expect(await harness.run('cfn', 'up', 'shop.yaml')).toBe(2);
    expect(harness.stderr.text()).toMatchInlineSnapshot(`
      "shop.yaml:6:66: Manager: parameter or resource Imag is not defined, or its condition is false
      shop.yaml:7:17: AWS::RDS::DBInstance is not supported here (Topic)
      "
    `);
    await harness.run('cfn', 'list');
    expect(harness.stdout.text()).toBe('NAME  STATUS\n');
  });

  it('lists missing and unknown parameters', async () => {
    const template = TEMPLATE.replace('Default: ami-1', 'Description: an image with Docker');
    const harness = await createRegionHarness({ 'shop.yaml': template });
    expect(await harness.run('cfn', 'up', 'shop.yaml', 'Typ=t3.large')).toBe(2);
    expect(harness.stderr.text()).toMatchInlineSnapshot(`
      "The template has no parameter Typ (did you mean Type?).
      These parameters need a value. Add NAME=VALUE for each:
        Image  an image with Docker
      "
    `);
    const strange = template.replace('AWS::SNS::Topic', 'AWS::RDS::DBInstance');
    const other = await createRegionHarness({ 'shop.yaml': strange });
    expect(await other.run('cfn', 'up', 'shop.yaml')).toBe(2);
    expect(other.stderr.text()).toContain(
      'In addition, these resource types are not supported here: AWS::RDS::DBInstance\n',
    );
  });

  it('asks for confirmation before replacing a resource', async () => {
    const answers = ['no', 'yes'];
    const harness = await createRegionHarness({ 'shop.yaml': TEMPLATE }, { ask: async () => answers.shift() ?? null });
    await harness.run('cfn', 'up', 'shop.yaml');
    const before = harness.stderr.text().length;
    expect(await harness.run('cfn', 'up', 'shop.yaml', 'Image=ami-2')).toBe(1);
    expect(plain(harness.stderr.text().slice(before))).toMatchInlineSnapshot(`
      "  ! Manager (AWS::EC2::Instance) is replaced: its data will be lost
      You did not answer yes. Nothing was done.
      "
    `);
    expect(await harness.run('cfn', 'up', 'shop.yaml', 'Image=ami-2')).toBe(0);
    expect(await harness.run('cfn', 'up', 'shop.yaml', 'Image=ami-3')).toBe(1);
    expect(harness.stderr.text()).toContain('Nothing was done. In a script, pass --yes.');
    expect(await harness.run('cfn', 'up', 'shop.yaml', 'Image=ami-3', '--yes')).toBe(0);
  });

  it.each([
    [
      'a nested stack',
      'Inner: {Type: AWS::CloudFormation::Stack, Properties: {TemplateURL: inner.yaml, Parameters: {Image: !Ref Image}}}',
      '! The nested stack Inner holds data',
    ],
    [
      'a value that is not known yet',
      `First: {Type: AWS::EC2::Instance, UpdateReplacePolicy: Retain, Properties: {ImageId: !Ref Image}}
  Second: {Type: AWS::EC2::Instance, Properties: {ImageId: !Ref Image, UserData: !Select [1, !Split [., !GetAtt First.PrivateIp]]}}`,
      '! Second (AWS::EC2::Instance) may be replaced',
    ],
  ])('warns of a loss that %s may hide, and asks only on a terminal', async (_, resources, warning) => {
    const answers = ['no'];
    const harness = await createRegionHarness(
      { 'shop.yaml': `${TEMPLATE.split('Resources:')[0]}Resources:\n  ${resources}`, 'inner.yaml': TEMPLATE },
      { ask: async () => answers.shift() ?? null },
    );
    expect(await harness.run('cfn', 'up', 'shop.yaml')).toBe(0);
    expect(await harness.run('cfn', 'up', 'shop.yaml', 'Image=ami-2')).toBe(1);
    expect(harness.stderr.text()).toContain(warning);
    expect(await harness.run('cfn', 'up', 'shop.yaml', 'Image=ami-2')).toBe(0);
  });

  it('rolls back a failed stack, and recreates it on the next run', async () => {
    const harness = await createRegionHarness({ 'shop.yaml': TEMPLATE });
    expect(await harness.run('cfn', 'up', 'shop.yaml', 'Type=broken')).toBe(1);
    expect(plain(harness.stderr.text())).toMatchInlineSnapshot(`
      "TIME shop  CREATE_IN_PROGRESS  User Initiated. These resource types are only stubs here: AWS::SNS::Topic
      TIME Topic  CREATE_COMPLETE
      TIME Manager  CREATE_FAILED  it did not boot
      TIME shop  ROLLBACK_IN_PROGRESS  Manager: it did not boot
      TIME Topic, Manager  DELETE_COMPLETE
      TIME shop  ROLLBACK_COMPLETE  Manager: it did not boot
      shop does not match its template. Manager: it did not boot
      The created resources were deleted, unless the template retains them. To retain them for inspection: --keep-on-failure
      "
    `);
    expect(await harness.run('cfn', 'up', 'shop.yaml')).toBe(0);
  });

  it('continues a failed rollback, and then applies the update', async () => {
    const harness = await createRegionHarness({ 'shop.yaml': TEMPLATE });
    await harness.run('cfn', 'up', 'shop.yaml');
    expect(await harness.run('cfn', 'up', 'shop.yaml', 'Type=jams')).toBe(1);
    expect(harness.stderr.text()).toContain('To continue, run the same command again.');
    expect(await harness.run('cfn', 'up', 'shop.yaml', 'Type=t3.large')).toBe(0);
    expect(harness.stderr.text()).toContain('shop is UPDATE_ROLLBACK_FAILED. Finishing that operation first.');
    expect(harness.made).toEqual(['t3.small', 'jams', 't3.small', 't3.small', 't3.large']);
  });

  it('retains a failed stack on request, until asked to recreate it', async () => {
    const harness = await createRegionHarness({ 'shop.yaml': TEMPLATE });
    expect(await harness.run('cfn', 'up', 'shop.yaml', 'Type=broken', '--keep-on-failure')).toBe(1);
    expect(plain(harness.stderr.text())).toMatchInlineSnapshot(`
      "TIME shop  CREATE_IN_PROGRESS  User Initiated. These resource types are only stubs here: AWS::SNS::Topic
      TIME Topic  CREATE_COMPLETE
      TIME Manager  CREATE_FAILED  it did not boot
      TIME shop  CREATE_FAILED  Manager: it did not boot
      shop does not match its template. Manager: it did not boot
      The created resources are retained for inspection. The next up deletes them and recreates the stack.
      "
    `);
    expect(await harness.run('cfn', 'up', 'shop.yaml', 'Type=t3.small', '--yes')).toBe(0);
  });

  it.each([
    ['swarm', 'No instance is a manager of a swarm. To see the boot log of i-1: '],
    ['ended', 'To see the boot log of i-1: '],
  ])('points to the logs of an instance whose user data did not create a swarm: %s', async (state, line) => {
    const harness = await createRegionHarness({ 'shop.yaml': TEMPLATE });
    await writeFile(join(harness.dir, 'docker'), `#!/bin/sh\n[ "$1" != exec ] || echo ${state}\n`);
    await harness.run('cfn', 'up', 'shop.yaml');
    expect(plain(harness.stderr.text()).split('\n')).toContainEqual(expect.stringMatching(`^${line}`));
  });

  it('reports the file and line of errors in nested templates', async () => {
    const nest = (url: string): string =>
      `Resources:\n  Inner: {Type: AWS::CloudFormation::Stack, Properties: {TemplateURL: "${url}"}}\n`;
    const harness = await createRegionHarness({
      'shop.yaml': `${nest('https://bucket/parts/net.yaml')}  Db: {Type: AWS::RDS::DBInstance}\n`,
    });
    await mkdir(join(harness.dir, 'parts'));
    await writeFile(join(harness.dir, 'parts/net.yaml'), `${nest('./db.yaml')}  Api: {Type: AWS::RDS::DBCluster}\n`);
    await writeFile(join(harness.dir, 'parts/db.yaml'), 'Resources:\n  Vpc: {Type: AWS::RDS::DBProxy}\n');
    expect(await harness.run('cfn', 'up', 'shop.yaml')).toBe(2);
    const lines = harness.stderr.text().trim().split('\n');
    expect(lines).toEqual([
      expect.stringMatching(/shop.yaml:3:14: AWS::RDS::DBInstance is not supported here/),
      expect.stringMatching(/^parts\/net.yaml:3:15: AWS::RDS::DBCluster is not supported here/),
      expect.stringMatching(/^parts\/db.yaml:2:15: AWS::RDS::DBProxy is not supported here/),
    ]);
  });

  it('waits for a manager whose Docker daemon is still starting, such as after a reboot', async () => {
    const harness = await createRegionHarness({ 'shop.yaml': TEMPLATE });
    const said = join(harness.dir, 'said');
    await writeFile(said, 'starts');
    await writeFile(
      join(harness.dir, 'docker'),
      `#!/bin/sh\n[ "$1" != exec ] || { read -r line <${said}; echo "$line"; }\n`,
    );
    const run = harness.run('cfn', 'up', 'shop.yaml');
    await harness.until('shop  CREATE_COMPLETE');
    await harness.clock.step(5_000);
    await writeFile(said, 'manager');
    await harness.clock.step(5_000);
    expect(await run).toBe(0);
    expect(harness.stderr.text()).toMatch(/The swarm is up: docker exec i-\w+ docker node ls/);
  });

  it('suggests what to check when there is no progress for a long time', async () => {
    const harness = await createRegionHarness({ 'shop.yaml': TEMPLATE });
    const run = harness.run('cfn', 'up', 'shop.yaml', 'Type=slow');
    await harness.until('Manager  CREATE_IN_PROGRESS');
    await harness.clock.step(120_000);
    harness.stop.abort();
    await run;
    expect(harness.stderr.text().match(/Still in progress: Manager\. To view .*/g)).toHaveLength(1);
  });

  it('stops on Ctrl-C, and explains what happens to the stack', async () => {
    const harness = await createRegionHarness({ 'shop.yaml': TEMPLATE });
    const run = harness.run('cfn', 'up', 'shop.yaml', 'Type=slow');
    await harness.until('Manager  CREATE_IN_PROGRESS');
    harness.stop.abort();
    expect(await run).toBe(1);
    expect(harness.stderr.text()).toContain('Interrupted. Resources created so far remain');
  });
});

describe('parameter values', () => {
  it.each([
    ['a list in create-stack format', '[{"ParameterKey": "Type", "ParameterValue": "t3.large"}]'],
    ['a list in deploy format', '["Type=t3.large"]'],
    ['a mapping', '{"Type": "t3.large"}'],
    ['a mapping in CodePipeline format', '{"Parameters": {"Type": "t3.large"}}'],
    ['lines', '# the size\nType=t3.large\n\n'],
    ['lines saved on Windows', '\uFEFFType=t3.large\r\n'],
    ['JSON saved on Windows', '\uFEFF{"Type": "t3.large"}\r\n'],
  ])('are read from a file with %s', async (_form, text) => {
    const harness = await createRegionHarness({ 'shop.yaml': `\uFEFF${TEMPLATE}`, values: text });
    expect(await harness.run('cfn', 'up', 'shop.yaml', '--parameters', 'file://values')).toBe(0);
    expect(harness.made).toEqual(['t3.large']);
  });

  it('are taken from the stack when a file specifies UsePreviousValue', async () => {
    const values = '[{"ParameterKey": "Type", "UsePreviousValue": true}]';
    const harness = await createRegionHarness({ 'shop.yaml': TEMPLATE, values });
    await harness.run('cfn', 'up', 'shop.yaml', 'Type=t3.large');
    expect(await harness.run('cfn', 'up', 'shop.yaml', '--parameters', 'values')).toBe(0);
    expect(harness.stderr.text()).toContain('shop is up to date.');
    expect(harness.made).toEqual(['t3.large']);
  });

  it('are not echoed in errors, because they may be secret', async () => {
    const harness = await createRegionHarness({ 'shop.yaml': TEMPLATE, values: 'Pass-word=hunter2' });
    expect(await harness.run('cfn', 'up', 'shop.yaml', '--parameters', 'values')).toBe(2);
    expect(harness.stderr.text()).toBe('values:1:1: a parameter name has only letters and digits\n');
  });
});

describe('a stack', () => {
  it('is listed, shows its events, and is deleted with all its resources', async () => {
    const harness = await createRegionHarness({ 'shop.yaml': TEMPLATE });
    await harness.run('cfn', 'up', 'shop.yaml');
    const before = harness.stdout.text().length;
    expect(await harness.run('cfn', 'list')).toBe(0);
    expect(await harness.run('cfn', 'events', 'shop')).toBe(0);
    expect(plain(harness.stdout.text().slice(before))).toMatchInlineSnapshot(`
      "NAME  STATUS
      shop  CREATE_COMPLETE
      TIME shop  REVIEW_IN_PROGRESS  User Initiated
      TIME shop  CREATE_IN_PROGRESS  User Initiated. These resource types are only stubs here: AWS::SNS::Topic
      TIME Manager  CREATE_IN_PROGRESS
      TIME Topic  CREATE_IN_PROGRESS
      TIME Topic  CREATE_COMPLETE
      TIME Manager  CREATE_COMPLETE
      TIME shop  CREATE_COMPLETE
      "
    `);
    expect(await harness.run('cfn', 'down', 'shop')).toBe(0);
    expect(await harness.run('cfn', 'down', 'shop')).toBe(2);
    expect(harness.stderr.text()).toContain('stack shop does not exist (found: none)\n');
  });
});

it('deleting a stack that has resources asks for confirmation, but only on a terminal', async () => {
  const answers = ['no', 'yes'];
  const asked: string[] = [];
  const ask = async (question: string) => {
    asked.push(question);
    return answers.shift() ?? null;
  };
  const harness = await createRegionHarness({ 'shop.yaml': TEMPLATE }, { ask });
  await harness.run('cfn', 'up', 'shop.yaml');
  expect(await harness.run('cfn', 'down', 'shop')).toBe(1);
  expect(asked).toEqual(['Delete shop? Type yes to continue: ']);
  expect(harness.stderr.text()).toContain(
    'shop contains Manager. Their data will be lost, unless the template retains them.\nYou did not answer yes.',
  );
  expect(harness.stderr.text()).toContain('Nothing was done.');
  expect(await harness.run('cfn', 'down', 'shop')).toBe(0);
  await harness.run('cfn', 'up', 'shop.yaml');
  expect([await harness.run('cfn', 'down', 'shop', '--yes'), asked.length]).toEqual([0, 2]);
  await harness.run('cfn', 'up', 'shop.yaml');
  expect([await harness.run('cfn', 'down', 'shop'), asked.length], 'a script has nobody to ask').toEqual([0, 3]);
});

it('the images chosen for a stack persist, and an invalid image name is refused', async () => {
  const harness = await createRegionHarness({ 'shop.yaml': TEMPLATE });
  expect(await harness.run('cfn', 'up', 'shop.yaml', '--image', 'amazon-linux', '--image', 'ami-1=ubuntu:26.04')).toBe(
    0,
  );
  expect(await harness.run('cfn', 'up', 'shop.yaml')).toBe(0);
  expect(await harness.run('cfn', 'up', 'shop.yaml', '--image', 'amazon-linux')).toBe(0);
  expect(harness.stderr.text().match(/shop is up to date/g)).toHaveLength(2);
  expect(await harness.run('cfn', 'up', 'shop.yaml', '--image', 'no image')).toBe(2);
});

it('a retained resource survives the deletion of its stack, and skep reports its location', async () => {
  const kept = TEMPLATE.replace('Manager: {', 'Manager: {DeletionPolicy: Retain, ');
  const harness = await createRegionHarness({ 'shop.yaml': kept });
  await harness.run('cfn', 'up', 'shop.yaml');
  expect(await harness.run('cfn', 'down', 'shop')).toBe(0);
  expect(plain(harness.stderr.text())).toContain('TIME Manager  DELETE_SKIPPED  i-1 is retained\n');
  expect(plain(harness.stderr.text())).toContain('These resources were retained: Manager (i-1)\n');
});

it('a resource that cannot be deleted can be abandoned with the command that skep prints', async () => {
  const harness = await createRegionHarness({ 'shop.yaml': TEMPLATE });
  await harness.run('cfn', 'up', 'shop.yaml', 'Type=stuck');
  expect(await harness.whileTimePasses(harness.run('cfn', 'down', 'shop'))).toBe(1);
  const printed = SKEP.removeStackRetaining('shop', ['Manager']);
  expect(harness.stderr.text()).toContain(printed);
  const before = harness.stderr.text().length;
  expect(await harness.whileTimePasses(harness.run('cfn', 'up', 'shop.yaml', '--yes'))).toBe(1);
  const run = (line: string) => harness.run(...line.split(' ').slice(1));
  expect(
    await runAdvice(harness.stderr.text().slice(before), SKEP.removeStackRetaining('shop', ['Manager']), run),
  ).toBe(0);
  await harness.run('cfn', 'list');
  expect(harness.stdout.text()).not.toContain('DELETE_FAILED');
});

it('a stack whose export is in use is not deleted, and skep names the importing stack', async () => {
  const maker = `${TEMPLATE.trimEnd()}\n  Exported: {Value: a, Export: {Name: shared}}\n`;
  const user = 'Resources:\n  Topic: {Type: AWS::SNS::Topic, Properties: {TopicName: !ImportValue shared}}\n';
  const harness = await createRegionHarness({ 'shop.yaml': maker, 'user.yaml': user });
  await harness.run('cfn', 'up', 'shop.yaml');
  await harness.run('cfn', 'up', 'user.yaml');
  expect(await harness.run('cfn', 'down', 'shop')).toBe(1);
  expect(harness.stderr.text()).toMatch(/^Export shared cannot be deleted as it is in use by user$/m);
});

describe('skep cloudformation serve', () => {
  it('prints the settings for the AWS CLI, and exits on Ctrl-C', async () => {
    const harness = await createRegionHarness({}, { env: { AWS_REGION: 'eu-west-3' } });
    const run = harness.run('cfn', 'serve');
    await harness.until('Ctrl-C');
    harness.stop.abort();
    expect(await run).toBe(0);
    expect(harness.stdout.text()).toMatchInlineSnapshot(`
      "export AWS_ENDPOINT_URL=http://127.0.0.1:7538 AWS_REGION=eu-west-3 AWS_DEFAULT_REGION=eu-west-3
      export AWS_ACCESS_KEY_ID=skep AWS_SECRET_ACCESS_KEY=skep AWS_SESSION_TOKEN=
      "
    `);
  });

  it('serves the templates with a token of its own, which it does not write to a log', async () => {
    const harness = await createRegionHarness({ 'shop.yaml': TEMPLATE });
    const run = harness.run('cfn', 'serve', '--templates', '.', '--web', 'localhost:0');
    await harness.until('Templates and stacks');
    const url = /http:\S+/.exec(harness.stderr.text())?.[0] ?? '';
    const token = (await readFile(join(harness.dir, '.skep/region/web-token'), 'utf8')).trim().split(' ')[2];
    expect(await (await fetch(url, { headers: { authorization: `Bearer ${token}` } })).text()).toContain('shop.yaml');
    harness.stop.abort();
    expect(await run).toBe(0);
    expect(harness.stderr.text() + harness.stdout.text()).not.toContain(token);
  });

  it('only warns if the default port of the pages is taken, and fails for a chosen one', async () => {
    const other = createServer().listen(7539, '127.0.0.1');
    onTestFinished(() => void other.close());
    await once(other, 'listening').catch(() => {}); // it may be taken already
    const harness = await createRegionHarness({});
    expect(await harness.run('cfn', 'serve', '--web', '127.0.0.1:7539')).toBe(1);
    expect(harness.stdout.text()).toBe('');
    const run = harness.run('cfn', 'serve');
    await harness.until('Warning: the pages cannot be served');
    harness.stop.abort();
    expect(await run).toBe(0);
    expect(harness.stdout.text()).toContain('export AWS_ENDPOINT_URL');
  });

  it.each(['--web=0.0.0.0:7539', '--web=[::]:7539', '--web=127.0.0.1.invalid:7539', '--templates=missing'])(
    'refuses %s before it opens the region',
    async (flag) => expect(await (await createCliHarness()).run('cfn', 'serve', flag)).toBe(2),
  );
});
