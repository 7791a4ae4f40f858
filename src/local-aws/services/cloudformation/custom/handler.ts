import { z } from 'zod';
import type { Clock } from '../../../../base/clock.ts';
import { RequestTimeoutError, withLimit } from '../../../../base/limit.ts';
import { fail, ok, type Result } from '../../../../base/result.ts';
import { isSameJson } from '../../../../model/same-json.ts';
import type { Caller } from '../../../protocol/service.ts';
import type { Collection, Store } from '../../../store.ts';
import type { ResourceHandler, ResourceHandlers } from '../../../template/handler.ts';
import { type Json, type JsonMap, textAt } from '../../../template/json.ts';
import type { StackContext } from '../../../template/resource-type.ts';
import type { HandlerResult, StackResource } from '../../../template/stack.ts';
import { CUSTOM_RESOURCE_TYPE, findProgram } from './find-program.ts';
import { type InvokeProgramOptions, invokeProgram } from './invoke-program.ts';
import type { CustomResourceProvider } from './resource-provider.ts';

interface CustomOptions extends InvokeProgramOptions {
  readonly store: Store;
  readonly clock: Clock;
  /** The URL of a stack's template. Null if it was sent inline. */
  templateOf(context: StackContext): string | null;
  /** An access key for the account. */
  keyOf(account: string): string;
  /**
   * Resolves with the function that backs a resource, once it is ready to run. Null if the resource references no
   * function.
   */
  functionOf(
    resource: StackResource,
    context: StackContext,
    signal: AbortSignal,
  ): Promise<Result<CustomResourceProvider, string> | null>;
}

/** How a provider identifies one of its resources. */
interface ResourceIdentity {
  readonly id: string;
  readonly properties: JsonMap;
}

/** The state of a custom resource, persisted before each request to its provider. */
interface CustomResourceState extends ResourceIdentity {
  /** The provider's last successful result. Null if the resource is not known to have been created. */
  readonly told: HandlerResult | null;
  /** Whether the last request succeeded. If not, the resource may be partly updated. */
  readonly isAnswered: boolean;
  /** Replaced physical resources that have not been deleted yet. */
  readonly replaced: readonly ResourceIdentity[];
}

/** The request fields that depend on the operation. */
interface ResourceRequest {
  readonly RequestType: 'Create' | 'Update' | 'Delete';
  readonly PhysicalResourceId?: string;
  readonly ResourceProperties: JsonMap;
  readonly OldResourceProperties?: JsonMap;
}
const deletionOf = ({ id, properties }: ResourceIdentity): ResourceRequest => ({
  RequestType: 'Delete',
  PhysicalResourceId: id,
  ResourceProperties: properties,
});

/** Converts numbers and booleans to strings, as in templates. */
const text = (value: unknown): Json =>
  JSON.parse(JSON.stringify(value), (_, inner) =>
    typeof inner === 'object' && inner !== null ? inner : String(inner),
  );
const providerResponseSchema = z.looseObject({
  Status: z.enum(['SUCCESS', 'FAILED']).default('SUCCESS'),
  Reason: z.string().optional(),
  PhysicalResourceId: z.string().min(1).optional(),
  Data: z.record(z.string(), z.json().transform(text)).nullish(),
});
/** CloudFormation's default timeout (AWS CloudFormation User Guide, "Custom resources"). */
const DEFAULT_SERVICE_TIMEOUT_S = 3_600;

/**
 * Handles custom resources with executables next to the template, or with the template's inline functions. Both receive
 * the requests that CloudFormation sends to a Lambda function.
 */
export function customHandlers(options: CustomOptions): ResourceHandlers {
  const { store, clock, random, templateOf, keyOf } = options;
  const collectionOf = ({ account, region }: Caller): Collection<CustomResourceState> =>
    store.collection('custom resource', { account, region });

  /** A user-supplied executable takes precedence over the template's function. */
  async function findMaker(
    resource: StackResource,
    signal: AbortSignal,
    context: StackContext,
  ): Promise<Result<CustomResourceProvider, string>> {
    const found = findProgram(templateOf(context), resource);
    if (!found.ok) return (await options.functionOf(resource, context, signal)) ?? found;
    const { account, region } = context;
    const asking = { program: found.value, accessKey: keyOf(account), region };
    return ok({
      name: found.value,
      isFunction: false,
      ask: (request, until) => invokeProgram({ ...asking, request }, options, until),
    });
  }

  async function ask(
    resource: StackResource,
    asked: ResourceRequest,
    signal: AbortSignal,
    context: StackContext,
  ): Promise<Result<HandlerResult, string>> {
    const maker = await findMaker(resource, signal, context);
    if (!maker.ok) return maker;
    const { name, ask: askMaker } = maker.value;
    const ServiceToken = textAt(asked.ResourceProperties, 'ServiceToken');
    const request = {
      ...asked,
      ...(ServiceToken && { ServiceToken }),
      RequestId: random.id(32),
      StackId: context.stackId,
      ResourceType: resource.type,
      LogicalResourceId: resource.name,
    };
    const limitMs = Number(textAt(asked.ResourceProperties, 'ServiceTimeout') || DEFAULT_SERVICE_TIMEOUT_S) * 1_000;
    const said = await withLimit(clock, limitMs, signal, (inner) => askMaker(request, inner)).catch((error) => {
      if (error instanceof RequestTimeoutError) return fail(`${name}: ${error.message}`);
      throw error;
    });
    if (!said.ok) return said;
    const answer = parseProviderResponse(said.value);
    if (!answer) return fail(`${name} returned an invalid response: ${said.value.slice(0, 200)}`);
    const { Status, Reason, PhysicalResourceId: ref, Data } = answer;
    if (Status === 'FAILED') return fail(Reason ?? `${name} reported a failure`);
    return ok({ ...(ref === undefined ? {} : { ref }), attributes: Data ?? {} });
  }

  /** Deletes replaced physical resources. Failed deletions are retried when the resource is deleted. */
  async function clear(
    resource: StackResource,
    made: CustomResourceState,
    signal: AbortSignal,
    context: StackContext,
  ): Promise<CustomResourceState> {
    let left = made;
    for (const old of made.replaced) {
      const gone = await ask(resource, deletionOf(old), signal, context);
      if (!gone.ok) continue;
      left = { ...left, replaced: left.replaced.filter(({ id }) => id !== old.id) };
      collectionOf(context).put(resource.key, left);
    }
    return left;
  }

  const remove = async (
    resource: StackResource,
    made: CustomResourceState,
    signal: AbortSignal,
    context: StackContext,
  ): Promise<Result<HandlerResult, string>> => {
    const gone = await ask(resource, deletionOf(made), signal, context);
    if (!gone.ok) return gone;
    const { replaced } = await clear(resource, made, signal, context);
    return replaced.length > 0 ? fail(`these resources remain: ${replaced.map((old) => old.id).join(', ')}`) : ok({});
  };

  const create: ResourceHandler['create'] = async (resource, signal, context) => {
    const collection = collectionOf(context);
    const { properties } = resource.definition;
    const first = { id: resource.returnValues.ref, properties, told: null, isAnswered: false, replaced: [] };
    let made: CustomResourceState = collection.get(resource.key) ?? first;
    if (!made.isAnswered || !isSameJson(made.properties, properties)) {
      const maker = await findMaker(resource, signal, context);
      // No request was sent, so there is nothing to roll back.
      if (!maker.ok) return maker;
      collection.put(resource.key, { ...made, isAnswered: false });
      const { id, told, replaced } = made;
      const old = told && { id, properties: made.properties };
      const asked: ResourceRequest = old
        ? {
            RequestType: 'Update',
            PhysicalResourceId: id,
            OldResourceProperties: old.properties,
            ResourceProperties: properties,
          }
        : { RequestType: 'Create', ResourceProperties: properties };
      const answered = await ask(resource, asked, signal, context);
      if (!answered.ok) return answered;
      const { ref = id, attributes = {} } = answered.value;
      made = {
        id: ref,
        properties,
        told: { ref, attributes },
        isAnswered: true,
        replaced: old && ref !== id ? [...replaced, old] : replaced,
      };
      collection.put(resource.key, made);
    }
    const { told } = await clear(resource, made, signal, context);
    return ok(told ?? {});
  };

  return {
    [CUSTOM_RESOURCE_TYPE]: {
      create,
      update: create,
      async delete(resource, signal, context) {
        const collection = collectionOf(context);
        const made = collection.get(resource.key);
        if (!made) return ok({});
        const gone = await remove(resource, made, signal, context);
        if (!gone.ok) {
          const maker = await findMaker(resource, signal, context);
          // A function can create things only in the emulator, so a resource that was never created leaves nothing
          // behind.
          if (made.told !== null || !maker.ok || !maker.value.isFunction) return gone;
        }
        collection.remove(resource.key);
        return ok(gone.ok ? {} : { remark: `it was never created, and its deletion also failed: ${gone.problem}` });
      },
    },
  };
}

function parseProviderResponse(said: string): z.output<typeof providerResponseSchema> | null {
  try {
    return providerResponseSchema.parse(JSON.parse(said || '{}'));
  } catch {
    return null;
  }
}
