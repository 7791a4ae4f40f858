import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Duplex } from 'node:stream';
import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';
import type { Engine, EngineCall } from '../../src/docker/engine.ts';
import { startRegion } from '../support/aws/region.ts';

/** As the Engine API frames a container's standard output. */
function frame(what: object): Buffer {
  const text = Buffer.from(`${JSON.stringify(what)}\n`);
  const header = Buffer.from([1, 0, 0, 0, 0, 0, 0, 0]);
  header.writeUInt32BE(text.length, 4);
  return Buffer.concat([header, text]);
}

it('processes on an instance cannot read host files as templates, including nested ones', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'skep-guests-'));
  const file = join(directory, 'mine.yaml');
  writeFileSync(file, 'Description: mine\nResources: {Net: {Type: "AWS::EC2::VPC"}}\n');
  const TemplateURL = pathToFileURL(file).href;
  const headers = { authorization: 'Credential=ann/20260101/eu-west-3/cloudformation/aws4_request' };
  const ask = (Action: string, more: object): string => new URLSearchParams({ Action, ...more }).toString();
  const summary = ask('GetTemplateSummary', { TemplateURL });
  const nested = { Nested: { Type: 'AWS::CloudFormation::Stack', Properties: { TemplateURL } } };
  const stack = ask('CreateStack', { StackName: 'shop', TemplateBody: JSON.stringify({ Resources: nested }) });

  let heard = '';
  const instance = new Duplex({
    read() {},
    write(chunk, _, done) {
      heard += chunk;
      done();
    },
  });
  const engine = {
    call: async ({ path }: EngineCall) =>
      path === '/containers/json'
        ? [{ State: 'running', Labels: { 'skep.instance': 'i-1', 'skep.instance-network': '' } }]
        : undefined,
    hijack: async () => instance,
  } as unknown as Engine;
  const region = await startRegion({ engine, hostConfig: {}, imageOf: () => '' });
  instance.push(frame({ address: '10.0.0.2' }));
  for (const [id, body] of [summary, stack].entries())
    instance.push(frame({ call: { id, method: 'POST', path: '/', headers, body: btoa(body) } }));
  const answers = () =>
    [...heard.matchAll(/"id":(\d),"status":(\d+).*"body":"([^"]*)"/g)]
      .map(([, id, status, body = '']) => `${id} ${status} ${/<Message>(.*)/.exec(atob(body))?.[1]}`)
      .sort();
  await expect.poll(answers).toHaveLength(2);
  expect(answers()).toEqual([
    expect.stringContaining(`0 400 No template was found at ${TemplateURL}`),
    expect.stringContaining('1 400 Nested: the file mine.yaml was not found next to the template'),
  ]);
  // Programs of this machine can.
  const answered = await fetch(region.url, { method: 'POST', headers, body: summary });
  expect(await answered.text()).toContain('<Description>mine');
  await region.end();
  rmSync(directory, { recursive: true });
});
