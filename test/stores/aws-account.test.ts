import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { openAwsTerminal } from '../support/aws/aws-terminal.ts';
import { startRegion } from '../support/aws/region.ts';
import type { StandIn } from '../support/aws/stand-ins.ts';

/** The stack of an account, with the commands of the docs. */

const pages = ['guides/aws-manual', 'reference/aws-reference'].map((name) =>
  readFileSync(new URL(`../../docs/${name}.md`, import.meta.url), 'utf8').replaceAll('\\\n', ''),
);
/** The first command of the docs that contains this. */
function said(part: string): string {
  const line = pages.flatMap((page) => page.split('\n')).find((each) => each.startsWith('aws ') && each.includes(part));
  if (!line) throw new Error(`the docs do not say ${part}`);
  return line;
}
const MAKE = said('deploy --stack-name skep-account');
const DELETE = [said('delete-stack --stack-name skep-account'), said('stack-delete-complete')].join(' && ');

let region: StandIn;
let type: (line: string) => Promise<string>;
beforeAll(async () => {
  region = await startRegion();
  type = await openAwsTerminal(region.url);
});
afterAll(() => region?.end());

it('the account stack is recreated with the table that an earlier one retained, and keeps its parameters', async () => {
  await type(MAKE);
  await type(DELETE);
  await expect(type(MAKE)).rejects.toThrow('Failed to create');
  await type(DELETE);
  await type(said('HasTable='));
  await sleep(1_000); // the aws command names a change set after the second
  await type(said('NodeActions='));
  await sleep(1_000);
  await type(`${MAKE} --parameter-overrides ControllerPrincipal=arn:aws:iam::210987654321:role/skep`);
  const query = "'Stacks[0].Parameters[].[ParameterKey,ParameterValue]' --output text";
  const parameters = await type(`aws cloudformation describe-stacks --stack-name skep-account --query ${query}`);
  expect(parameters).toMatch(/HasTable\ttrue/);
  expect(parameters).toMatch(/NodeActions\tssm:/);
});
