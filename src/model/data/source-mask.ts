import { posix } from 'node:path';

/** Directories that a build fills with dependencies or its output. */
const BUILD_OUTPUT =
  /(^|\/)(node_modules|bower_components|vendor|\.?venv|\.bundle|\.gradle|deps|_?build|dist|target|bin|obj|\.next|\.nuxt|\.output|\.svelte-kit|\.angular|__pycache__|[^/]+\.egg-info)(\/|$)/;

/**
 * Whether a volume at `target` only hides a bind of source code from the image's own files, as `/app/node_modules` does
 * below `.:/app`. Such a volume has no data. Without the bind, it would retain the files of the first release. Pure.
 * @param droppedBinds the mount points of the service's binds that the stack does not mount
 */
export const masksSource = (target: string, droppedBinds: readonly string[]): boolean =>
  droppedBinds.some((bind) => {
    const isBelow = target.startsWith(bind.endsWith('/') ? bind : `${bind}/`);
    return isBelow && BUILD_OUTPUT.test(posix.relative(bind, target));
  });
