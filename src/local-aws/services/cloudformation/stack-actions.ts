import { type AwsService, ServiceError, validationError } from '../../protocol/service.ts';
import { listAt, ownProperty, textAt } from '../../template/json.ts';
import { deleteStack, rollBack, type Stack } from '../../template/stack.ts';
import { type ActionDeps, assertUnusedToken, assertUpdatable, createRecord, plan } from './action-deps.ts';
import { reasonCannotDelete } from './exports.ts';
import { contextOf, type EmulatedStackRecord, statusOf, withRequest } from './record.ts';
import { isFlagSet, revisionIn, stackIn, templateIn } from './requests.ts';

/** AWS's status reason for an operation that a request started. */
const USER_INITIATED = 'User Initiated';

/**
 * The actions that create, update and delete stacks. Each rereads the stack after awaiting, because other requests may
 * have run in between.
 */
export function stackActions(deps: ActionDeps): AwsService {
  const { recordsOf, reconciler, clock, fetch } = deps;

  /** Replaces the stack's current operation. */
  function redirect(record: EmulatedStackRecord, stack: Stack, token: string): void {
    reconciler.begin(withRequest(record, { stack, wanted: record.wanted, token }, clock.now()), USER_INITIATED);
  }

  return {
    async CreateStack(input, caller) {
      const records = recordsOf(caller);
      const source = await templateIn(input, undefined, fetch);
      const name = textAt(input, 'StackName');
      const token = textAt(input, 'ClientRequestToken');
      const existing = records.find(name);
      if (existing && token !== '' && existing.token === token) return { StackId: existing.id };
      if (existing) throw new ServiceError('AlreadyExistsException', `Stack [${name}] already exists`);
      const revision = revisionIn(input, source);
      const onFailure = textAt(input, 'OnFailure');
      if (onFailure !== '' && ownProperty(input, 'DisableRollback') !== undefined)
        throw validationError('Either DisableRollback or OnFailure can be specified, not both.');
      const staysOnFailure = isFlagSet(input, 'DisableRollback') || onFailure === 'DO_NOTHING';
      const minutes = Number(textAt(input, 'TimeoutInMinutes'));
      const record: EmulatedStackRecord = {
        ...createRecord(name, revision, caller, deps),
        isProtected: isFlagSet(input, 'EnableTerminationProtection'),
        isDeletedOnFailure: onFailure === 'DELETE',
        limitMs: minutes > 0 ? minutes * 60_000 : null,
      };
      const { stack, remarks } = plan(record, revision, { staysOnFailure, gone: new Set() }, deps, records);
      reconciler.begin(
        withRequest(record, { stack, wanted: revision, token }, clock.now()),
        [USER_INITIATED, ...remarks].join('. '),
      );
      return { StackId: record.id };
    },

    async UpdateStack(input, caller, signal) {
      const records = recordsOf(caller);
      const source = await templateIn(input, stackIn(input, records).wanted, fetch);
      const gone = await deps.goneOf(stackIn(input, records), signal);
      const record = stackIn(input, records);
      const token = textAt(input, 'ClientRequestToken');
      if (token !== '' && record.token === token) return { StackId: record.id };
      assertUnusedToken(token, record, records);
      assertUpdatable(record);
      const revision = revisionIn(input, source, record.wanted);
      const staysOnFailure = isFlagSet(input, 'DisableRollback');
      const { stack, isSame, remarks } = plan(record, revision, { staysOnFailure, gone }, deps, records);
      if (isSame) throw validationError('No updates are to be performed.');
      reconciler.begin(
        withRequest(record, { stack, wanted: revision, token }, clock.now()),
        [USER_INITIATED, ...remarks].join('. '),
      );
      return { StackId: record.id };
    },

    DeleteStack(input, caller) {
      const records = recordsOf(caller);
      const record = records.find(textAt(input, 'StackName'));
      const status = record && statusOf(record);
      if (!record || status === 'DELETE_COMPLETE' || status === 'DELETE_IN_PROGRESS') return {};
      const { id, name, parent, isProtected, stack } = record;
      if (parent !== null) throw validationError(`Stack ${name} is nested: delete its parent stack instead`);
      if (isProtected)
        throw validationError(`Stack [${name}] cannot be deleted while TerminationProtection is enabled`);
      const token = textAt(input, 'ClientRequestToken');
      assertUnusedToken(token, record, records);
      const retained = listAt(input, 'RetainResources').map(String);
      if (retained.length > 0 && status !== 'DELETE_FAILED')
        throw validationError(`Stack:${id} is in ${status} state: only after DELETE_FAILED can resources be retained`);
      const blocker = reasonCannotDelete(record, records.list());
      if (blocker) throw validationError(blocker);
      const deletedAt = clock.now();
      if (stack) redirect({ ...record, deletedAt }, deleteStack(stack, retained), token);
      else records.put({ ...record, deletedAt }, USER_INITIATED);
      return {};
    },

    CancelUpdateStack(input, caller) {
      const record = stackIn(input, recordsOf(caller));
      if (!record.stack || statusOf(record) !== 'UPDATE_IN_PROGRESS')
        throw validationError('CancelUpdateStack cannot be called from current stack status');
      redirect(record, rollBack(record.stack, 'the update was cancelled'), textAt(input, 'ClientRequestToken'));
      return {};
    },

    ContinueUpdateRollback(input, caller) {
      const record = stackIn(input, recordsOf(caller));
      if (!record.stack || statusOf(record) !== 'UPDATE_ROLLBACK_FAILED')
        throw validationError(`Stack:${record.id} is in ${statusOf(record)} state and can not continue its rollback.`);
      if (listAt(input, 'ResourcesToSkip').length > 0) throw validationError('ResourcesToSkip is not supported here');
      redirect(record, rollBack(record.stack, ''), textAt(input, 'ClientRequestToken'));
      return {};
    },

    RollbackStack(input, caller) {
      const record = stackIn(input, recordsOf(caller));
      if (!record.stack || !/^(CREATE|UPDATE)_FAILED$/.test(statusOf(record)))
        throw validationError(`Stack:${record.id} is in ${statusOf(record)} state and can not be rolled back.`);
      redirect(record, rollBack(record.stack, ''), textAt(input, 'ClientRequestToken'));
      return { StackId: record.id };
    },

    SignalResource(input, caller) {
      const record = stackIn(input, recordsOf(caller));
      const resource = textAt(input, 'LogicalResourceId');
      if (!record.stack?.resources.some(({ name, stage }) => name === resource && stage !== 'ready'))
        throw validationError(`Stack:${record.id} has no ${resource} that waits for a signal.`);
      deps.signal(contextOf(record), resource, textAt(input, 'UniqueId'), textAt(input, 'Status') === 'SUCCESS');
      return {};
    },

    UpdateTerminationProtection(input, caller) {
      const records = recordsOf(caller);
      const record = stackIn(input, records);
      records.put({ ...record, isProtected: isFlagSet(input, 'EnableTerminationProtection') });
      return { StackId: record.id };
    },
  };
}
