import { z } from 'zod';
import type { Clock } from '../../base/clock.ts';
import { ok } from '../../base/result.ts';
import { sha256 } from '../../model/hash.ts';
import { readInput } from '../protocol/read-input.ts';
import { type AwsCaller, type AwsService, type OutputMap, ServiceError } from '../protocol/service.ts';
import type { Collection, Store } from '../store.ts';
import type { ResourceHandler, ResourceHandlers } from '../template/handler.ts';
import { textAt } from '../template/json.ts';

interface Parameter {
  readonly Type: string;
  readonly Value: string;
  readonly Version: number;
  /** Unix time in milliseconds. */
  readonly at: number;
}

const text = z.string();
const decryptionOption = { WithDecryption: z.boolean().optional() };
const singleParameterInput = z.strictObject({ Name: text, ...decryptionOption });
const multipleParametersInput = z.strictObject({ Names: z.array(text), ...decryptionOption });
const putParameterInput = z.strictObject({
  Name: text,
  Value: text,
  Description: text.optional(),
  Overwrite: z.boolean().default(false),

  Type: z.enum(['String', 'StringList', 'SecureString']).default('String'),
  DataType: z.literal('text').optional(),
});

/**
 * Prefix of the public parameters of AWS and image publishers. In the emulator each one resolves to a distinct AMI ID
 * for the instance image.
 */
const PUBLIC_PARAMETER_PREFIX = '/aws/service/';

export const parametersIn = (store: Store, caller: AwsCaller): Collection<Parameter> =>
  store.collection('parameter', caller);

/** The parameter values that templates can reference. Public parameters name images and are left unresolved. */
export const storedParameters = (store: Store, caller: AwsCaller): Pick<ReadonlyMap<string, string>, 'get'> => ({
  get: (name) => parametersIn(store, caller).get(name)?.Value,
});

/** Resource handlers for `AWS::SSM::Parameter`. */
export function parameterHandlers(store: Store, clock: Clock): ResourceHandlers {
  const put: ResourceHandler['create'] = async ({ returnValues, definition: { properties } }, _signal, context) => {
    const parameters = parametersIn(store, context);
    const Version = (parameters.get(returnValues.ref)?.Version ?? 0) + 1;
    const Type = textAt(properties, 'Type') || 'String';
    const Value = textAt(properties, 'Value');
    parameters.put(returnValues.ref, { Type, Value, Version, at: clock.now() });
    return ok({});
  };
  return {
    'AWS::SSM::Parameter': {
      create: put,
      update: put,
      async delete({ returnValues }, _signal, context) {
        parametersIn(store, context).remove(returnValues.ref);
        return ok({});
      },
    },
  };
}

/** The Parameter Store subset of AWS Systems Manager. */
export function createParameterService(store: Store, clock: Clock): AwsService {
  const collectionOf = (caller: AwsCaller): Collection<Parameter> => parametersIn(store, caller);

  function find(Name: string, caller: AwsCaller): OutputMap | null {
    const publicParameter = { Type: 'String', Value: `ami-${sha256(Name).slice(0, 17)}`, Version: 1, at: 0 };
    const stored = Name.startsWith(PUBLIC_PARAMETER_PREFIX) ? publicParameter : collectionOf(caller).get(Name);
    if (!stored) return null;
    const { at, ...parameter } = stored;
    const ARN = `arn:aws:ssm:${caller.region}:${caller.account}:parameter/${Name.replace(/^\//, '')}`;
    return { Name, ...parameter, ARN, DataType: 'text', LastModifiedDate: at / 1_000 };
  }
  const notFoundError = (name: string): ServiceError =>
    new ServiceError('ParameterNotFound', `Parameter ${name} does not exist`);

  return {
    GetParameter(input, caller) {
      const { Name } = readInput(singleParameterInput, input);
      const Parameter = find(Name, caller);
      if (!Parameter) throw notFoundError(Name);
      return { Parameter };
    },
    GetParameters(input, caller) {
      const { Names } = readInput(multipleParametersInput, input);
      const parameters = Names.map((name) => find(name, caller));
      return {
        Parameters: parameters.filter((parameter) => parameter !== null),
        InvalidParameters: Names.filter((_, index) => parameters[index] === null),
      };
    },
    PutParameter(input, caller) {
      const { Name, Value, Type, Overwrite } = readInput(putParameterInput, input);
      const collection = collectionOf(caller);
      const existing = collection.get(Name);
      if (existing && !Overwrite) throw new ServiceError('ParameterAlreadyExists', `Parameter ${Name} already exists`);
      const Version = (existing?.Version ?? 0) + 1;
      collection.put(Name, { Type, Value, Version, at: clock.now() });
      return { Version, Tier: 'Standard' };
    },
    DeleteParameter(input, caller) {
      const { Name } = readInput(singleParameterInput, input);
      if (!collectionOf(caller).get(Name)) throw notFoundError(Name);
      collectionOf(caller).remove(Name);
      return {};
    },
  };
}
