import { isMap, type Json, own } from './json.ts';
import type { ResourceDefinition } from './resolved-template.ts';

/** The recognized Auto Scaling group policies and their fields. */
const KNOWN_POLICIES: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  CreationPolicy: { AutoScalingCreationPolicy: 'MinSuccessfulInstancesPercent', ResourceSignal: 'Count Timeout' },
  UpdatePolicy: {
    AutoScalingReplacingUpdate: 'WillReplace',
    AutoScalingRollingUpdate:
      'MaxBatchSize MinActiveInstancesPercent MinInstancesInService MinSuccessfulInstancesPercent PauseTime SuspendProcesses WaitOnResourceSignals',
    AutoScalingScheduledAction: 'IgnoreUnmodifiedGroupSizeProperties',
  },
};

/**
 * Warns about unrecognized group policies, or returns null. They are usually misspelled, in which case the group never
 * replaces its instances.
 */
export function unknownPolicyWarning(resources: readonly ResourceDefinition[]): string | null {
  const strange = resources
    .filter(({ type }) => type === 'AWS::AutoScaling::AutoScalingGroup')
    .flatMap(({ name, policies }) =>
      Object.entries(KNOWN_POLICIES).flatMap(([attribute, known]) => {
        const given = entriesOf(own(policies, attribute));
        return given.flatMap(([policy, value]) => {
          const allowed = own(known, policy);
          if (typeof allowed !== 'string') return [`${name}.${attribute}.${policy}`];
          const wrong = entriesOf(value).filter(([key]) => !allowed.split(' ').includes(key));
          return wrong.map(([key]) => `${name}.${attribute}.${policy}.${key}`);
        });
      }),
    );
  return strange.length === 0 ? null : `These policies are ignored: ${strange.join(', ')}`;
}

const entriesOf = (value: Json | undefined): readonly (readonly [string, Json])[] =>
  isMap(value) ? Object.entries(value) : [];
