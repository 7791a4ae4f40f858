import type { Caller } from '../../protocol/service.ts';
import { at, isMap, type JsonMap, own, textAt } from '../../template/json.ts';
import { type InstanceSpec, type ResourceLookup, specOf } from '../ec2/instance-spec.ts';
import type { Group, Launch, Member } from './group.ts';

/** A group's account and region, and the resources that it can reference. */
export interface GroupContext {
  readonly owner: Caller;
  readonly find: ResourceLookup;
}

/** Resolves the group's launch template again, because the group may reference `$Latest`. */
export function withLaunch(group: Group, find: ResourceLookup): Group {
  const found = launchOf(group.launched, find);
  if (!found || found.key === group.launches.at(-1)?.key) return group;
  // Reuse the stored copy of a known version, because the launch template may have changed since.
  const launch = group.launches.find(({ key }) => key === found.key) ?? found;
  const used = group.launches.filter(
    ({ key }) => key !== launch.key && group.members.some((member) => member.launch === key),
  );
  return { ...group, launches: [...used, launch] };
}

/** Returns null if the launch template or launch configuration does not exist. */
export function launchOf(launched: JsonMap, find: ResourceLookup): Launch | null {
  const configuration = textAt(launched, 'LaunchConfigurationName');
  if (configuration) {
    const found = find(configuration);
    return found ? { key: configuration, template: null, properties: found.definition.properties } : null;
  }
  const named =
    own(launched, 'LaunchTemplate') ??
    at(launched, 'MixedInstancesPolicy', 'LaunchTemplate', 'LaunchTemplateSpecification');
  const found = find(textAt(named, 'LaunchTemplateId') || textAt(named, 'LaunchTemplateName'));
  const data = at(found?.definition.properties, 'LaunchTemplateData');
  if (!found || !isMap(data)) return null;
  const { ref: id } = found.returnValues;
  const asked = textAt(named, 'Version');
  const version = /^\d+$/.test(asked) ? asked : String(found.version);
  const name = textAt(found.definition.properties, 'LaunchTemplateName') || found.name;
  return { key: `${id}:${version}`, template: { id, name, version }, properties: data };
}

/** The instance spec of a group member, with the tags of its group, its launch template and Auto Scaling. */
export function specFor(group: Group, { launch: key, subnet }: Member, { owner, find }: GroupContext): InstanceSpec {
  const launch = group.launches.find((each) => each.key === key);
  const where = subnet.id ? { SubnetId: subnet.id } : { AvailabilityZone: subnet.zone };
  const spec = specOf({ ...launch?.properties, ...where }, owner, find);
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
