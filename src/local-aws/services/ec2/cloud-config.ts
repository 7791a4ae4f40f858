import { shellQuote } from '../../../base/shell-quote.ts';
import { isList, isMap, type Json, type JsonMap, listAt, textAt } from '../../template/json.ts';

interface Commands {
  /** Commands that run before the user data scripts. */
  readonly early: readonly string[];
  /** Commands that run after the user data scripts. */
  readonly late: readonly string[];
  /** Unsupported keys. */
  readonly undone: readonly string[];
}

/** Translates the subset of `#cloud-config` that swarm templates use into shell commands. */
export function configCommands(config: JsonMap): Commands {
  const { bootcmd = [], write_files = [], groups = [], users = [], mounts = [], packages = [], runcmd = [] } = config;
  return {
    early: [
      ...listAt(bootcmd).map(command),
      ...listAt(write_files).map(writeFile),
      ...listAt(isList(groups) ? groups : [groups]).flatMap(addGroup),
      ...listAt(users).flatMap(addUser),
      ...listAt(mounts).map(mount),
      ...(listAt(packages).length > 0 ? [install(listAt(packages))] : []),
    ],
    late: listAt(runcmd).map(command),
    undone: Object.keys(config).filter((key) => !SUPPORTED_KEYS.has(key)),
  };
}

const SUPPORTED_KEYS = new Set([
  ...['bootcmd', 'write_files', 'groups', 'users', 'mounts', 'packages', 'runcmd'],
  // No-ops: package lists are always refreshed, and there are no SSH logins.
  ...['package_update', 'repo_update', 'ssh_authorized_keys'],
]);

const command = (given: Json): string => (isList(given) ? words(given) : String(given));

function writeFile(file: Json): string {
  const [path, content] = [quoted(textAt(file, 'path')), textAt(file, 'content')];
  const encoding = textAt(file, 'encoding');
  const isEncoded = /(b64|base64)$/.test(encoding);
  const data = isEncoded ? content.replace(/\s/g, '') : Buffer.from(content).toString('base64');
  const unpack = /^gz/.test(encoding) ? ' | gunzip' : '';
  const into = textAt(file, 'append') === 'true' ? '>>' : '>';
  const mode = textAt(file, 'permissions') || '0644';
  const owner = textAt(file, 'owner');
  return [
    `mkdir -p "$(dirname ${path})"`,
    `echo ${data} | base64 -d${unpack} ${into}${path}`,
    `chmod ${quoted(mode)} ${path}`,
    ...(owner ? [`chown ${quoted(owner)} ${path}`] : []),
  ].join(' && ');
}

/** `group` is a name, or a mapping of group names to members. */
const addGroup = (group: Json): readonly string[] =>
  isMap(group)
    ? Object.entries(group).flatMap(([name, members]) => [
        `groupadd -f ${quoted(name)}`,
        ...listAt(members).map((user) => `usermod -aG ${quoted(name)} ${quoted(user)}`),
      ])
    : [`groupadd -f ${quoted(group)}`];

/** Skips `default`, the EC2 image's default user, which the instance already has. */
function addUser(user: Json): readonly string[] {
  const name = textAt(user, 'name');
  if (name === '') return [];
  const quotedName = quoted(name);
  const listed = isMap(user) ? user.groups : undefined;
  const groups = (isList(listed) ? listed.map(String) : [textAt(user, 'groups')]).join(',').replace(/\s/g, '');
  const rights = textAt(user, 'sudo');
  return [
    `id ${quotedName} >/dev/null 2>&1 || useradd -m -s ${quoted(textAt(user, 'shell') || '/bin/bash')} ${quotedName}`,
    ...(groups ? [`usermod -aG ${quoted(groups)} ${quotedName}`] : []),
    ...(rights ? [`echo ${quoted(`${name} ${rights}`)} >>/etc/sudoers.d/90-cloud-init-users`] : []),
  ];
}

/** `entry` has the fields of /etc/fstab. Trailing fields are optional. */
function mount(entry: Json): string {
  const [device = '', folder = '', type = 'auto', options = 'defaults,nofail', dump = '0', pass = '2'] =
    listAt(entry).map(String);
  const line = [/^(sd|xvd)/.test(device) ? `/dev/${device}` : device, folder, type, options, dump, pass].join(' ');
  return `mkdir -p ${quoted(folder)} && echo ${quoted(line)} >>/etc/fstab && mount ${quoted(folder)}`;
}

/** A package may be a `[NAME, VERSION]` pair. Uses apt-get on Debian and yum on Amazon Linux. */
function install(packages: readonly Json[]): string {
  const names = (sign: string): string =>
    words(packages.map((one) => (isList(one) ? one.map(String).join(sign) : one)));
  return (
    'if command -v apt-get >/dev/null; then ' +
    `apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y ${names('=')}; else yum install -y ${names('-')}; fi`
  );
}

const quoted = (word: Json): string => shellQuote(String(word));
const words = (list: Json): string => listAt(list).map(quoted).join(' ');
