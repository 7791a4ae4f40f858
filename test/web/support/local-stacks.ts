import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { systemClock as clock } from '../../../src/base/clock.ts';
import { systemRandom as random } from '../../../src/base/random.ts';
import type { RegionClient } from '../../../src/local-aws/client/region.ts';
import { openRegion, type RegionOptions } from '../../../src/local-aws/region.ts';
import { openStore } from '../../../src/local-aws/store.ts';
import { cloudFormationCaller } from '../../../src/main/call-region.ts';
import { openLocalStackPages } from '../../../src/web/local-stacks/open-pages.ts';
import { namesOnly } from '../../support/aws/region.ts';

/** Every secret of these tests starts with this. Its length is a multiple of 3, so its Base64 form is a prefix too. */
export const SECRET = 'hunter2marker99';
export const ANY_SECRET = new RegExp(`${SECRET}|${btoa(SECRET)}`);
/** Twelve bytes precede the secret, so `ANY_SECRET` also finds it in the script's Base64 form. */
export const SECRET_SCRIPT = `#!/bin/sh\n# ${SECRET}`;
export const MARKUP = '<img src=x onerror=alert(1)>';

export const SHOP = `Description: A shop ${MARKUP}
Parameters:
  Size: {Type: Number, Default: 1, MaxValue: 5, Description: 'The size ${MARKUP}'}
  Key: {Type: String, Default: id, AllowedValues: [id, sku]}
  Note: {Type: String, Default: '">${MARKUP}'}
  Password: {Type: String, NoEcho: true, Default: ${SECRET}-default}
Resources:
  Setup:
    Type: Custom::Step
    Properties: {ServiceToken: local, Size: !Ref Size, Password: !Ref Password, Encoded: !Base64 {Ref: Password}}
  Orders:
    Type: AWS::DynamoDB::Table
    Properties:
      BillingMode: PAY_PER_REQUEST
      AttributeDefinitions: [{AttributeName: !Ref Key, AttributeType: S}]
      KeySchema: [{AttributeName: !Ref Key, KeyType: HASH}]
Outputs:
  Greeting: {Value: !Ref Note}
`;

/**
 * The program of `Custom::Step`. It waits while the file `hold` is not empty, and fails if its request matches a pattern
 * in the file `fail`. Its error quotes the secrets.
 */
const STEP = `#!/bin/sh
cd "$(dirname "$0")" || exit
cat >request
while [ -s hold ]; do sleep 0.05; done
if grep -q -f fail request; then
  echo "quota exceeded ${MARKUP} $(grep -o -e '"Password":"[^"]*"' -e '"Encoded":"[^"]*"' request | xargs)" >&2
  exit 1
fi
echo '{"PhysicalResourceId": "step"}'
`;

/** The pages of `skep cloudformation serve`, on a region without Docker. They stop when the test finishes. */
export async function startLocalStacks(
  files: Readonly<Record<string, string>> = {},
  options: Partial<RegionOptions> = {},
) {
  const directory = await mkdtemp(join(tmpdir(), 'skep-pages-'));
  const templates = join(directory, 'templates');
  const write = (name: string, text: string) => writeFile(join(templates, name), text);
  await mkdir(templates);
  await writeFile(join(templates, 'Step'), STEP, { mode: 0o755 });
  for (const [name, text] of Object.entries({ fail: '', 'shop.yaml': SHOP, ...files })) await write(name, text);
  const interruption = new AbortController();
  const errors: unknown[] = [];
  const report = (error: unknown): void => void errors.push(error);

  async function start() {
    const store = openStore(join(directory, 'store.sqlite'));
    if (!store) throw new Error('the region is still open');
    const { app, close } = openRegion({
      ...namesOnly(),
      store,
      clock,
      random,
      logs: directory,
      notify() {},
      report,
      ...options,
    });
    const call = cloudFormationCaller(async (request) => {
      interruption.signal.throwIfAborted();
      return app.request('/', request);
    }, 'us-east-1');
    const region: RegionClient = {
      url: `http://127.0.0.1:1/${SECRET}`,
      accessKey: 'skep',
      isInProcess: true,
      call,
      close,
    };
    const pages = await openLocalStackPages({
      ...{ region, regionName: 'us-east-1', clock, random, signal: interruption.signal },
      ...{ address: { host: '127.0.0.1', port: 0 }, directory, templates, user: 'ada', log: report },
    });
    async function stop(): Promise<void> {
      await pages.close();
      await close();
      store?.close();
    }
    return { url: pages.url, link: pages.link ?? '', tokenFile: pages.tokenFile, region, stop };
  }

  const server = {
    ...(await start()),
    templates,
    write,
    errors,
    interruption,
    async restart(): Promise<void> {
      await server.stop();
      Object.assign(server, await start());
    },
  };
  onTestFinished(async () => {
    await server.stop();
    await rm(directory, { recursive: true });
    expect(errors).toEqual([]);
  });
  return server;
}
