import type { Engine } from './engine.ts';
import { isStatus } from './problems.ts';
import { tarOf } from './tar.ts';

type Body = Readonly<Record<string, unknown>>;
/** Their texts by absolute path. */
type Files = Readonly<Record<string, string>>;

/** Starting a container takes 0.3–1 s; the rest is patience with a busy machine. */
const LIMIT_MS = 60_000;

/** Makes a container, or takes the one that is there, and starts it. */
export async function runContainer(
  engine: Engine,
  name: string,
  body: Body,
  signal: AbortSignal,
  files: Files = {},
): Promise<void> {
  await makeContainer(engine, name, body, signal, files);
  await startContainer(engine, name, signal);
}

/** Makes a container, or takes the one that is there. */
export async function makeContainer(
  engine: Engine,
  name: string,
  body: Body,
  signal: AbortSignal,
  files: Files = {},
): Promise<void> {
  await createContainer(engine, name, body, signal).catch(unless(409));
  if (Object.keys(files).length > 0) await putFiles(engine, name, files, signal);
}

/** Makes a container. Rejects when its name is taken. */
export const createContainer = (
  engine: Engine,
  name: string,
  body: Body,
  signal: AbortSignal,
): Promise<{ readonly Id: string }> =>
  engine.call({ method: 'POST', path: '/containers/create', query: { name }, body, limitMs: LIMIT_MS }, signal);

export const startContainer = (engine: Engine, name: string, signal: AbortSignal): Promise<void> =>
  engine.call({ method: 'POST', path: `/containers/${name}/start`, limitMs: LIMIT_MS }, signal);

/** Puts files into a container, which may run already. All may read and run them. */
export async function putFiles(engine: Engine, name: string, files: Files, signal: AbortSignal): Promise<void> {
  const entries = Object.entries(files).map(([path, text]) => [path.slice(1), text]);
  const body = tarOf(Object.fromEntries(entries), 0o755);
  const call = { method: 'PUT', path: `/containers/${name}/archive`, query: { path: '/' } } as const;
  await engine.call({ ...call, body, limitMs: LIMIT_MS }, signal);
}

/** Removes a container with its volumes, if it is there. */
export async function removeContainer(engine: Engine, name: string, signal: AbortSignal): Promise<void> {
  const query = { force: true, v: true };
  await engine
    .call({ method: 'DELETE', path: `/containers/${name}`, query, limitMs: LIMIT_MS }, signal)
    .catch(unless(404));
}

/** Takes an answer for a yes: it was so already. */
export const unless =
  (status: number) =>
  (error: unknown): undefined => {
    if (!isStatus(error, status)) throw error;
  };
