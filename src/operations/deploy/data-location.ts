import { SKEP } from '../../model/commands.ts';
import { isLocalVolume, LOCAL_VOLUME_DRIVER } from '../../model/swarm/local-data-item.ts';
import type { DeployPlan } from './deploy-plan.ts';

/** For a stack's first deployment: where its volumes are, and whether anything backs them up. Pure. */
export function describeDataLocation({
  rendered: { file },
  spec: { metadata, spec },
}: Pick<DeployPlan, 'rendered' | 'spec'>): readonly string[] {
  const mounted = Object.values(file.services).flatMap(({ volumes = [] }) =>
    volumes.flatMap(({ type, source, read_only }) => (type === 'volume' && source && !read_only ? source : [])),
  );
  const local = [...new Set(mounted)].filter((name) => {
    const { driver = LOCAL_VOLUME_DRIVER, driver_opts } = file.volumes?.[name] ?? {};
    return isLocalVolume(driver, driver_opts);
  });
  if (local.length === 0) return [];
  const disk = spec.aws ? 'the EBS root volume of one instance, in one zone' : 'the disk of one node';
  return [
    `${local.length > 1 ? 'Each of the volumes' : 'The volume'} ${local.join(', ')} is stored only on ${disk}.`,
    ...(spec.backups
      ? []
      : [`This data has no backup. To take the first one: ${SKEP.firstBackup(metadata.name, 'REPOSITORY')}`]),
  ];
}
