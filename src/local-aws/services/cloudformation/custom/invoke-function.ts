import { join } from 'node:path';
import { fail, ok, type Result } from '../../../../base/result.ts';
import { tryEngineCall } from '../../../../docker/problems.ts';
import type { AwsCaller } from '../../../protocol/service.ts';
import { type Json, jsonAt, ownProperty, textAt } from '../../../template/json.ts';
import type { StackContext } from '../../../template/resource-type.ts';
import type { StackResource } from '../../../template/stack.ts';
import { imageProblemOf } from '../../ec2/images.ts';
import type { ResourceLookup } from '../../ec2/instance-spec.ts';
import { withProblemMessage } from '../../ec2/instances.ts';
import { saveLog } from '../../ec2/logs.ts';
import type { Functions, InvocationResult } from '../../lambda/functions.ts';
import { readFunction } from '../../lambda/inline-function.ts';
import { findFunction } from './find-program.ts';
import type { CustomResourceProvider, CustomResourceRequest } from './resource-provider.ts';

interface FunctionProvidersOptions {
  readonly functions: Functions;
  /** The resources of all stacks. */
  resourcesIn(owner: AwsCaller): readonly StackResource[];
  findIn(owner: AwsCaller): ResourceLookup;
  /** Directory for the output of failed functions. */
  readonly logs: string;
}

/**
 * The request fields that a response must echo (AWS CloudFormation Template Reference, "Custom resource response
 * objects").
 */
const ECHOED_FIELDS = ['StackId', 'RequestId', 'LogicalResourceId'] as const;

/**
 * Finds the inline Lambda function that backs a custom resource. The function uses the same request and response
 * protocol as on AWS.
 */
export function functionProviders({ functions, resourcesIn, findIn, logs }: FunctionProvidersOptions) {
  return async (
    { key, definition }: StackResource,
    context: StackContext,
    signal: AbortSignal,
  ): Promise<Result<CustomResourceProvider, string> | null> => {
    const lambda = findFunction(resourcesIn(context), ownProperty(definition.properties, 'ServiceToken') ?? '');
    if (!lambda) return null;
    const parsed = readFunction(lambda, findIn(context));
    if (!parsed.ok) return parsed;
    const definedFunction = parsed.value;
    const { name } = lambda;
    const ready = withProblemMessage(await tryEngineCall(name, signal, () => functions.ready(signal), imageProblemOf));
    if (!ready.ok) return fail(`${name}: ${ready.problem}`);
    const container = `function-${key.slice(0, 17)}`;

    async function invoke(request: CustomResourceRequest, abortSignal: AbortSignal): Promise<Result<string, string>> {
      const run = (): Promise<InvocationResult> =>
        functions.run(container, definedFunction, request, context, abortSignal);
      const invocation = withProblemMessage(await tryEngineCall(container, abortSignal, run));
      if (!invocation.ok) return fail(`${name}: ${invocation.problem}`);
      const failure = invocationFailureOf(invocation.value, request);
      if (failure === null) return ok(invocation.value.answer);
      const log = await saveLog(join(logs, `${container}.log`), invocation.value.output);
      return fail(`${name} ${failure} (${log})`);
    }
    return ok({ name, isFunction: true, invoke });
  };
}

/** Why AWS would treat the invocation as failed, or null if it succeeded. */
function invocationFailureOf({ answer, end, output }: InvocationResult, request: CustomResourceRequest): string | null {
  if (answer === '') {
    const lines = output.trim().split('\n');
    // The stack trace precedes the error line in Python, and follows it in Node.
    const cause = lines.findLast((line) => /^[\w.]*(Error|Exception)\b/.test(line)) ?? lines.at(-1);
    return `${end} and sent no response, for which AWS would wait an hour${cause ? `: ${cause}` : ''}`;
  }
  const response = readJson(answer);
  const missing = [
    ...ECHOED_FIELDS.filter((field) => textAt(response, field) !== request[field]),
    ...(textAt(response, 'PhysicalResourceId') === '' ? ['PhysicalResourceId'] : []),
  ];
  if (missing.length > 0) return `sent a response with an invalid ${missing.join(', ')}: ${answer.slice(0, 200)}`;
  if (jsonAt(response, 'Status') === 'SUCCESS') return null;
  return `responded with ${textAt(response, 'Status') || 'no Status'}: ${textAt(response, 'Reason')}`;
}

function readJson(text: string): Json {
  try {
    return JSON.parse(text) ?? '';
  } catch {
    return '';
  }
}
