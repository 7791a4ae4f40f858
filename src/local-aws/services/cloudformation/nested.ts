import { fail, ok } from '../../../base/result.ts';
import { isSameJson } from '../../../model/same-json.ts';
import type { AwsCaller } from '../../protocol/service.ts';
import type { Bundle } from '../../template/bundle.ts';
import type { ResourceHandler } from '../../template/handler.ts';
import { isMap, ownProperty } from '../../template/json.ts';
import { outputsOf } from '../../template/outputs.ts';
import { TEMPLATE_METADATA_KEY } from '../../template/resolve-template.ts';
import { deleteStack } from '../../template/stack.ts';
import type { ActionDeps } from './action-deps.ts';
import { type OperationPlanOptions, planStack } from './plan.ts';
import type { StackReconciler } from './reconciler.ts';
import { newRecord, withRequest } from './record.ts';
import type { EmulatedStackStore } from './records.ts';
import { createRevision } from './revision.ts';

interface NestingOptions
  extends Pick<OperationPlanOptions, 'isMade' | 'missing' | 'storedIn'>,
    Pick<StackReconciler, 'begin' | 'work'> {
  recordsOf(owner: AwsCaller): EmulatedStackStore;
  goneOf: ActionDeps['goneOf'];
  now(): number;
}

/** The resource handler for nested stacks. */
export function nestedStacks({ recordsOf, goneOf, begin, work, now, ...options }: NestingOptions): ResourceHandler {
  const create: ResourceHandler['create'] = async (
    { returnValues: { ref }, definition: { properties, metadata } },
    signal,
    context,
  ) => {
    const records = recordsOf(context);
    const parent = records.find(context.stackId);
    if (!parent?.stack) return fail('its parent stack no longer exists');
    const { url, tags, capabilities } = parent.wanted;
    const parameters = ownProperty(properties, 'Parameters') ?? {};
    const parameterValues = Object.fromEntries(
      Object.entries(isMap(parameters) ? parameters : {}).map(([name, value]) => [name, String(value)]),
    );
    const revision = createRevision({
      template: ownProperty(metadata, TEMPLATE_METADATA_KEY) as Bundle,
      url,
      given: parameterValues,
      tags,
      capabilities,
    });
    const record = records.find(ref) ?? newRecord(ref, revision, now(), parent.id);
    // This may be a retry after a crash. Resume an operation that already started, and do not repeat one that finished.
    const lastOperation = record.stack?.operation;
    const isAlreadyRequested =
      lastOperation?.trouble === null && lastOperation.kind !== 'delete' && isSameJson(record.wanted, revision);
    const gone = await goneOf(record, signal);
    if (!isAlreadyRequested || gone.size > 0) {
      const { staysOnFailure } = parent.stack.operation;
      const plan = planStack(record, revision, { ...options, staysOnFailure, gone, all: records.list() });
      if (!plan.ok) return fail(plan.problem.join('; '));
      const { stack, remarks } = plan.value;
      begin(withRequest(record, { stack, wanted: revision, token: parent.token }, now()), remarks.join('. '));
    }
    await work(record, signal);
    signal.throwIfAborted();
    const stack = records.find(ref)?.stack;
    if (!stack || stack.operation.trouble !== null) return fail(stack?.operation.trouble ?? 'it no longer exists');
    return ok({
      attributes: Object.fromEntries(outputsOf(stack).map(({ name, value }) => [`Outputs.${name}`, value])),
    });
  };
  return {
    create,
    update: create,
    isGone: async ({ returnValues: { ref } }, signal, context) =>
      (await goneOf(recordsOf(context).find(ref), signal)).size > 0,
    async delete({ returnValues: { ref } }, signal, context) {
      const records = recordsOf(context);
      const record = records.find(ref);
      if (!record?.stack) return ok({});
      const { operation: lastOperation } = record.stack;
      if (lastOperation.kind !== 'delete' || lastOperation.phase === 'over')
        begin({ ...record, stack: deleteStack(record.stack), deletedAt: now() }, '');
      await work(record, signal);
      signal.throwIfAborted();
      const remaining = records.find(ref)?.stack?.resources ?? [];
      return remaining.length === 0
        ? ok({})
        : fail(`these resources remain: ${remaining.map(({ name }) => name).join(', ')}`);
    },
  };
}
