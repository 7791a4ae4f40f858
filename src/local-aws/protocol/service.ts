import type { JsonMap } from '../template/json.ts';

/**
 * The account and region of a request. The access key determines the account, so callers with different keys are
 * isolated from each other.
 */
export interface AwsCaller {
  /** Twelve digits. */
  readonly account: string;
  readonly region: string;
}

/** A value in a response. Undefined fields are omitted. */
export type ResponseValue =
  string | number | boolean | Date | readonly ResponseValue[] | { readonly [key: string]: ResponseValue | undefined };
export type OutputMap = Extract<ResponseValue, { readonly [key: string]: ResponseValue | undefined }>;

/** One action of a service, such as `DescribeStacks`. May reject with a `ServiceError`. */
export type Action = (input: JsonMap, caller: AwsCaller, signal: AbortSignal) => Promise<OutputMap> | OutputMap;
/** Keyed by action name. */
export type AwsService = Readonly<Record<string, Action>>;

/** An error that is returned to the API caller. */
export class ServiceError extends Error {
  /** The AWS error code, such as `ValidationError`. */
  readonly code: string;
  readonly status: number;
  /** Additional response fields, for JSON-protocol services. */
  readonly details: OutputMap;
  constructor(code: string, message: string, status = 400, details: OutputMap = {}) {
    super(message);
    this.code = code;
    this.status = status;
    this.details = details;
  }
}

/** The error that most services return for an invalid request. DynamoDB uses a different code. */
export const validationError = (message: string): ServiceError => new ServiceError('ValidationError', message);
