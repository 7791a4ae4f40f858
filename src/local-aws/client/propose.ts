import type { Clock } from '../../base/clock.ts';
import type { Random } from '../../base/random.ts';
import type { ChangeSet, ChangeSetInput, RegionClient, ResourceChange } from './region.ts';

/** A change set that has not been executed yet. */
interface Proposal {
  /** The change set's ID. */
  readonly id: string;
  readonly name: string;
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
  region: RegionClient,
  { clock, random, signal }: { readonly clock: Clock; readonly random: Random; readonly signal: AbortSignal },
): Promise<Proposal | null> {
  const { call } = region;
  const name = `skep-${random.id(12)}`;
  const { Id, StackId } = await call('CreateChangeSet', {
    ...options,
    ChangeSetName: name,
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
  return { id: Id, name, stackId: StackId, changes: await changesOf(page, region) };
}

/** All changes of a change set, given the first page of its description. */
export async function changesOf(first: ChangeSet, { call }: RegionClient): Promise<readonly ResourceChange[]> {
  const changes: ResourceChange[] = [];
  for (let page = first; ;) {
    changes.push(...(page.Changes ?? []).map(({ ResourceChange }) => ResourceChange));
    if (!page.NextToken) return changes;
    page = await call('DescribeChangeSet', { ChangeSetName: first.ChangeSetId, NextToken: page.NextToken });
  }
}
