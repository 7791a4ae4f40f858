type Env = Readonly<Record<string, string | undefined>>;

/** Variables that could point the Docker CLI at a different engine. */
const ELSEWHERE = ['DOCKER_CONTEXT', 'DOCKER_HOST', 'DOCKER_TLS', 'DOCKER_TLS_VERIFY', 'DOCKER_CERT_PATH'];

/** The complete environment for an operator's Docker CLI that should use the engine behind `socket`. */
export const towards = (socket: string, env: Env): Record<string, string> => ({
  ...only(env, (name) => !ELSEWHERE.includes(name)),
  DOCKER_HOST: `unix://${socket}`,
});

export function only(env: Env, isWanted: (name: string) => boolean): Record<string, string> {
  return Object.fromEntries(
    Object.entries(env).flatMap(([name, value]) => (value !== undefined && isWanted(name) ? [[name, value]] : [])),
  );
}

/**
 * Arguments that tell the Docker CLI its engine and config directory. Compose files are interpolated from the CLI's
 * environment, so skep passes none of its own variables.
 */
export const clientArgs = (socket: string, logins: string): readonly string[] => [
  '--host',
  `unix://${socket}`,
  '--config',
  logins,
];

/** Variables that affect the dynamic loader of every process. They are not allowed as Compose variables. */
const OF_THE_LOADER =
  /^(LD_(AUDIT|ASSUME_KERNEL|BIND_NO[TW]|DEBUG|DEBUG_OUTPUT|DYNAMIC_WEAK|HWCAP_MASK|LIBRARY_PATH|ORIGIN_PATH|PRELOAD|PROFILE|PROFILE_OUTPUT|SHOW_AUXV|TRACE_LOADED_OBJECTS|VERBOSE|WARN)|GLIBC_TUNABLES|GCONV_PATH)$/;

export const isOfTheLoader = (name: string): boolean => OF_THE_LOADER.test(name);
