import { z } from 'zod';
import type { Clock } from '../../../../base/clock.ts';
import { RequestTimeoutError, withTimeout } from '../../../../base/limit.ts';
import { fail, ok, type Result } from '../../../../base/result.ts';
import { isSameJson } from '../../../../model/same-json.ts';
import type { AwsCaller } from '../../../protocol/service.ts';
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
const stringifyScalars = (value: unknown): Json =>
  JSON.parse(JSON.stringify(value), (_, inner) =>
    typeof inner === 'object' && inner !== null ? inner : String(inner),
  );
const providerResponseSchema = z.looseObject({
  Status: z.enum(['SUCCESS', 'FAILED']).default('SUCCESS'),
  Reason: z.string().optional(),
  PhysicalResourceId: z.string().min(1).optional(),
  Data: z.record(z.string(), z.json().transform(stringifyScalars)).nullish(),
});
/** CloudFormation's default timeout (AWS CloudFormation User Guide, "Custom resources"). */
const DEFAULT_SERVICE_TIMEOUT_S = 3_600;

/**
 * Handles custom resources with executables next to the template, or with the template's inline functions. Both receive
 * the requests that CloudFormation sends to a Lambda function.
 */
export function customHandlers(options: CustomOptions): ResourceHandlers {
  const { store, clock, random, templateOf, keyOf } = options;
  const collectionOf = ({ account, region }: AwsCaller): Collection<CustomResourceState> =>
    store.collection('custom resource', { account, region });

  /** A user-supplied executable takes precedence over the template's function. */
  async function findProvider(
    resource: StackResource,
    signal: AbortSignal,
    context: StackContext,
  ): Promise<Result<CustomResourceProvider, string>> {
    const program = findProgram(templateOf(context), resource);
    if (!program.ok) return (await options.functionOf(resource, context, signal)) ?? program;
    const { account, region } = context;
    const invocation = { program: program.value, accessKey: keyOf(account), region };
    return ok({
      name: program.value,
      isFunction: false,
      invoke: (request, abortSignal) => invokeProgram({ ...invocation, request }, options, abortSignal),
    });
  }

  async function sendRequest(
    resource: StackResource,
    resourceRequest: ResourceRequest,
    signal: AbortSignal,
    context: StackContext,
  ): Promise<Result<HandlerResult, string>> {
    const provider = await findProvider(resource, signal, context);
    if (!provider.ok) return provider;
    const { name, invoke: invokeProvider } = provider.value;
    const ServiceToken = textAt(resourceRequest.ResourceProperties, 'ServiceToken');
    const request = {
      ...resourceRequest,
      ...(ServiceToken && { ServiceToken }),
      RequestId: random.id(32),
      StackId: context.stackId,
      ResourceType: resource.type,
      LogicalResourceId: resource.name,
    };
    const limitMs =
      Number(textAt(resourceRequest.ResourceProperties, 'ServiceTimeout') || DEFAULT_SERVICE_TIMEOUT_S) * 1_000;
    const rawResponse = await withTimeout(clock, limitMs, signal, (requestSignal) =>
      invokeProvider(request, requestSignal),
    ).catch((error) => {
      if (error instanceof RequestTimeoutError) return fail(`${name}: ${error.message}`);
      throw error;
    });
    if (!rawResponse.ok) return rawResponse;
    const response = parseProviderResponse(rawResponse.value);
    if (!response) return fail(`${name} returned an invalid response: ${rawResponse.value.slice(0, 200)}`);
    const { Status, Reason, PhysicalResourceId: ref, Data } = response;
    if (Status === 'FAILED') return fail(Reason ?? `${name} reported a failure`);
    return ok({ ...(ref === undefined ? {} : { ref }), attributes: Data ?? {} });
  }

  /** Deletes replaced physical resources. Failed deletions are retried when the resource is deleted. */
  async function deleteReplaced(
    resource: StackResource,
    state: CustomResourceState,
    signal: AbortSignal,
    context: StackContext,
  ): Promise<CustomResourceState> {
    let current = state;
    for (const old of state.replaced) {
      const deletion = await sendRequest(resource, deletionOf(old), signal, context);
      if (!deletion.ok) continue;
      current = { ...current, replaced: current.replaced.filter(({ id }) => id !== old.id) };
      collectionOf(context).put(resource.key, current);
    }
    return current;
  }

  const remove = async (
    resource: StackResource,
    state: CustomResourceState,
    signal: AbortSignal,
    context: StackContext,
  ): Promise<Result<HandlerResult, string>> => {
    const deletion = await sendRequest(resource, deletionOf(state), signal, context);
    if (!deletion.ok) return deletion;
    const { replaced } = await deleteReplaced(resource, state, signal, context);
    return replaced.length > 0 ? fail(`these resources remain: ${replaced.map((old) => old.id).join(', ')}`) : ok({});
  };

  const create: ResourceHandler['create'] = async (resource, signal, context) => {
    const collection = collectionOf(context);
    const { properties } = resource.definition;
    const initialState = { id: resource.returnValues.ref, properties, told: null, isAnswered: false, replaced: [] };
    let state: CustomResourceState = collection.get(resource.key) ?? initialState;
    if (!state.isAnswered || !isSameJson(state.properties, properties)) {
      const provider = await findProvider(resource, signal, context);
      // No request was sent, so there is nothing to roll back.
      if (!provider.ok) return provider;
      collection.put(resource.key, { ...state, isAnswered: false });
      const { id, told: lastResult, replaced } = state;
      const old = lastResult && { id, properties: state.properties };
      const resourceRequest: ResourceRequest = old
        ? {
            RequestType: 'Update',
            PhysicalResourceId: id,
            OldResourceProperties: old.properties,
            ResourceProperties: properties,
          }
        : { RequestType: 'Create', ResourceProperties: properties };
      const response = await sendRequest(resource, resourceRequest, signal, context);
      if (!response.ok) return response;
      const { ref = id, attributes = {} } = response.value;
      state = {
        id: ref,
        properties,
        told: { ref, attributes },
        isAnswered: true,
        replaced: old && ref !== id ? [...replaced, old] : replaced,
      };
      collection.put(resource.key, state);
    }
    const { told: lastResult } = await deleteReplaced(resource, state, signal, context);
    return ok(lastResult ?? {});
  };

  return {
    [CUSTOM_RESOURCE_TYPE]: {
      create,
      update: create,
      async delete(resource, signal, context) {
        const collection = collectionOf(context);
        const state = collection.get(resource.key);
        if (!state) return ok({});
        const deletion = await remove(resource, state, signal, context);
        if (!deletion.ok) {
          const provider = await findProvider(resource, signal, context);
          // A function can create things only in the emulator, so a resource that was never created leaves nothing
          // behind.
          if (state.told !== null || !provider.ok || !provider.value.isFunction) return deletion;
        }
        collection.remove(resource.key);
        return ok(
          deletion.ok ? {} : { remark: `it was never created, and its deletion also failed: ${deletion.problem}` },
        );
      },
    },
  };
}

function parseProviderResponse(rawResponse: string): z.output<typeof providerResponseSchema> | null {
  try {
    return providerResponseSchema.parse(JSON.parse(rawResponse || '{}'));
  } catch {
    return null;
  }
}
