import type { ComposeService, StackFile } from '../../compose/stack-file.ts';
import type { StackContainer, StackMount } from '../../providers/stacks.ts';

const DIRECTORY_VARIABLE = /^\w*(DATA|DIR|DIRECTORY)=\//;

/** Translates a service's mounts and variables for a simulated swarm, as the docker client does for a real one. Pure. */
export function containerOf(
  stack: string,
  {
    image = '',
    environment = {},
    volumes = [],
    labels,
  }: Pick<ComposeService, 'image' | 'environment' | 'volumes' | 'labels'>,
  declared: StackFile['volumes'] = {},
): StackContainer {
  const mounts = volumes.map(({ type, source, target = '', read_only: isReadOnly }): StackMount => {
    const mount = { Type: type, Target: target, ...(isReadOnly && { ReadOnly: true }) };
    if (!source) return mount;
    if (type !== 'volume') return { ...mount, Source: source };
    const { name = `${stack}_${source}`, driver, driver_opts: options, labels: volumeLabels } = declared[source] ?? {};
    const volumeOptions = {
      ...(volumeLabels && { Labels: volumeLabels }),
      ...((driver || options) && {
        DriverConfig: { ...(driver && { Name: driver }), ...(options && { Options: options }) },
      }),
    };
    return { ...mount, Source: name, ...(Object.keys(volumeOptions).length > 0 && { VolumeOptions: volumeOptions }) };
  });
  const env = Object.entries(environment).map(([name, value]) => `${name}=${value}`);
  return {
    Image: image,
    Env: env.filter((entry) => DIRECTORY_VARIABLE.test(entry)),
    Mounts: mounts,
    ...(labels && { Labels: labels }),
  };
}
