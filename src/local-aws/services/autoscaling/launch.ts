import type { AwsCaller } from '../../protocol/service.ts';
import { isMap, type JsonMap, jsonAt, ownProperty, textAt } from '../../template/json.ts';
import { type InstanceSpec, type ResourceLookup, specOf } from '../ec2/instance-spec.ts';
import type { GroupMember, GroupRecord, Launch } from './group.ts';

/** A group's account and region, and the resources that it can reference. */
export interface GroupContext {
  readonly owner: AwsCaller;
  readonly find: ResourceLookup;
}

/** Resolves the group's launch template again, because the group may reference `$Latest`. */
export function withLaunch(group: GroupRecord, find: ResourceLookup): GroupRecord {
  const resolved = launchOf(group.launched, find);
  if (!resolved || resolved.key === group.launches.at(-1)?.key) return group;
  // Reuse the stored copy of a known version, because the launch template may have changed since.
  const launch = group.launches.find(({ key }) => key === resolved.key) ?? resolved;
  const used = group.launches.filter(
    ({ key }) => key !== launch.key && group.members.some((member) => member.launch === key),
  );
  return { ...group, launches: [...used, launch] };
}

/** Returns null if the launch template or launch configuration does not exist. */
export function launchOf(launchProperties: JsonMap, find: ResourceLookup): Launch | null {
  const configuration = textAt(launchProperties, 'LaunchConfigurationName');
  if (configuration) {
    const resource = find(configuration);
    return resource ? { key: configuration, template: null, properties: resource.definition.properties } : null;
  }
  const specification =
    ownProperty(launchProperties, 'LaunchTemplate') ??
    jsonAt(launchProperties, 'MixedInstancesPolicy', 'LaunchTemplate', 'LaunchTemplateSpecification');
  const resource = find(textAt(specification, 'LaunchTemplateId') || textAt(specification, 'LaunchTemplateName'));
  const data = jsonAt(resource?.definition.properties, 'LaunchTemplateData');
  if (!resource || !isMap(data)) return null;
  const { ref: id } = resource.returnValues;
  const requestedVersion = textAt(specification, 'Version');
  const version = /^\d+$/.test(requestedVersion) ? requestedVersion : String(resource.version);
  const name = textAt(resource.definition.properties, 'LaunchTemplateName') || resource.name;
  return { key: `${id}:${version}`, template: { id, name, version }, properties: data };
}

/** The instance spec of a group member, with the tags of its group, its launch template and Auto Scaling. */
export function specFor(
  group: GroupRecord,
  { launch: key, subnet, modified }: GroupMember,
  { owner, find }: GroupContext,
): InstanceSpec {
  const launch = group.launches.find((candidate) => candidate.key === key);
  const placement = subnet.id ? { SubnetId: subnet.id } : { AvailabilityZone: subnet.zone };
  const spec = specOf({ ...launch?.properties, ...placement, ...modified }, owner, find);
  return {
    ...spec,
    tags: {
      ...spec.tags,
      ...Object.fromEntries(group.tags.filter(({ isPropagated }) => isPropagated).map((tag) => [tag.key, tag.value])),
      'aws:autoscaling:groupName': group.name,
      ...(launch?.template && {
        'aws:ec2launchtemplate:id': launch.template.id,
        'aws:ec2launchtemplate:version': launch.template.version,
      }),
    },
  };
}
