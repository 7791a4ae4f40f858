import { appendFile, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, it } from 'vitest';
import { EngineError } from '../../src/docker/engine-error.ts';
import { listStacks, uuidOf } from '../../src/local-aws/client/find-stack.ts';
import { controllerStack } from '../../src/model/aws-controller.ts';
import type { ClusterName } from '../../src/model/ids.ts';
import { ACCOUNT_STACK, balancerStack, baseStack, digestTag, poolStack, TAG } from '../../src/providers/aws/names.ts';
import { engineOfNames } from '../support/aws/region.ts';
import { ANY_SECRET, MARKUP, SECRET, SHOP, startLocalStacks } from './support/local-stacks.ts';

type Fields = Readonly<Record<string, string>>;

const TOPIC = 'Resources: {Topic: {Type: AWS::SNS::Topic}}\n';

const instanceWith = (properties: string): string =>
  `${SHOP.split('Resources:')[0]}Resources: {Web: {Type: AWS::EC2::Instance, Properties: {${properties}}}}`;

/** A client that follows redirects, and checks every response for secrets and markup. */
async function openPages(...args: Parameters<typeof startLocalStacks>) {
  const server = await startLocalStacks(...args);
  const ownToken = new URL(server.link).searchParams.get('token');
  async function request(path: string, init: RequestInit = {}, token = ownToken) {
    const headers = token ? { authorization: `Bearer ${token}` } : {};
    const response = await fetch(new URL(path, server.url), { ...init, headers });
    const html = await response.text();
    expect(response.url + html).not.toMatch(ANY_SECRET);
    expect(html).not.toContain(MARKUP);
    expect(html, 'a link that leaves the private path').not.toMatch(/(href|action)="\//);
    const text = html.replace(/<[^>]*>/g, ' ').replace(/\s+/g, ' ');
    return { status: response.status, path: new URL(response.url).pathname.slice(1), html, text };
  }
  const key = /name="key" value="([^"]+)"/.exec((await request('/templates/shop.yaml')).html)?.[1] ?? '';
  const post = (path: string, fields: Fields = {}, token = ownToken) =>
    request(path, { method: 'POST', body: new URLSearchParams({ key, ...fields }) }, token);
  const statuses = async () =>
    (await listStacks(server.region)).filter(({ ParentId }) => !ParentId).map(({ StackStatus }) => StackStatus);
  const until = (...expected: string[]) => expect.poll(statuses).toEqual(expected);
  const review = (fields: Fields = {}, file = 'shop.yaml') =>
    post(`/templates/${file}`, { 'stack-name': 'shop', ...fields });
  async function launch(fields: Fields = {}, file = 'shop.yaml', status = 'CREATE_COMPLETE') {
    const { path } = await post((await review(fields, file)).path);
    await until(status);
    return { path, form: `/templates/${file}?stack=${uuidOf(path)}` };
  }
  return { server, request, post, statuses, until, review, launch };
}

describe('the list of templates', () => {
  it('shows each error with its file and line, until the file is corrected', async () => {
    const { server, request } = await openPages({
      'syntax.yaml': 'Resources:\n  A: [\n',
      'type.yaml': 'Resources:\n  Db:\n    Type: AWS::RDS::DBInstance\n',
      'ref.yaml': SHOP.replace('!Ref Size', '!Ref Siz'),
      'alias.yaml': `${TOPIC}Description: *.example.com\n`,
      'comma.json': '{"Resources": {},\n"Metadata": [1,,2]\n\n}\n',
      'case.yaml': TOPIC.replace('SNS', 'Sns'),
      'large.yaml': '#'.repeat(1_000_001),
    });
    const { text } = await request('/');
    expect(text).toMatch(/syntax.yaml:3:1: invalid YAML/);
    expect(text).toContain('type.yaml:3:11: AWS::RDS::DBInstance is not supported here');
    expect(text).toContain('ref.yaml:10:50: parameter or resource Siz is not defined');
    expect.soft(text).toContain('alias.yaml:2:14: invalid YAML');
    expect.soft(text).toContain('comma.json:2:16: invalid JSON');
    expect.soft(text).not.toContain('at line');
    expect.soft(text).toContain('AWS::Sns::Topic is not supported here. Did you mean AWS::SNS::Topic?');
    expect(text).toContain('large.yaml: a template may have at most 1 MB');
    expect(text.match(/Launch… \S+/g)).toEqual(['Launch… shop.yaml', 'Launch… swarm.yaml']);
    await server.write('syntax.yaml', TOPIC);
    expect((await request('/')).text).toContain('Launch… syntax.yaml');
  });

  it('ends after 200 templates, says so, and stays below 100 kB', async () => {
    const many = Array.from({ length: 200 }, (_, i) => [
      `template-${i}.yaml`,
      `Description: ${'word '.repeat(200)}\n${TOPIC}`,
    ]);
    const { html } = await (await openPages(Object.fromEntries(many))).request('/');
    expect(html).toContain('has 201 templates, and only the first 200 are listed');
    expect(html.length).toBeLessThan(100_000);
  });
});

describe('a launch', () => {
  it('creates one stack, however often its forms are submitted', async () => {
    const { post, review, until } = await openPages();
    const [first, second] = await Promise.all([review(), review()]);
    const [one, two] = await Promise.all([post(first.path), post(first.path)]);
    expect([one.status, two.status, two.path]).toEqual([200, 200, one.path]);
    expect(await post(second.path)).toMatchObject({
      path: one.path,
      text: expect.stringContaining('Nothing was done'),
    });
    await post(`${first.path}/discard`);
    await until('CREATE_COMPLETE');
  });

  it('is listed as not launched until its review is discarded', async () => {
    const { request, post, review, statuses } = await openPages();
    const [first, second] = [await review(), await review()];
    expect((await request('/')).text).toContain('Not launched');
    await post(`${first.path}/discard`);
    await post(second.path);
    expect(await statuses()).toEqual([]);
  });

  it('keeps its review and continues its operation after a restart', async () => {
    const { server, post, review, until } = await openPages({ hold: 'yes', fail: 'Create' });
    const { path } = await review({ keep: 'on' });
    await server.restart();
    await post(path);
    await server.restart();
    await until('CREATE_IN_PROGRESS');
    await server.write('hold', '');
    await until('CREATE_FAILED');
  });

  it('deletes no failed stack of the same name, and links to its deletion', async () => {
    const { request, review, launch, statuses } = await openPages({ fail: 'Create' });
    const { path } = await launch({ keep: 'on' }, 'shop.yaml', 'CREATE_FAILED');
    expect((await request('/')).text).toMatch(/CREATE_FAILED.* Setup: .*quota exceeded/);
    expect(await review()).toMatchObject({ status: 400, html: expect.stringContaining(`${path}/delete`) });
    expect(await statuses()).toEqual(['CREATE_FAILED']);
    expect((await request('/templates/shop.yaml')).html).toContain('value="shop-2"');
  });

  it('masks each item of a secret list, and a secret that a program prints as JSON', async () => {
    const { request, launch } = await openPages({
      'shop.yaml': SHOP.replace('String, NoEcho', 'CommaDelimitedList, NoEcho').replace(/, Encoded.*/, '}'),
      Step: '#!/bin/sh\ncat >&2\nexit 1\n',
    });
    const fields = { keep: 'on', 'parameter-Password': `${SECRET}-a, ${SECRET}"b` };
    const { path } = await launch(fields, 'shop.yaml', 'CREATE_FAILED');
    expect((await request(path)).text).toContain('[&quot;****&quot;,&quot;****&quot;]');
  });

  it("masks secrets in the server's own output", async () => {
    const lines: string[] = [];
    const engine = engineOfNames();
    const call: typeof engine.call = (request, signal) =>
      request.path.includes(SECRET) ? Promise.reject(new EngineError(404, 'no image')) : engine.call(request, signal);
    const { launch } = await openPages(
      { 'shop.yaml': instanceWith('ImageId: !Ref Password') },
      { engine: { ...engine, call }, notify: (line) => void lines.push(line) },
    );
    await launch({ keep: 'on' }, 'shop.yaml', 'CREATE_FAILED');
    expect(lines).toContain('Pulling ****.');
  });

  it('quotes no secret in a refusal', async () => {
    const { review } = await openPages({
      'import.yaml': SHOP.replace('!Ref Size', '!ImportValue {Ref: Password}'),
      'choice.yaml': SHOP.replace('NoEcho: true', `NoEcho: true, AllowedValues: [${SECRET}-default]`),
    });
    expect((await review({}, 'import.yaml')).text).toMatch(/import.yaml:\d+:\d+: .*no stack exports \*{4}/);
    const fields = { 'parameter-Password': 'wrong', 'parameter-Note': `https://ada:${SECRET}@example.com` };
    expect((await review(fields, 'choice.yaml')).text).toContain('Password: is not one of the allowed values');
  });
});

describe('an update', () => {
  it('keeps a secret whose field is empty, unless the template would reveal it', async () => {
    const { server, post, launch, until } = await openPages();
    const { form } = await launch({ 'parameter-Password': `${SECRET}-own` });
    expect((await post(form, { 'parameter-Password': '' })).text).toContain('shop is up to date');
    await post((await post(form, { 'parameter-Password': '', 'parameter-Size': '2' })).path);
    await until('UPDATE_COMPLETE');
    const { ResourceProperties } = JSON.parse(await readFile(join(server.templates, 'request'), 'utf8'));
    expect(ResourceProperties).toMatchObject({ Size: '2', Password: `${SECRET}-own` });
    await server.write('shop.yaml', SHOP.replace(/NoEcho.*\}/, 'Default: public}'));
    expect((await post(form)).text).toContain('Password differs hidden public');
  });

  it('offers the template that was used last first, whatever the name of the stack', async () => {
    const { request, launch } = await openPages({ 'store (1).yaml': SHOP });
    const { path } = await launch({}, 'store (1).yaml');
    expect((await request(`${path}/update`)).text).toMatch(/last used store \(1\).yaml.* Templates 3 store/);
  });

  it('names the changed properties and entered secrets, and says that user data does not run again', async () => {
    const { post, launch } = await openPages({
      'shop.yaml': instanceWith('ImageId: ami-1, UserData: !Base64 {Ref: Size}'),
    });
    const { form } = await launch();
    const { text } = await post(form, { 'parameter-Size': '2' });
    expect.soft(text).toContain('Web (AWS::EC2::Instance) is changed: UserData. User data does not run again');
    expect(text).not.toContain('that you entered');
    expect((await post(form, { 'parameter-Size': '2', 'parameter-Password': SECRET })).text).toContain(
      'that you entered: Password.',
    );
  });

  it('ignores spaces around a number', async () => {
    const { post, launch } = await openPages();
    expect((await post((await launch()).form, { 'parameter-Size': '1 ' })).text).toContain('shop is up to date');
  });

  it('hides the current value of a parameter that becomes a secret', async () => {
    const { server, post, launch } = await openPages({ 'shop.yaml': SHOP.replace(/NoEcho.*\}/, 'Default: public}') });
    const { form } = await launch();
    await server.write('shop.yaml', SHOP);
    expect((await post(form, { 'parameter-Size': '2' })).text).toContain('Password hidden hidden');
  });

  it('that loses data needs the name of the stack, as a deletion does', async () => {
    const { post, launch, statuses, until } = await openPages();
    const { path, form } = await launch();
    const review = await post(form, { 'parameter-Key': 'sku' });
    expect(review.text).toContain('Orders (AWS::DynamoDB::Table) is replaced: its data will be lost');
    for (const target of [review.path, `${path}/delete`])
      expect((await post(target, { typed: 'shp' })).status).toBe(400);
    expect(await statuses()).toEqual(['CREATE_COMPLETE']);
    await post(review.path, { typed: 'shop' });
    await until('UPDATE_COMPLETE');
  });

  it('shows both failures if its rollback fails too, and continues that rollback', async () => {
    const { server, request, post, launch, until } = await openPages({ fail: 'Update' });
    const { path, form } = await launch();
    await post((await post(form, { 'parameter-Size': '2', 'parameter-Password': `${SECRET}-new` })).path);
    await until('UPDATE_ROLLBACK_FAILED');
    expect((await request(path)).text).toMatch(
      /Continue rollback.*The update failed Setup .*The rollback failed too Setup /,
    );
    expect((await post(form, { 'parameter-Size': '3' })).text).toContain('cannot be updated');
    await server.write('fail', '');
    await post(`${path}/continue-rollback`);
    await until('UPDATE_ROLLBACK_COMPLETE');
  });
});

describe('a nested stack', () => {
  const files = {
    'child.yaml': SHOP.replace(/, NoEcho.*\}/, '}'),
    'parent.yaml': `${SHOP.split('Resources:')[0]}Resources:
  Child:
    Type: AWS::CloudFormation::Stack
    Properties: {TemplateURL: child.yaml, Parameters: {Key: !Ref Key, Password: !Ref Password}}`,
  };

  it("has a read-only page that hides its parent's secret", async () => {
    const { request, post, launch } = await openPages({ ...files, fail: 'Create' });
    const { path } = await launch({ keep: 'on' }, 'parent.yaml', 'CREATE_FAILED');
    const child = /href="([^"]+)">Child</.exec((await request(path)).html)?.[1] ?? '';
    expect((await request(child)).text).toMatch(/quota exceeded.*is a nested stack.*Password hidden/);
    expect((await post(`${child}/delete`)).status).toBe(403);
  });

  it('with data changes only after the name of its parent is typed', async () => {
    const { post, launch } = await openPages(files);
    const review = await post((await launch({}, 'parent.yaml')).form, { 'parameter-Key': 'sku' });
    expect(await post(review.path)).toMatchObject({ status: 400, text: expect.stringContaining('Child holds data') });
  });

  it.each([
    ['a table', `Orders:${SHOP.split(/Orders:|Outputs:/)[1]}`, 'Orders (AWS::DynamoDB::Table) may be replaced'],
    ['the table of another nested stack', files['parent.yaml'].split('Resources:\n  ')[1] ?? '', 'Child holds data'],
  ])('whose output can replace %s changes only after that name is typed', async (_, dependent, warning) => {
    const { post, launch } = await openPages({
      ...files,
      'schema.yaml': `Parameters: {Key: {Type: String}}\n${TOPIC}Outputs: {Key: {Value: !Ref Key}}`,
      'parent.yaml': `${SHOP.split('Resources:')[0]}Resources:
  Schema: {Type: AWS::CloudFormation::Stack, Properties: {TemplateURL: schema.yaml, Parameters: {Key: !Ref Key}}}
  ${dependent.replaceAll('!Ref Key', '!GetAtt Schema.Outputs.Key')}`,
    });
    const review = await post((await launch({}, 'parent.yaml')).form, { 'parameter-Key': 'sku' });
    expect(await post(review.path)).toMatchObject({ status: 400, text: expect.stringContaining(warning) });
  });

  it('that was never created does not prevent the deletion of its parent', async () => {
    const { request, launch } = await openPages({ ...files, 'child.yaml': TOPIC });
    const { path } = await launch({ keep: 'on' }, 'parent.yaml', 'CREATE_FAILED');
    expect((await request(`${path}/delete`)).status).toBe(200);
  });
});

describe('the pages', () => {
  it('refuse a request without an act token or the form key, an unlisted file and a large body', async () => {
    const { server, request, post, review, statuses } = await openPages({ '../outside.yaml': TOPIC });
    const viewer = 'v'.repeat(20);
    await appendFile(server.tokenFile, `view bob ${viewer}\n`);
    const { path } = await review({ 'parameter-Note': 'é'.repeat(3_000) });
    for (const [token, status] of [
      [null, 401],
      ['x'.repeat(20), 401],
      [viewer, 403],
    ] as const) {
      for (const page of ['/', '/templates/shop.yaml', path])
        expect((await request(page, {}, token)).status).toBe(status);
      expect((await post(path, {}, token)).status).toBe(status);
    }
    expect((await post(path, { key: 'wrong' })).status).toBe(403);
    for (const file of ['..%2Foutside.yaml', 'Step']) expect((await review({}, file)).status).toBe(404);
    expect((await post(path, { typed: 'é'.repeat(3_000) })).status).toBe(413);
    expect(await statuses()).toEqual(['REVIEW_IN_PROGRESS']);
  });

  it('report no bug for a request that a shutdown interrupts', async () => {
    const { server, request } = await openPages();
    server.interruption.abort();
    expect([(await request('/')).status, server.errors]).toEqual([500, []]);
  });

  it("do not take the name of a controller's stack", async () => {
    const { review, statuses } = await openPages();
    const prod = 'prod' as ClusterName;
    for (const name of [
      ACCOUNT_STACK,
      controllerStack(prod),
      baseStack(prod),
      balancerStack(prod),
      poolStack(prod, 'web'),
    ])
      expect((await review({ 'stack-name': name })).text).toContain('is reserved for a skep controller');
    expect(await statuses()).toEqual([]);
  });

  it("show a controller's stack without its secrets, and do not change it", async () => {
    const values = { EngineConfig: btoa(SECRET), Token: SECRET, Url: `https://ada:${SECRET}@example.com` };
    const parameters = Object.keys(values).map((name) => `${name}: {Type: String}`);
    const { server, request, post, until } = await openPages({ 'own.yaml': `Parameters: {${parameters}}\n${TOPIC}` });
    const { Id, StackId } = await server.region.call('CreateChangeSet', {
      ...{ StackName: 'owned', ChangeSetName: 'first', ChangeSetType: 'CREATE', Capabilities: [] },
      TemplateURL: pathToFileURL(join(server.templates, 'own.yaml')).href,
      Parameters: Object.entries(values).map(([ParameterKey, ParameterValue]) => ({ ParameterKey, ParameterValue })),
      Tags: [TAG.owner, digestTag('Token')].map((Key) => ({ Key, Value: 'x' })),
    });
    await server.region.call('ExecuteChangeSet', { ChangeSetName: Id, DisableRollback: 'false' });
    const path = `/stacks/${uuidOf(StackId)}`;
    const { text } = await request(path);
    expect(text).toContain('EngineConfig hidden Token hidden Url https://…@example.com');
    expect(text).not.toContain('Delete…');
    const actions = ['delete', 'continue-rollback', 'changes/first', 'changes/first/discard'].map(
      (action) => `${path}/${action}`,
    );
    for (const target of [...actions, `/templates/shop.yaml?stack=${uuidOf(StackId)}`])
      expect((await post(target, { typed: 'owned' })).status).toBe(403);
    await until('CREATE_COMPLETE');
  });
});

describe('the values of a submitted form', () => {
  const linkIn = (html: string, label: string) =>
    new RegExp(`href="([^"]+)">${label}`).exec(html)?.[1]?.replaceAll('&amp;', '&') ?? 'no-link';

  it('return from its review, except for secrets, until the review is discarded', async () => {
    const { request, review, post } = await openPages();
    const secrets = { 'parameter-Password': SECRET, 'parameter-Note': `https://ada:${SECRET}@example.com/` };
    const reviewed = await review({ 'stack-name': 'mine', 'parameter-Size': '3', keep: 'on', ...secrets });
    const { html } = await request(linkIn(reviewed.html, 'Back'));
    expect(html).toMatch(/value="mine".*name="parameter-Size"[^>]*value="3".*name="keep" checked/s);
    expect(html.match(/Enter this value again/g)).toHaveLength(2);
    await post(`${reviewed.path}/discard`);
    expect((await request(linkIn(reviewed.html, 'Back'))).text).toContain('no longer available');
  });

  it('return from the review of an update, which names the cause of each replacement', async () => {
    const { request, launch, post } = await openPages();
    const { html, text } = await post((await launch()).form, { 'parameter-Key': 'sku' });
    expect(text).toMatch(/1 replacement .*Orders .* replacement caused by KeySchema/);
    expect((await request(linkIn(html, 'Back'))).html).toMatch(/Update shop from.*value="sku" selected/s);
  });

  it('return from a failed launch, with an unused name', async () => {
    const { request, launch } = await openPages({ fail: 'Create' });
    const { path } = await launch({ keep: 'on', 'parameter-Size': '3' }, 'shop.yaml', 'CREATE_FAILED');
    const { html } = await request(linkIn((await request(path)).html, 'Open the form'));
    expect(html).toMatch(/value="shop-2".*name="parameter-Size"[^>]*value="3"/s);
  });
});

it("the pages show a template's parameter groups, its stubs and its exports", async () => {
  const { request, review, launch } = await openPages({
    'topic.yaml': `${TOPIC}Parameters: {A: {Type: String, Default: a}, B: {Type: String, Default: b}, C: {Type: String, Default: c}}
Metadata: {AWS::CloudFormation::Interface: {ParameterGroups: [{Label: {default: Network}, Parameters: [C, B, C, Unknown]}]}}
Outputs: {Arn: {Value: !Ref Topic, Export: {Name: alerts}}}`,
  });
  expect((await request('/templates/topic.yaml')).text).toContain('Network C B Other parameters A');
  expect((await review({}, 'topic.yaml')).text).toContain('Topic (AWS::SNS::Topic) is created stub');
  const { text } = await request((await launch({}, 'topic.yaml')).path);
  expect(text).toContain('exported as alerts');
  expect(text).not.toContain('Not launched');
});
