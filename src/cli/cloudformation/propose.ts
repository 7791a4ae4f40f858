import type { ChangeSetInput, RegionClient, ResourceChange } from '../../local-aws/client/region.ts';
import type { CliContext } from '../context.ts';

/** A change set that has not been executed yet. */
interface Proposal {
  /** The change set's ID. */
  readonly id: string;
  readonly stackId: string;
  readonly changes: readonly ResourceChange[];
}

/** CloudFormation reports an empty change set only with these messages, not with a code. */
const NO_CHANGES = /didn't contain changes|No updates are to be performed/;
const POLL_MS = 100;

/**
 * Creates a change set. Returns null if the stack already matches the template, and rejects with CloudFormation's
 * reason if the change set fails.
 */
export async function proposeChangeSet(
  options: Omit<ChangeSetInput, 'ChangeSetName' | 'Capabilities'>,
  { call }: RegionClient,
  { clock, random, signal }: CliContext,
): Promise<Proposal | null> {
  const { Id, StackId } = await call('CreateChangeSet', {
    ...options,
    ChangeSetName: `skep-${random.id(12)}`,
    Capabilities: ['CAPABILITY_NAMED_IAM', 'CAPABILITY_AUTO_EXPAND'],
  });
  const changeSet = { ChangeSetName: Id };
  let page = await call('DescribeChangeSet', changeSet);
  for (; page.Status !== 'CREATE_COMPLETE'; page = await call('DescribeChangeSet', changeSet)) {
    if (page.Status === 'FAILED') {
      await call('DeleteChangeSet', changeSet);
      if (NO_CHANGES.test(page.StatusReason ?? '')) return null;
      throw Object.assign(new Error(page.StatusReason), { name: 'ValidationError' });
    }
    await clock.sleep(POLL_MS, signal);
  }
  const changes: ResourceChange[] = [];
  for (;;) {
    changes.push(...(page.Changes ?? []).map(({ ResourceChange }) => ResourceChange));
    if (!page.NextToken) return { id: Id, stackId: StackId, changes };
    page = await call('DescribeChangeSet', { ...changeSet, NextToken: page.NextToken });
  }
}
