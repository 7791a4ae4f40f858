import { sha256 } from '../../../model/hash.ts';
import { type Action, type AwsCaller, type AwsService, ServiceError } from '../../protocol/service.ts';
import type { Store } from '../../store.ts';
import { type JsonMap, textAt } from '../../template/json.ts';
import type { StackResource } from '../../template/stack.ts';
import { LISTENER } from './listeners.ts';

type Kind = 'LoadBalancer' | 'Listener' | 'TargetGroup';

interface ManualChange {
  readonly key: string;
  readonly isDeleted?: true;
  /** They apply to this version of the resource, so an update of its stack replaces them. */
  readonly modified?: { readonly version: number; readonly properties: JsonMap };
  /** A listener that no stack has, and the key of its load balancer. */
  readonly added?: { readonly listener: StackResource; readonly balancer: string };
}

/** The write actions of Elastic Load Balancing. As on AWS, they change a resource without its stack noticing. */
export function openManualChanges(store: Store, declaredIn: (caller: AwsCaller) => readonly StackResource[]) {
  const changesIn = (caller: AwsCaller) => store.collection<ManualChange>('changed-balancers', caller);

  /** The resources of all stacks, with these changes. */
  function resourcesIn(caller: AwsCaller): readonly StackResource[] {
    const declared = declaredIn(caller);
    const changes = changesIn(caller).list();
    const added = changes.flatMap(({ added }) =>
      added && declared.some(({ key }) => key === added.balancer) ? added.listener : [],
    );
    return [...declared, ...added].flatMap((resource) => {
      const { isDeleted, modified } = changes.find(({ key }) => key === resource.key) ?? {};
      if (isDeleted) return [];
      if (modified?.version !== resource.version) return resource;
      return { ...resource, definition: { ...resource.definition, properties: modified.properties } };
    });
  }

  function find(kind: Kind, input: JsonMap, caller: AwsCaller): StackResource {
    const arn = textAt(input, `${kind}Arn`);
    const resource = resourcesIn(caller).find(
      ({ type, returnValues }) => type.endsWith(`V2::${kind}`) && returnValues.ref === arn,
    );
    if (!resource) throw new ServiceError(`${kind}NotFound`, `${arn} does not exist.`);
    return resource;
  }

  const listenersOf = ({ returnValues }: StackResource, caller: AwsCaller): readonly StackResource[] =>
    resourcesIn(caller).filter(
      ({ type, definition }) =>
        type === LISTENER && JSON.stringify(definition.properties).includes(`"${returnValues.ref}"`),
    );

  const remove =
    (kind: Kind): Action =>
    (input, caller) => {
      const resource = find(kind, input, caller);
      const listeners = listenersOf(resource, caller);
      if (kind === 'TargetGroup' && listeners.length > 0)
        throw new ServiceError('ResourceInUse', 'The target group is in use by a listener.');
      store.transaction(() => {
        for (const { key } of [resource, ...listeners]) changesIn(caller).put(key, { key, isDeleted: true });
      });
      return {};
    };

  /** A request and a template have the same names for these properties. */
  const modify =
    (kind: Kind): Action =>
    (input, caller) => {
      const { key, version, definition } = find(kind, input, caller);
      const modified = { version, properties: { ...definition.properties, ...input } };
      changesIn(caller).put(key, { ...changesIn(caller).get(key), key, modified });
      return {};
    };

  const service: AwsService = {
    DeleteLoadBalancer: remove('LoadBalancer'),
    DeleteListener: remove('Listener'),
    DeleteTargetGroup: remove('TargetGroup'),
    SetSecurityGroups: modify('LoadBalancer'),
    ModifyListener: modify('Listener'),
    ModifyTargetGroup: modify('TargetGroup'),
    CreateListener(input, caller) {
      const balancer = find('LoadBalancer', input, caller);
      const port = textAt(input, 'Port');
      if (listenersOf(balancer, caller).some(({ definition }) => textAt(definition.properties, 'Port') === port))
        throw new ServiceError('DuplicateListener', `A listener already exists on port ${port}.`);
      const key = sha256(`${balancer.key} ${port}`);
      const ref = `${balancer.returnValues.ref.replace(':loadbalancer/', ':listener/')}/${key.slice(0, 16)}`;
      const listener = {
        ...balancer,
        key,
        type: LISTENER,
        definition: { ...balancer.definition, properties: input },
        returnValues: { ref, attributes: {} },
      };
      changesIn(caller).put(key, { key, added: { listener, balancer: balancer.key } });
      return { Listeners: [{ ...input, ListenerArn: ref }] };
    },
  };
  return { resourcesIn, service };
}
