import type { Engine } from './engine.ts';
import { isStatus } from './problems.ts';
import { tarOf } from './tar.ts';

type Body = Readonly<Record<string, unknown>>;
/** File contents by absolute path. */
type Files = Readonly<Record<string, string>>;

/** Starting a container takes 0.3–1 s. The rest is headroom for a busy machine. */
const CONTAINER_TIMEOUT_MS = 60_000;

/** Creates a container unless it exists, and starts it. */
export async function runContainer(
  engine: Engine,
  name: string,
  body: Body,
  signal: AbortSignal,
  files: Files = {},
): Promise<void> {
  await ensureContainerExists(engine, name, body, signal, files);
  await startContainer(engine, name, signal);
}

/** Creates a container unless it exists. */
export async function ensureContainerExists(
  engine: Engine,
  name: string,
  body: Body,
  signal: AbortSignal,
  files: Files = {},
): Promise<void> {
  await createContainer(engine, name, body, signal).catch(ignoreStatus(409));
  if (Object.keys(files).length > 0) await putFiles(engine, name, files, signal);
}

/** Creates a container. Rejects if the name is taken. */
export const createContainer = (
  engine: Engine,
  name: string,
  body: Body,
  signal: AbortSignal,
): Promise<{ readonly Id: string }> =>
  engine.call(
    { method: 'POST', path: '/containers/create', query: { name }, body, limitMs: CONTAINER_TIMEOUT_MS },
    signal,
  );

export const startContainer = (engine: Engine, name: string, signal: AbortSignal): Promise<void> =>
  engine.call({ method: 'POST', path: `/containers/${name}/start`, limitMs: CONTAINER_TIMEOUT_MS }, signal);

/** Copies files into a container, which may be running. They get mode 0755. */
export async function putFiles(engine: Engine, name: string, files: Files, signal: AbortSignal): Promise<void> {
  const entries = Object.entries(files).map(([path, text]) => [path.slice(1), text]);
  const body = tarOf(Object.fromEntries(entries), 0o755);
  const call = { method: 'PUT', path: `/containers/${name}/archive`, query: { path: '/' } } as const;
  await engine.call({ ...call, body, limitMs: CONTAINER_TIMEOUT_MS }, signal);
}

/** Removes a container and its volumes, if it exists. */
export async function removeContainer(engine: Engine, name: string, signal: AbortSignal): Promise<void> {
  const query = { force: true, v: true };
  await engine
    .call({ method: 'DELETE', path: `/containers/${name}`, query, limitMs: CONTAINER_TIMEOUT_MS }, signal)
    .catch(ignoreStatus(404));
}

/** Returns an error handler that treats this HTTP status as success, because the desired state already holds. */
export const ignoreStatus =
  (status: number) =>
  (error: unknown): undefined => {
    if (!isStatus(error, status)) throw error;
  };
