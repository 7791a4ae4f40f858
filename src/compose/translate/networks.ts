import type { ProjectService } from '../project/schema.ts';
import { NESTED_KEYS } from './keys.ts';
import {
  applyRules,
  compact,
  labelsOf,
  resetAdvice,
  type ServiceContext,
  subjectOf,
  type Translation,
} from './translation.ts';

/** Networks, and the names under which services find each other. Pure. */

const HOST_NETWORK = 'skep-host';

const isBridge = (mode: string): boolean => mode === 'bridge' || mode === 'default';

export const attachmentsOf = ({
  networks = {},
  network_mode: mode,
}: ProjectService): NonNullable<ProjectService['networks']> =>
  mode && !isBridge(mode) ? {} : Object.keys(networks).length > 0 ? networks : { default: {} };

/** A link is `SERVICE` or `SERVICE:ALIAS`. */
export const linksOf = ({ links = [] }: ProjectService): readonly (readonly [service: string, alias: string])[] =>
  links.map((link) => link.split(':')).map(([service = '', alias = service]) => [service, alias]);

/** The names that Compose gives a service besides its own and its declared aliases. */
function extraNamesOf(key: string, network: string, { project: { services } }: Translation): readonly string[] {
  const linked = [...services.values()].flatMap(({ value }) =>
    Object.hasOwn(attachmentsOf(value), network) ? linksOf(value).filter(([target]) => target === key) : [],
  );
  const names = [services.get(key)?.value.container_name, ...linked.map(([, alias]) => alias)];
  return names.flatMap((name) => (name && name !== key ? name : []));
}

export function networksOf(context: ServiceContext): Readonly<Record<string, object | null>> {
  const { key, service, translation, refuse, warn } = context;
  const { network_mode: mode } = service;
  if (mode && Object.keys(service.networks ?? {}).length > 0)
    refuse('network_mode', 'network_mode and networks exclude each other: remove one of them');
  if (mode === 'host') {
    warn(
      'network_mode',
      'network_mode host is the network of whichever node runs the task, so localhost may not be where the other services are',
    );
    translation.sections.networks.set(HOST_NETWORK, { name: 'host', external: true });
    return { [HOST_NETWORK]: null };
  }
  if (mode && isBridge(mode))
    warn(
      'network_mode',
      "instead of Docker's bridge, it joins the stack's default network, where the other services reach it",
    );
  else if (mode)
    refuse(
      'network_mode',
      `Swarm has no such network_mode: use a network, with internal: true if need be${resetAdvice('network_mode')}`,
    );
  const attachments = Object.entries(attachmentsOf(service)).map(([network, attachment]) => {
    applyRules(NESTED_KEYS["A service's network"], attachment, context, `networks.${network}.`);
    if (attachment?.use_service_name_alias === false)
      refuse(
        `networks.${network}.use_service_name_alias`,
        "use_service_name_alias: false is not supported: a stack always adds the service's name as an alias, so remove the key, and rename the service if its name must not resolve",
      );
    if (network === 'default' || translation.project.networks.has(network)) declareNetwork(network, translation);
    else refuse('networks', `network ${network} is not declared under the top-level networks: add it there`, network);
    const extraNames = extraNamesOf(key, network, translation);
    for (const name of extraNames) {
      const owner = otherOwnerOf(name, network, context);
      if (owner)
        refuse(
          name === service.container_name ? 'container_name' : '',
          `the name ${name} would also resolve to ${owner}: rename one`,
        );
    }
    const aliases = [...new Set([...(attachment.aliases ?? []), ...extraNames])];
    return [network, aliases.length > 0 ? { aliases } : null] as const;
  });
  return Object.fromEntries(attachments);
}

const otherOwnerOf = (name: string, network: string, { key, translation }: ServiceContext): string | undefined =>
  [...translation.project.services].find(
    ([other, { value }]) =>
      other !== key &&
      Object.hasOwn(attachmentsOf(value), network) &&
      (other === name || (other < key && extraNamesOf(other, network, translation).includes(name))),
  )?.[0];

function declareNetwork(key: string, translation: Translation): void {
  const { networks } = translation.sections;
  if (networks.has(key)) return;
  const network = translation.project.networks.get(key)?.value ?? {};
  const { name, external, driver = 'bridge', driver_opts: options = {}, ipam, internal, attachable, labels } = network;
  if (external) return void networks.set(key, { name: name ?? key, external });
  const subject = subjectOf(translation, 'networks', key);
  applyRules(NESTED_KEYS['A network'], network, subject);
  for (const config of ipam?.config ?? [])
    applyRules(NESTED_KEYS["A network's `ipam.config`"], config, subject, 'ipam.config.');
  if (network.enable_ipv4 === false) subject.refuse('enable_ipv4', 'an overlay network needs IPv4: remove enable_ipv4');
  // Applying the option would change the network of a running stack, which Docker cannot do.
  if (isBridge(driver) && Object.hasOwn(options, 'encrypted'))
    subject.warn(
      'driver_opts',
      'the network is not encrypted, because its options need driver: overlay. Add that, and give an existing network a new name',
    );
  else if (isBridge(driver) && Object.keys(options).length > 0)
    subject.warn('driver_opts', 'the options of a bridge are ignored, because the network becomes an overlay');
  const subnets = (ipam?.config ?? []).flatMap(({ subnet }) => (subnet ? { subnet } : []));
  // An overlay network cannot be created with an IPv6 subnet unless IPv6 is enabled, which a stack cannot do.
  const config = subnets.filter(({ subnet }) => !subnet.includes(':'));
  if (config.length < subnets.length) subject.warn('ipam', 'an IPv6 subnet is ignored');
  networks.set(
    key,
    compact({
      name,
      internal,
      attachable,
      labels: labelsOf(labels),
      ...(!isBridge(driver) && { driver, driver_opts: options }),
      ipam: compact({ driver: ipam?.driver === 'default' ? undefined : ipam?.driver, config }),
    }),
  );
}
