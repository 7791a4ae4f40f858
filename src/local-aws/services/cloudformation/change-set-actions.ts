import { pageOf } from '../../protocol/page.ts';
import {
  type AwsCaller,
  type AwsService,
  type OutputMap,
  ServiceError,
  validationError,
} from '../../protocol/service.ts';
import type { Collection, Store } from '../../store.ts';
import { type JsonMap, listAt, textAt } from '../../template/json.ts';
import { withPossibleChanges } from '../../template/possible-changes.ts';
import { type ActionDeps, assertUnusedToken, assertUpdatable, createRecord, plan } from './action-deps.ts';
import { type ChangeSetRecord, describeChange, executionStatus } from './change-set.ts';
import { describeImport, withImports } from './imports.ts';
import { type EmulatedStackRecord, statusOf, withRequest } from './record.ts';
import { changeSetKindOf } from './records.ts';
import { isFlagSet, revisionIn, stackIn, templateIn } from './requests.ts';
import { describeRevision } from './responses.ts';

const PAGE_SIZE = 100;
const NO_CHANGES_REASON =
  "The submitted information didn't contain changes. Submit different information to create a change set.";

interface StoredChangeSet {
  readonly record: EmulatedStackRecord;
  readonly set: ChangeSetRecord;
  /** All change sets of the stack, by name. */
  readonly collection: Collection<ChangeSetRecord>;
}

export function changeSetActions(store: Store, deps: ActionDeps): AwsService {
  const { recordsOf, reconciler, clock, random, fetch } = deps;
  const collectionOf = ({ id }: EmulatedStackRecord, caller: AwsCaller): Collection<ChangeSetRecord> =>
    store.collection(changeSetKindOf(id), caller);

  /** Finds a change set by name and stack name, or by its ARN alone, which embeds the stack's UUID. */
  function find(input: JsonMap, caller: AwsCaller): StoredChangeSet {
    const records = recordsOf(caller);
    const nameOrArn = textAt(input, 'ChangeSetName');
    const [, name = nameOrArn, stackUuid = ''] = nameOrArn.split('/');
    const record =
      stackUuid === ''
        ? stackIn(input, records)
        : records.list().find(({ id }) => stackUuid.startsWith(`${id.split('/')[2]}-`));
    const collection = record && collectionOf(record, caller);
    const set = collection?.get(name);
    if (!record || !collection || !set || (stackUuid !== '' && set.id !== nameOrArn))
      throw new ServiceError('ChangeSetNotFound', `ChangeSet [${nameOrArn}] does not exist`, 404);
    return { record, set, collection };
  }

  const describe = ({ record, set }: StoredChangeSet): OutputMap => ({
    ChangeSetId: set.id,
    ChangeSetName: set.name,
    StackId: record.id,
    StackName: record.name,
    CreationTime: new Date(set.createdAt),
    ExecutionStatus: executionStatus(set, record),
    Status: set.isSame ? 'FAILED' : 'CREATE_COMPLETE',
    StatusReason: set.isSame ? NO_CHANGES_REASON : undefined,
    Description: set.description || undefined,
  });

  return {
    async CreateChangeSet(input, caller, signal) {
      const records = recordsOf(caller);
      const stackName = textAt(input, 'StackName');
      const name = textAt(input, 'ChangeSetName');
      const type = textAt(input, 'ChangeSetType') || 'UPDATE';
      if (!['CREATE', 'UPDATE', 'IMPORT'].includes(type)) throw validationError(`ChangeSetType ${type} is not valid`);
      if (type === 'IMPORT' && records.find(stackName)?.stack)
        throw validationError('An import into an existing stack is not supported here');
      const source = await templateIn(input, records.find(stackName)?.wanted, fetch);
      const gone = await deps.goneOf(records.find(stackName), signal);
      const existing = type === 'UPDATE' ? stackIn(input, records) : records.find(stackName);
      const revision = revisionIn(input, source, existing?.wanted);
      const record = existing ?? createRecord(stackName, revision, caller, deps);
      const collection = collectionOf(record, caller);
      const existingSet = collection.get(name);
      const token = textAt(input, 'ClientToken');
      if (existingSet && token !== '' && existingSet.token === token) return { Id: existingSet.id, StackId: record.id };
      if (existingSet) throw new ServiceError('AlreadyExistsException', `ChangeSet ${name} already exists`);
      if (type === 'UPDATE') assertUpdatable(record);
      else if (statusOf(record) !== 'REVIEW_IN_PROGRESS')
        throw validationError(
          `Stack [${stackName}] already exists and cannot be created again with the changeSet [${name}].`,
        );
      const { stack, changes, isSame } = plan(record, revision, { staysOnFailure: false, gone }, deps, records);
      const imports = type === 'IMPORT' && listAt(input, 'ResourcesToImport');
      const uuid = `${record.id.split('/')[2]}-${random.id(8)}`;
      const onFailure = textAt(input, 'OnStackFailure');
      const set: ChangeSetRecord = {
        id: `arn:aws:cloudformation:${caller.region}:${caller.account}:changeSet/${name}/${uuid}`,

        name,
        description: textAt(input, 'Description'),
        createdAt: clock.now(),
        token,
        turn: record.turn,
        wanted: revision,
        changes: imports
          ? withImports(stack, imports, records.list()).resources.map(describeImport)
          : withPossibleChanges(stack, changes).map(describeChange),
        ...(imports && { imports }),
        isSame,
        isExecuted: false,
        isDeletedOnFailure: onFailure === 'DELETE',
        staysOnFailure: onFailure === 'DO_NOTHING',
      };
      records.put(record, 'User Initiated', () => collection.put(name, set));
      return { Id: set.id, StackId: record.id };
    },

    DescribeChangeSet(input, caller) {
      const stored = find(input, caller);
      const numbered = stored.set.changes.map((change, i) => ({ change, order: String(99_999 - i) }));
      const { page, NextToken } = pageOf(numbered, textAt(input, 'NextToken'), PAGE_SIZE, ({ order }) => order);
      const Changes = page.map(({ change }) => change);
      return {
        ...describeRevision(stored.set.wanted),
        ...describe(stored),
        IncludeNestedStacks: false,
        Changes,
        NextToken,
      };
    },

    ListChangeSets(input, caller) {
      const record = stackIn(input, recordsOf(caller));
      const collection = collectionOf(record, caller);
      return { Summaries: collection.list().map((set) => describe({ record, set, collection })) };
    },

    async ExecuteChangeSet(input, caller, signal) {
      const records = recordsOf(caller);
      const gone = await deps.goneOf(find(input, caller).record, signal);
      const { record, set, collection } = find(input, caller);
      const token = textAt(input, 'ClientRequestToken');
      if (set.isExecuted && token !== '' && record.token === token) return {};
      const status = executionStatus(set, record);
      if (status !== 'AVAILABLE')
        throw new ServiceError(
          'InvalidChangeSetStatus',
          `ChangeSet [${set.id}] cannot be executed in its current ${set.isSame ? 'status of [FAILED]' : `execution status of [${status}]`}`,
        );
      assertUnusedToken(token, record, records);
      const staysOnFailure = set.staysOnFailure || isFlagSet(input, 'DisableRollback');
      const { wanted, isDeletedOnFailure } = set;
      const { stack: planned, remarks } = plan(record, wanted, { staysOnFailure, gone }, deps, records);
      const stack = set.imports ? withImports(planned, set.imports, records.list()) : planned;
      const spec = withRequest({ ...record, isDeletedOnFailure }, { stack, wanted, token }, clock.now());
      reconciler.begin(spec, ['User Initiated', ...remarks].join('. '), () => {
        // The other change sets are obsolete now.
        for (const other of collection.list()) if (other.name !== set.name) collection.remove(other.name);
        collection.put(set.name, { ...set, isExecuted: true });
      });
      for (const { key, name, type, returnValues } of set.imports ? stack.resources : [])
        records.addEvent(spec, { key, name, type, ref: returnValues.ref, status: 'IMPORT_COMPLETE', reason: '' });
      return {};
    },

    /** The template of a stack or of a change set. */
    GetTemplate(input, caller) {
      const isChangeSet = textAt(input, 'ChangeSetName') !== '';
      const { wanted } = isChangeSet ? find(input, caller).set : stackIn(input, recordsOf(caller));
      return { TemplateBody: wanted.template.text, StagesAvailable: ['Original', 'Processed'] };
    },

    DeleteChangeSet(input, caller) {
      const { set, collection } = find(input, caller);
      collection.remove(set.name);
      return {};
    },
  };
}
