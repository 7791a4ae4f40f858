import type { ReturnValues } from './evaluate.ts';
import { type JsonMap, ownProperty } from './json.ts';

/** The Lambda function type. The emulator runs functions only to back custom resources. */
export const FUNCTION = 'AWS::Lambda::Function';

/**
 * How a resource type is emulated. `made`: a handler creates a working equivalent. `read`: other resources read its
 * properties. `named`: a stub with the name and attributes that AWS would give it.
 */
type EmulationLevel = 'made' | 'read' | 'named';

export interface ResourceType {
  readonly emulation: EmulationLevel;
  /** Create-only properties. Changing one replaces the resource. */
  readonly createOnly: readonly string[];
  /** The property that sets a custom name. */
  readonly nameProperty: string | null;
  /** The attribute names, or null if any attribute is allowed. */
  attributes(properties: JsonMap): readonly string[] | null;
  /** The values that are known without creating the resource. */
  returnValues(resource: NewResource): ReturnValues;
}

/** A resource that is about to be created. */
export interface NewResource {
  /** A SHA-256 hash that is unique across all resources of all stacks. */
  readonly key: string;
  /** Logical name. */
  readonly name: string;
  readonly properties: JsonMap;
  /** Starts at 1 and is incremented whenever the properties change. */
  readonly version: number;
  readonly context: StackContext;
}

/** A stack's identity, as exposed by pseudo parameters. */
export interface StackContext {
  readonly stack: string;
  readonly stackId: string;
  readonly region: string;
  readonly account: string;
}

type AttributesOf = (resource: NewResource, ref: string) => JsonMap;
interface ResourceTypeOptions {
  readonly emulation?: EmulationLevel;
  readonly createOnly?: string;
  readonly attributes?: AttributesOf;
  /** Attributes that are known only after creation. Null allows any attribute. */
  readonly lateAttributes?: string | null;
}

const splitNames = (text: string | undefined): readonly string[] => text?.split(' ') ?? [];

export function type(
  ref: (resource: NewResource) => string,
  nameProperty: string | null,
  options: ResourceTypeOptions = {},
): ResourceType {
  const { emulation = 'named', createOnly, lateAttributes, attributes } = options;
  const returnValues = (resource: NewResource): ReturnValues => ({
    ref: ref(resource),
    attributes: attributes?.(resource, ref(resource)) ?? {},
  });
  return {
    emulation,
    nameProperty,
    returnValues,
    createOnly: [...splitNames(createOnly), ...(nameProperty === null ? [] : [nameProperty])],
    attributes: (properties) =>
      lateAttributes === null
        ? null
        : [...splitNames(lateAttributes), ...Object.keys(returnValues({ ...NO_RESOURCE, properties }).attributes)],
  };
}

const NO_RESOURCE = { key: '', name: '', version: 1, context: { stack: '', stackId: '', region: '', account: '' } };

/** A type whose `Ref` is an AWS-generated ID, such as `vpc-0a1b…`. */
export const withId = (prefix: string, options: ResourceTypeOptions = {}): ResourceType =>
  type(({ key }) => `${prefix}-${key.slice(0, 17)}`, null, options);

/** A type whose `Ref` is the name set in the template, or else a name derived from the stack's. */
export const withName = (property: string, options: ResourceTypeOptions = {}): ResourceType =>
  type(
    ({ key, name, properties, context }) =>
      String(ownProperty(properties, property) ?? `${context.stack}-${name}-${key.slice(0, 12).toUpperCase()}`),
    property,
    options,
  );

/** A type whose `Ref` is its ARN. */
export const withArn = (property: string, service: string, options: ResourceTypeOptions = {}): ResourceType => {
  const { returnValues } = withName(property);
  return type((resource) => arn(service)(resource, returnValues(resource).ref), property, options);
};

export const uuid = (key: string): string => key.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12}).*/, '$1-$2-$3-$4-$5');

export const groupArn = (name: string, key: string, { region, account }: Pick<StackContext, 'region' | 'account'>) =>
  `arn:aws:autoscaling:${region}:${account}:autoScalingGroup:${uuid(key)}:autoScalingGroupName/${name}`;

/** @param service the service and resource prefix, such as `iam:role/`. `iam` and `s3` ARNs have no region */
export const arn =
  (service: string) =>
  ({ context: { region, account } }: NewResource, name: string): string => {
    const [serviceName = '', ...path] = service.split(':');
    const scope = serviceName === 's3' ? ':' : serviceName === 'iam' ? `:${account}` : `${region}:${account}`;
    return `arn:aws:${serviceName}:${scope}:${path.join(':')}${name}`;
  };

export const arnAs =
  (service: string, attribute = 'Arn'): AttributesOf =>
  (resource, ref) => ({ [attribute]: arn(service)(resource, ref) });
export const refAs =
  (attribute = 'Id'): AttributesOf =>
  (_resource, ref) => ({ [attribute]: ref });
/** Exposes properties as attributes. */
export const withProperties =
  (id: string, ...properties: readonly string[]): AttributesOf =>
  ({ properties: values }, ref) => ({
    [id]: ref,
    ...Object.fromEntries(properties.map((name) => [name, ownProperty(values, name) ?? ''])),
  });
