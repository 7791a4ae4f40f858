import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { resolveTemplate } from '../../../src/local-aws/template/resolve-template.ts';
import { templateText } from '../../support/aws/cloudformation-template.ts';

const context = { stack: 'skep-account', stackId: 'arn:skep-account', region: 'eu-west-3', account: '123456789012' };
const resolve = (parameters: Readonly<Record<string, string>> = {}) =>
  resolveTemplate(templateText('account'), {
    parameters: new Map(Object.entries(parameters)),
    exports: new Map(),
    context,
  });
const made = (parameters?: Readonly<Record<string, string>>) => resolve(parameters).resolved?.resources ?? [];

/** What the boundary of nodes allows, by the names of its statements. */
function boundary(parameters?: Readonly<Record<string, string>>): ReadonlyMap<string, object> {
  const resource = made(parameters).find(({ name }) => name === 'NodeBoundary');
  const policy = resource?.properties.PolicyDocument as { readonly Statement: readonly { readonly Sid: string }[] };
  return new Map(policy.Statement.map(({ Sid, ...statement }) => [Sid, statement]));
}

describe('the account stack', () => {
  it('creates the table last, because a table retained after a failure would block the next attempt', () => {
    expect(made().at(-1)?.name).toBe('Table');
  });

  it('reuses a table that an earlier stack retained', () => {
    const names = made({ HasTable: 'true' }).map(({ name }) => name);
    expect(names).toEqual(['ControllerPolicy', 'NodeBoundary', 'StackRole']);
    expect(resolve({ HasTable: 'true' }).errors).toEqual([]);
  });

  it('takes the allowed node permissions from a parameter, so that an update preserves them', () => {
    const pull = 'ecr:GetAuthorizationToken,ecr:BatchGetImage';
    const [own, more] = [boundary(), boundary({ NodeActions: pull })];
    expect(own.size).toBeGreaterThan(3);
    expect([...more]).toEqual([...own, ['NodeActions', { Effect: 'Allow', Action: pull.split(','), Resource: '*' }]]);
    for (const wrong of ['*', 'ecr', 'ecr:BatchGetImage,', 'ecr:BatchGetImage, s3:GetObject'])
      expect(resolve({ NodeActions: wrong }).errors).toEqual([expect.stringContaining('NodeActions')]);
  });

  it('attaches the policies that its parameter lists to the stack role', () => {
    const policies = (parameters = {}) =>
      made(parameters).find(({ name }) => name === 'StackRole')?.properties.ManagedPolicyArns;
    const ours = ['arn:aws:iam::123456789012:policy/queues', 'arn:aws:iam::aws:policy/AmazonSQSFullAccess'];
    expect([policies(), policies({ StackPolicies: ours.join(',') })]).toEqual([undefined, ours]);
  });

  it('never changes the descriptions of its policies, because CloudFormation cannot replace a named policy', () => {
    const said = made().flatMap(({ type, properties }) =>
      type === 'AWS::IAM::ManagedPolicy' ? [[properties.ManagedPolicyName, properties.Description]] : [],
    );
    expect(said).toEqual([
      ['skep-controller-eu-west-3', 'What the controller of skep does, and nothing else'],
      ['skep-nodes-eu-west-3', 'What nodes of clusters of skep may do at most'],
    ]);
  });
});

/** What takes back each command with which the host of skep gets its role. */
const BACK = [
  ['create-role', 'delete-role'],
  ['attach-role-policy', 'detach-role-policy'],
  ['create-instance-profile', 'delete-instance-profile'],
  ['add-role-to-instance-profile', 'remove-role-from-instance-profile'],
] as const;

it('the setup guide detaches every policy that it attached before deleting the stack, because AWS cannot delete an attached policy', () => {
  const page = readFileSync(new URL('../../../docs/guides/aws-manual.md', import.meta.url), 'utf8');
  const [before = '', after = ''] = page.split('## Remove everything');
  const commandsIn = (text: string) =>
    [...text.matchAll(/^aws (?:iam|cloudformation) ([\w-]+)/gm)].map(([, name]) => name);
  const given = commandsIn(before).filter((name) => BACK.some(([there]) => there === name));
  expect(given.sort()).toEqual(BACK.map(([there]) => there).sort());
  const taken = commandsIn(after);
  const first = taken.slice(0, taken.indexOf('delete-stack'));
  expect([...first].sort()).toEqual(BACK.map(([, back]) => back).sort());
  // IAM deletes a role last, when nothing is left on it.
  expect(first.at(-1)).toBe('delete-role');
});
