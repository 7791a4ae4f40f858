/** Decides which project that Docker Compose has run on the nodes is a stack's application. */

interface Stack {
  readonly name: string;
  /** The keys of its services in the Compose file. */
  readonly services: readonly string[];
  /** The names of the volumes that it mounts. */
  readonly volumes: readonly string[];
}

/** What Compose has created on the nodes. */
export interface ComposeResources {
  readonly containers: readonly { readonly project: string; readonly service: string }[];
  readonly volumes: readonly { readonly project: string; readonly name: string }[];
}

/**
 * Whether the project with the stack's name is on the nodes. Every other project then belongs to another application or
 * environment. After `docker compose down`, a volume that the stack mounts still shows that project.
 */
export const hasNamedProject = (stack: Stack, { containers, volumes }: ComposeResources): boolean =>
  containers.some(({ project }) => project === stack.name) ||
  volumes.some(({ project, name }) => project === stack.name && stack.volumes.includes(name));

/**
 * The projects that may be the stack's application: the one with its name, or otherwise each that has only services of
 * the stack, and more than half of them.
 */
export function composeProjectsOf(stack: Stack, resources: ComposeResources): readonly string[] {
  if (hasNamedProject(stack, resources)) return [stack.name];
  const { containers } = resources;
  return [...new Set(containers.map(({ project }) => project))].filter((candidate) => {
    const services = new Set(containers.filter(({ project }) => project === candidate).map(({ service }) => service));
    return services.size * 2 > stack.services.length && [...services].every((key) => stack.services.includes(key));
  });
}
