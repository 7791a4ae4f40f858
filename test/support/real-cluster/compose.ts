import { parse } from 'yaml';

interface Options {
  /** Values for the variables in the file. */
  readonly settings: Readonly<Record<string, string>>;
  /** The directory to which paths in the file are relative. */
  readonly directory: string;
  /** Further variables of the container. */
  readonly more: Readonly<Record<string, string>>;
}

/**
 * Turns a compose file with one service into arguments of `docker run`, the image last, because not every host has `docker compose`.
 * Throws on every key that it does not know, so that it leaves out nothing of the file.
 */
export function composeFlags(text: string, { settings, directory, more }: Options): readonly string[] {
  const filled = text.replace(/\$\{(\w+):([?-])([^}]*)\}/g, (_, name, sign, otherwise) => {
    const value = settings[name] ?? (sign === '-' ? otherwise : undefined);
    if (value === undefined) throw new Error(`no setting ${name}`);
    return value;
  });
  const { services, name, volumes, ...rest } = parse(filled);
  const [service, ...others] = Object.values(services) as Readonly<Record<string, unknown>>[];
  if (!service || others.length > 0 || Object.keys(rest).length > 0) throw new Error('one service, and no more');
  const { image, ...given } = service;
  const flags = Object.entries(given).flatMap(([key, value]) => {
    const flag = FLAGS[key];
    if (!flag) throw new Error(`what is ${key}?`);
    return flag(value as never, directory);
  });
  return [...flags, ...Object.entries(more).map(([key, value]) => `--env=${key}=${value}`), String(image)];
}

type Flag = (value: never, directory: string) => readonly string[];
const each =
  (flag: string): Flag =>
  (values: readonly string[]) =>
    values.map((value) => `${flag}=${value}`);
const one =
  (flag: string): Flag =>
  (value: unknown) => [`${flag}=${value}`];

const FLAGS: Readonly<Record<string, Flag>> = {
  environment: (values: Readonly<Record<string, string>>) =>
    Object.entries(values).map(([key, value]) => `--env=${key}=${value ?? ''}`),
  network_mode: one('--network'),
  pid: one('--pid'),
  user: one('--user'),
  read_only: one('--read-only'),
  tmpfs: each('--tmpfs'),
  cap_drop: each('--cap-drop'),
  security_opt: each('--security-opt'),
  volumes: (values: readonly string[], directory: string) =>
    values.map((value) => `--volume=${value.replace(/^\.\//, `${directory}/`)}`),
  stop_grace_period: (value: string) => [`--stop-timeout=${Number.parseInt(value, 10)}`],
  restart: one('--restart'),
};
