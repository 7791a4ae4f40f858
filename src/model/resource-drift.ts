import type { NextStep } from './diagnosis.ts';

/** The problem reasons of drift that sends a notification. */
export const DRIFT_ALERTS = ['OpenToWorld', 'NoHealthyTarget', 'RuleMissing'] as const;
export type DriftAlert = (typeof DRIFT_ALERTS)[number];

/** A change to a provider's resource that skep reports, and leaves to an operator. It blocks nothing. */
export interface ResourceDrift {
  /** The CloudFormation stack that has the resource. */
  readonly stack: string;
  /** E.g. `security group sg-0a1b (Outside)`. */
  readonly what: string;
  readonly difference: string;
  readonly nextSteps: readonly NextStep[];
  readonly reason?: DriftAlert;
}

/** What an organization's policy may add beside skep's own resources. It is a notice, because no spec edit accepts it cheaply. */
export interface ResourceAddition extends ResourceDrift {
  readonly addition: { readonly kind: 'HookAdded' | 'SecurityGroupAdded'; readonly name: string };
}

/** Resources that skep could not read, and that may therefore differ from the spec. */
export interface ComparisonGap {
  /** E.g. `security group rules`. */
  readonly what: string;
  /** Why the read failed. Null if the credentials lack the permission. */
  readonly error: string | null;
}

export const describeGap = ({ what, error }: ComparisonGap): string => `${what} (${error ?? 'access denied'})`;
