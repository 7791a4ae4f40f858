import type { Clock } from '../../../base/clock.ts';
import { maskSecrets } from '../../../model/cloudformation/secret-parameters.ts';
import type { AwsCaller } from '../../protocol/service.ts';
import type { Store } from '../../store.ts';
import type { StackResource } from '../../template/stack.ts';
import { stackReason } from '../../template/status.ts';
import { type EmulatedStackRecord, rootOf, statusOf } from './record.ts';
import { secretValuesOf } from './revision.ts';
import { fromStored, type StoredRecord, toStored } from './stored-stack.ts';

export interface StackEvent {
  /** Increases with each event. */
  readonly id: string;
  readonly at: number;
  /** The key of the event's resource. Empty for an event about the stack itself. */
  readonly key: string;
  readonly name: string;
  readonly type: string;
  readonly ref: string;
  readonly status: string;
  /** Empty if there is none. */
  readonly reason: string;
  readonly token: string;
}

/** The stacks in one account and region, including recently deleted ones. */
export interface EmulatedStackStore {
  list(): readonly EmulatedStackRecord[];
  /** @param name a stack name or ARN. A deleted stack can be found only by its ARN. */
  find(name: string): EmulatedStackRecord | null;
  /**
   * Persists a stack, and emits an event if its status changed.
   *
   * @param extraWrites additional writes to commit in the same transaction
   */
  put(record: EmulatedStackRecord, reason?: string, extraWrites?: () => void): void;
  addEvent(record: EmulatedStackRecord, event: Omit<StackEvent, 'id' | 'at' | 'token'>): void;
  /** Newest first. */
  events(id: string): readonly StackEvent[];
  /** Looks up a resource in any stack by its `Ref`, or a launch template by its `LaunchTemplateName`. */
  findResource(ref: string): StackResource | undefined;
}

/** How long deleted stacks can still be queried. */
const DELETED_STACK_RETENTION_MS = 24 * 60 * 60 * 1_000;
const KIND = 'stack';

/** The collection kind for a stack's change sets. */
export const changeSetKindOf = (id: string): string => `change sets of ${id}`;

/** All accounts and regions that have stacks. */
export const ownersOf = (store: Store): readonly AwsCaller[] => store.owners(KIND);

/** Whether any stack has resources. */
export const hasResources = (store: Store): boolean =>
  ownersOf(store).some((owner) =>
    store
      .collection<StoredRecord>(KIND, owner)
      .list()
      .some(({ stack }) => stack !== null && stack.things.length > 0),
  );

export const withoutSecretsOf = (records: readonly EmulatedStackRecord[], text: string): string =>
  maskSecrets(
    text,
    records.flatMap(({ wanted, reached }) => [wanted, reached].flatMap(secretValuesOf)),
  );

export function openRecords(store: Store, clock: Clock): (owner: AwsCaller) => EmulatedStackStore {
  const cache = new Map<string, EmulatedStackStore>();
  return ({ account, region }) => {
    const key = `${account} ${region}`;
    const records = cache.get(key) ?? recordsOf(store, clock, { account, region });
    cache.set(key, records);
    return records;
  };
}

function recordsOf(store: Store, clock: Clock, owner: AwsCaller): EmulatedStackStore {
  const collection = store.collection<StoredRecord>(KIND, owner);
  const eventsOf = (id: string) => store.collection<StackEvent>(`events of ${id}`, owner);
  const byId = new Map(collection.list().map((record) => [record.id, fromStored(record)]));
  /** The number of events of each stack. */
  const counts = new Map<string, number>();

  /** A reason may quote a boot log or a program's output, and a nested stack shares values and reasons with its parent. */
  function withoutSecrets(reason: string, record: EmulatedStackRecord): string {
    const records = [record, ...byId.values()];
    const root = rootOf(record, records);
    const family = records.filter((other) => rootOf(other, records) === root);
    return withoutSecretsOf(family, reason);
  }

  const addEvent: EmulatedStackStore['addEvent'] = (record, event) => {
    const { id, token } = record;
    const reason = event.reason && withoutSecrets(event.reason, record);
    const events = eventsOf(id);
    const count = counts.get(id) ?? events.list().length;
    const eventId = String(count).padStart(9, '0');
    events.put(eventId, { ...event, reason, token, id: eventId, at: clock.now() });
    counts.set(id, count + 1);
  };

  function purge(id: string): void {
    store.transaction(() => {
      eventsOf(id).clear();
      store.collection(changeSetKindOf(id), owner).clear();
      collection.remove(id);
    });
    byId.delete(id);
    counts.delete(id);
  }

  return {
    list: () => [...byId.values()],
    find: (name) =>
      byId.get(name) ??
      [...byId.values()].find((record) => record.name === name && statusOf(record) !== 'DELETE_COMPLETE') ??
      null,
    put(record, reason, extraWrites) {
      const previous = byId.get(record.id);
      const status = statusOf(record);
      store.transaction(() => {
        extraWrites?.();
        collection.put(record.id, toStored(record));
        if (previous && statusOf(previous) === status) return;
        const { id: ref, name } = record;
        const type = 'AWS::CloudFormation::Stack';
        addEvent(record, {
          key: '',
          name,
          type,
          ref,
          status,
          reason: reason ?? (record.stack ? stackReason(record.stack) : ''),
        });
      });
      byId.set(record.id, record);
      if (status !== 'DELETE_COMPLETE') return;
      // A stack whose deletion failed still has resources.
      for (const { id, deletedAt } of [...byId.values()].filter(
        (candidate) => statusOf(candidate) === 'DELETE_COMPLETE',
      ))
        if (deletedAt !== null && deletedAt < clock.now() - DELETED_STACK_RETENTION_MS && id !== record.id) purge(id);
    },
    addEvent,
    events: (id) => eventsOf(id).list().toReversed(),
    findResource(ref) {
      for (const { stack } of byId.values())
        for (const resource of stack?.resources ?? [])
          if ([resource.returnValues.ref, resource.definition.properties.LaunchTemplateName].includes(ref))
            return resource;
      return undefined;
    },
  };
}
