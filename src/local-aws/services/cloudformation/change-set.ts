import { isSameJson } from '../../../model/same-json.ts';
import type { OutputMap } from '../../protocol/service.ts';
import { type Json, ownProperty } from '../../template/json.ts';
import { mayReplace, type PossibleChange } from '../../template/possible-changes.ts';
import { typeOf } from '../../template/types.ts';
import { type EmulatedStackRecord, statusOf } from './record.ts';
import type { Revision } from './revision.ts';

/** A planned stack change that is waiting to be executed. */
export interface ChangeSetRecord {
  /** The change set's ARN. */
  readonly id: string;
  readonly name: string;
  readonly description: string;
  readonly createdAt: number;
  readonly token: string;
  /** The stack's `turn` when the change set was created. */
  readonly turn: number;
  readonly wanted: Revision;
  readonly changes: readonly OutputMap[];
  readonly isSame: boolean;
  readonly isDeletedOnFailure: boolean;
  readonly staysOnFailure: boolean;
  readonly isExecuted: boolean;
  /** The request's `ResourcesToImport`, if the change set creates its stack from existing resources. */
  readonly imports?: readonly Json[];
}

/** CloudFormation's `ExecutionStatus` for a change set. */
export function executionStatus({ isSame, isExecuted, turn }: ChangeSetRecord, record: EmulatedStackRecord): string {
  if (isSame) return 'UNAVAILABLE';
  if (!isExecuted) return turn === record.turn ? 'AVAILABLE' : 'OBSOLETE';
  const status = statusOf(record);
  if (status.endsWith('_IN_PROGRESS')) return 'EXECUTE_IN_PROGRESS';
  return /^(CREATE|IMPORT|UPDATE)_COMPLETE$/.test(status) ? 'EXECUTE_COMPLETE' : 'EXECUTE_FAILED';
}

const ACTIONS = { create: 'Add', update: 'Modify', replace: 'Modify', delete: 'Remove', retain: 'Remove' } as const;

export function describeChange(change: PossibleChange): OutputMap {
  const { name, type, act, before, dynamic = [] } = change;
  const isReplaced = act === 'replace';
  const isModified = act === 'update' || isReplaced;
  const details = isModified ? detailsOf(change) : [];
  const replacement = isReplaced ? 'True' : mayReplace(change) ? 'Conditional' : 'False';
  const replacePolicy =
    replacement !== 'False' ? (before?.stays.replaced ? 'ReplaceAndRetain' : 'ReplaceAndDelete') : undefined;
  return {
    Type: 'Resource',
    ResourceChange: {
      Action: ACTIONS[act],
      LogicalResourceId: name,
      ResourceType: type,
      PhysicalResourceId: before?.returnValues.ref,
      PolicyAction: act === 'retain' ? 'Retain' : act === 'delete' ? 'Delete' : replacePolicy,
      Replacement: isModified ? replacement : undefined,
      Scope: [...new Set(details.map(({ Attribute }) => Attribute))],
      Details: details.map((Target) =>
        dynamic.includes(Target.Name ?? '')
          ? { Target, Evaluation: 'Dynamic', ChangeSource: 'ResourceAttribute' }
          : { Target, Evaluation: 'Static', ChangeSource: 'DirectModification' },
      ),
    },
  };
}

function detailsOf({ type, before, after, dynamic = [] }: PossibleChange) {
  const oldProperties = before?.definition.properties ?? {};
  const newProperties = after?.properties ?? {};
  const names = [...new Set([...Object.keys(oldProperties), ...Object.keys(newProperties)])];
  const changed = names.filter(
    (name) => dynamic.includes(name) || !isSameJson(ownProperty(oldProperties, name), ownProperty(newProperties, name)),
  );
  return [
    ...changed.map((Name) => ({
      Attribute: Name === 'Tags' ? 'Tags' : 'Properties',
      Name,
      RequiresRecreation: typeOf(type)?.createOnly.includes(Name) ? 'Always' : 'Never',
    })),
    ...(isSameJson(before?.definition.metadata, after?.metadata)
      ? []
      : [{ Attribute: 'Metadata', Name: undefined, RequiresRecreation: 'Never' }]),
  ];
}
