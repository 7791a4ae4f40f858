import { join } from 'node:path';
import { fail, ok, type Result } from '../../../../base/result.ts';
import { tryEngineCall } from '../../../../docker/problems.ts';
import type { Caller } from '../../../protocol/service.ts';
import { at, type Json, own, textAt } from '../../../template/json.ts';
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
  resourcesIn(owner: Caller): readonly StackResource[];
  findIn(owner: Caller): ResourceLookup;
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
    const found = findFunction(resourcesIn(context), own(definition.properties, 'ServiceToken') ?? '');
    if (!found) return null;
    const read = readFunction(found, findIn(context));
    if (!read.ok) return read;
    const what = read.value;
    const { name } = found;
    const ready = withProblemMessage(await tryEngineCall(name, signal, () => functions.ready(signal), imageProblemOf));
    if (!ready.ok) return fail(`${name}: ${ready.problem}`);
    const container = `function-${key.slice(0, 17)}`;

    async function ask(request: CustomResourceRequest, until: AbortSignal): Promise<Result<string, string>> {
      const run = (): Promise<InvocationResult> => functions.run(container, what, request, context, until);
      const ended = withProblemMessage(await tryEngineCall(container, until, run));
      if (!ended.ok) return fail(`${name}: ${ended.problem}`);
      const trouble = invocationFailureOf(ended.value, request);
      if (trouble === null) return ok(ended.value.answer);
      const log = await saveLog(join(logs, `${container}.log`), ended.value.output);
      return fail(`${name} ${trouble} (${log})`);
    }
    return ok({ name, isFunction: true, ask });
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
  const said = readJson(answer);
  const missing = [
    ...ECHOED_FIELDS.filter((each) => textAt(said, each) !== request[each]),
    ...(textAt(said, 'PhysicalResourceId') === '' ? ['PhysicalResourceId'] : []),
  ];
  if (missing.length > 0) return `sent a response with an invalid ${missing.join(', ')}: ${answer.slice(0, 200)}`;
  if (at(said, 'Status') === 'SUCCESS') return null;
  return `responded with ${textAt(said, 'Status') || 'no Status'}: ${textAt(said, 'Reason')}`;
}

function readJson(text: string): Json {
  try {
    return JSON.parse(text) ?? '';
  } catch {
    return '';
  }
}
