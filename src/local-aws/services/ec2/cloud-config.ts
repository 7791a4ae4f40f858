import { shellQuote } from '../../../base/shell-quote.ts';
import { isList, isMap, type Json, type JsonMap, listAt, textAt } from '../../template/json.ts';

interface Commands {
  /** Commands that run before the user data scripts. */
  readonly early: readonly string[];
  /** Commands that run after the user data scripts. */
  readonly late: readonly string[];
  /** Unsupported keys. */
  readonly unsupported: readonly string[];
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
    unsupported: Object.keys(config).filter((key) => !SUPPORTED_KEYS.has(key)),
  };
}

const SUPPORTED_KEYS = new Set([
  ...['bootcmd', 'write_files', 'groups', 'users', 'mounts', 'packages', 'runcmd'],
  // No-ops: package lists are always refreshed, and there are no SSH logins.
  ...['package_update', 'repo_update', 'ssh_authorized_keys'],
]);

const command = (value: Json): string => (isList(value) ? shellWords(value) : String(value));

function writeFile(file: Json): string {
  const path = quote(textAt(file, 'path'));
  const content = textAt(file, 'content');
  const encoding = textAt(file, 'encoding');
  const isEncoded = /(b64|base64)$/.test(encoding);
  const data = isEncoded ? content.replace(/\s/g, '') : Buffer.from(content).toString('base64');
  const unpack = /^gz/.test(encoding) ? ' | gunzip' : '';
  const redirect = textAt(file, 'append') === 'true' ? '>>' : '>';
  const mode = textAt(file, 'permissions') || '0644';
  const owner = textAt(file, 'owner');
  return [
    `mkdir -p "$(dirname ${path})"`,
    `echo ${data} | base64 -d${unpack} ${redirect}${path}`,
    `chmod ${quote(mode)} ${path}`,
    ...(owner ? [`chown ${quote(owner)} ${path}`] : []),
  ].join(' && ');
}

/** `group` is a name, or a mapping of group names to members. */
const addGroup = (group: Json): readonly string[] =>
  isMap(group)
    ? Object.entries(group).flatMap(([name, members]) => [
        `groupadd -f ${quote(name)}`,
        ...listAt(members).map((user) => `usermod -aG ${quote(name)} ${quote(user)}`),
      ])
    : [`groupadd -f ${quote(group)}`];

/** Skips `default`, the EC2 image's default user, which the instance already has. */
function addUser(user: Json): readonly string[] {
  const name = textAt(user, 'name');
  if (name === '') return [];
  const quotedName = quote(name);
  const groupList = isMap(user) ? user.groups : undefined;
  const groups = (isList(groupList) ? groupList.map(String) : [textAt(user, 'groups')]).join(',').replace(/\s/g, '');
  const sudoRule = textAt(user, 'sudo');
  return [
    `id ${quotedName} >/dev/null 2>&1 || useradd -m -s ${quote(textAt(user, 'shell') || '/bin/bash')} ${quotedName}`,
    ...(groups ? [`usermod -aG ${quote(groups)} ${quotedName}`] : []),
    ...(sudoRule ? [`echo ${quote(`${name} ${sudoRule}`)} >>/etc/sudoers.d/90-cloud-init-users`] : []),
  ];
}

/** `entry` has the fields of /etc/fstab. Trailing fields are optional. */
function mount(entry: Json): string {
  const [device = '', mountPoint = '', type = 'auto', options = 'defaults,nofail', dump = '0', pass = '2'] =
    listAt(entry).map(String);
  const line = [/^(sd|xvd)/.test(device) ? `/dev/${device}` : device, mountPoint, type, options, dump, pass].join(' ');
  return `mkdir -p ${quote(mountPoint)} && echo ${quote(line)} >>/etc/fstab && mount ${quote(mountPoint)}`;
}

/** A package may be a `[NAME, VERSION]` pair. Uses apt-get on Debian and yum on Amazon Linux. */
function install(packages: readonly Json[]): string {
  const names = (separator: string): string =>
    shellWords(packages.map((pkg) => (isList(pkg) ? pkg.map(String).join(separator) : pkg)));
  return (
    'if command -v apt-get >/dev/null; then ' +
    `apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y ${names('=')}; else yum install -y ${names('-')}; fi`
  );
}

const quote = (word: Json): string => shellQuote(String(word));
const shellWords = (list: Json): string => listAt(list).map(quote).join(' ');
