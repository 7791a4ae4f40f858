import { expect, it } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { systemRandom } from '../../src/base/random.ts';
import { fail, ok } from '../../src/base/result.ts';
import type { AwsCaller } from '../../src/local-aws/protocol/service.ts';
import { statusOf } from '../../src/local-aws/services/cloudformation/record.ts';
import { openRecords } from '../../src/local-aws/services/cloudformation/records.ts';
import { openStacks } from '../../src/local-aws/services/cloudformation/stacks.ts';
import type { Collection, Store } from '../../src/local-aws/store.ts';
import type { ResourceHandler } from '../../src/local-aws/template/handler.ts';
import type { JsonMap } from '../../src/local-aws/template/json.ts';

const OWNER = { account: '000000000001', region: 'eu-west-3' };
const type = { Type: 'String' };
const of = (SubnetId: string) => ({
  Type: 'AWS::EC2::Instance',
  Properties: { SubnetId: { Ref: SubnetId }, InstanceType: { Ref: 'Type' } },
});
const nested = { TemplateURL: 'nodes.yaml', Parameters: { Vpc: { Ref: 'Vpc' }, Type: { Ref: 'Type' } } };
const FILES: Readonly<Record<string, object>> = {
  'root.yaml': {
    Parameters: { Type: type },
    Resources: {
      Vpc: { Type: 'AWS::EC2::VPC', Properties: { CidrBlock: '10.0.0.0/16' } },
      Nodes: { Type: 'AWS::CloudFormation::Stack', Properties: nested },
    },
  },
  'nodes.yaml': { Parameters: { Vpc: type, Type: type }, Resources: { Node: of('Vpc'), Last: of('Node') } },
};

class Death extends Error {}

/** What survives a process, by kind, owner and id. */
type Documents = Map<string, string>;

/** A store of a process that dies at one of its writes. From then on nothing is written. */
function mortalStore(documents: Documents, writes: number): { readonly store: Store; isDead(): boolean } {
  let left = writes;
  const live = (): void => {
    left -= 1;
    if (left < 0) throw new Death();
  };
  const store: Store = {
    collection<T>(kind: string, { account, region }: AwsCaller): Collection<T> {
      const prefix = `${kind} ${account} ${region} `;
      const keys = (): readonly string[] => [...documents.keys()].filter((key) => key.startsWith(prefix)).sort();
      const read = (key: string): T => JSON.parse(documents.get(key) ?? 'null');
      return {
        get: (id) => read(prefix + id),
        put(id, document) {
          live();
          documents.set(prefix + id, JSON.stringify(document));
        },
        remove(id) {
          live();
          documents.delete(prefix + id);
        },
        ids: (start) => keys().flatMap((key) => (key.startsWith(prefix + start) ? key.slice(prefix.length) : [])),
        list: () => keys().map(read),
        clear() {
          live();
          for (const key of keys()) documents.delete(key);
        },
      };
    },
    owners: () => [OWNER],
    transaction(work) {
      const before = [...documents];
      try {
        work();
      } catch (error) {
        documents.clear();
        for (const [key, text] of before) documents.set(key, text);
        throw error;
      }
    },
    get db(): never {
      throw new Error('there is no file');
    },
    close() {},
  };
  return { store, isDead: () => left < 0 };
}

/** Lets a process die at its `writes`th write, while a stack is made, changed, changed in vain, and deleted. @returns whether it died */
async function live(writes: number): Promise<boolean> {
  const documents: Documents = new Map();
  /** What is there, by key. */
  const there = new Map<string, string>();
  const put: ResourceHandler['create'] = async ({ key, name, definition }) => {
    if (name === 'Last' && definition.properties.InstanceType === 'wrong') return fail('no room');
    there.set(key, `${name} ${definition.properties.InstanceType ?? ''}`.trim());
    return ok({});
  };
  const machine: ResourceHandler = {
    create: put,
    update: put,
    delete: async ({ key }) => ok(there.delete(key) ? {} : {}),
  };
  let hasDied = false;
  let now: ReturnType<typeof open>;

  function open(left: number) {
    const { store, isDead } = mortalStore(documents, left);
    const recordsOf = openRecords(store, systemClock);
    const stacks = openStacks({
      ...{
        store,
        recordsOf,
        clock: systemClock,
        random: systemRandom,
        report: () => {},
        signal: () => {},
        missing: () => [],
      },
      handlers: { 'AWS::EC2::VPC': machine, 'AWS::EC2::Instance': machine },
    });
    const service = stacks.serviceWith(async (url) => JSON.stringify(FILES[url.split('/').at(-1) ?? '']));
    return { service, records: recordsOf(OWNER), isDead, close: stacks.close };
  }

  /** Asks until it is done, as a client that gets no answer does. */
  async function ask(action: string, input: JsonMap, isDone: () => boolean): Promise<void> {
    for (;;) {
      const { service, records, isDead, close } = now;
      const signal = new AbortController().signal;
      const isRefused = await Promise.resolve()
        .then(() => service[action]?.({ ...input, StackName: 'shop', ClientRequestToken: action }, OWNER, signal))
        .then(() => false)
        .catch((error) => !(error instanceof Death));
      const isAtRest = (): boolean => records.list().every((record) => !statusOf(record).endsWith('_IN_PROGRESS'));
      while (!isDead() && !isAtRest()) await new Promise(setImmediate);
      if (!isDead()) {
        expect([action, isDone(), isRefused]).toEqual([action, true, false]);
        return;
      }
      hasDied = true;
      await close();
      now = open(Number.POSITIVE_INFINITY);
    }
  }

  now = open(writes);
  const spec = (type: string) => ({
    TemplateURL: 'file:///root.yaml',
    Parameters: [{ ParameterKey: 'Type', ParameterValue: type }],
  });
  const isThere = (...wanted: readonly string[]) => [...there.values()].sort().join() === wanted.join();
  const isMade = (): boolean => now.records.list().every((record) => statusOf(record) === 'CREATE_COMPLETE');
  await ask('CreateStack', spec('small'), () => isMade() && isThere('Last small', 'Node small', 'Vpc'));
  await ask('UpdateStack', spec('wrong'), () => isThere('Last small', 'Node small', 'Vpc'));
  await ask('DeleteStack', {}, () => isThere());
  await now.close();
  return hasDied;
}

it('a stack reaches the requested state after a crash at any point', async () => {
  let writes = 0;
  while (await live(writes)) writes += 1;
  expect(writes).toBeGreaterThan(40);
});
