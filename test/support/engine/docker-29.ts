import { Transform } from 'node:stream';
import { type Manner, splitVersion } from './engine-relay.ts';

/** The API versions of Docker 29.3 to 29.7, as minor numbers. The engine behind the proxy is asked in the newest that it has. */
const API = { lowest: 40, highest: 55 } as const;

/** What `NetworkSettings` of a container no longer has from 1.52 on. */
const GONE = ['Bridge', 'Gateway', 'IPAddress', 'IPPrefixLen', 'MacAddress', 'EndpointID', 'GlobalIPv6Address'];

type Some = Record<string, unknown>;

/**
 * Imitates these parts of Docker 29 (moby, daemon/server and "API version history"): the versions that it offers and refuses, the
 * fields that answers lack from 1.52 on, and that an update of a service below 1.52 erases how its tasks swap. Nodes and tasks still run
 * as on the older engine.
 */
export function imitateDocker29(): Manner {
  /** `SwapBytes` and `MemorySwappiness` by service: engines before 29 do not know these fields. */
  const swaps = new Map<string, Some>();
  return {
    headers: { 'api-version': `1.${API.highest}` },
    ask(url) {
      const [version, path] = splitVersion(url);
      const asked = version ?? API.highest;
      if (asked >= API.lowest && asked <= API.highest) return path;
      const limit = asked < API.lowest ? `old. Minimum supported API version is 1.${API.lowest}` : 'new.';
      return { status: 400, message: `client version 1.${asked} is too ${limit}` };
    },
    took(_, url, body, answer) {
      const [version, path] = splitVersion(url);
      const service = /^\/services\/([a-z0-9]+)/.exec(path)?.[1];
      if (!service) return;
      const id = service === 'create' ? (answer as { ID: string }).ID : service;
      swaps.set(id, (version ?? API.highest) < 52 ? {} : swapOf(body as Some));
    },
    say(url, answer) {
      const [version, path] = splitVersion(url);
      if (path === '/version')
        return { ...(answer as Some), ApiVersion: `1.${API.highest}`, MinAPIVersion: `1.${API.lowest}` };
      if ((version ?? API.highest) < 52) return answer;
      if (/^\/containers\/[^/]+\/json/.test(path)) return withoutOldNetwork(answer as Some);
      if (!/^\/services(\?|$|\/[^/]+$)/.test(path)) return answer;
      return Array.isArray(answer) ? answer.map((one) => withSwap(one, swaps)) : withSwap(answer as Some, swaps);
    },
    stream: (url) => (splitVersion(url)[1].startsWith('/events') ? withoutOldEventFields() : null),
  };
}

function swapOf(spec: Some): Some {
  const { Resources } = (spec.TaskTemplate ?? {}) as { Resources?: Some };
  const { SwapBytes, MemorySwappiness } = Resources ?? {};
  return { ...(SwapBytes ? { SwapBytes } : {}), ...(MemorySwappiness ? { MemorySwappiness } : {}) };
}

function withSwap(service: Some, swaps: ReadonlyMap<string, Some>): Some {
  const swap = swaps.get(String(service.ID)) ?? {};
  if (Object.keys(swap).length === 0) return service;
  const spec = service.Spec as { TaskTemplate: { Resources?: Some } };
  const task = { ...spec.TaskTemplate, Resources: { ...spec.TaskTemplate.Resources, ...swap } };
  return { ...service, Spec: { ...spec, TaskTemplate: task } };
}

function withoutOldNetwork(container: Some): Some {
  const kept = Object.entries(container.NetworkSettings as Some).filter(([name]) => !GONE.includes(name));
  return { ...container, NetworkSettings: Object.fromEntries(kept) };
}

/** Events come one a line. */
function withoutOldEventFields(): Transform {
  let rest = '';
  return new Transform({
    transform(chunk, _, done) {
      const lines = (rest + String(chunk)).split('\n');
      rest = lines.pop() ?? '';
      const told = lines.filter(Boolean).map((line) => {
        const { status: _s, id: _i, from: _f, ...event } = JSON.parse(line);
        return `${JSON.stringify(event)}\n`;
      });
      done(null, told.join(''));
    },
  });
}
