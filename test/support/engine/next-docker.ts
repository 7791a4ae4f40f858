import { PassThrough } from 'node:stream';
import { type Manner, splitVersion } from './engine-relay.ts';

/** Far enough ahead that no release of skep will know them. */
export const NEXT_ENGINE = '99.0.0';
const NEXT_API = 199;
const FIELD = 'FieldOfTheNextDocker';

type Fields = Record<string, unknown>;
type Spec = Fields & { Name: string; TaskTemplate: Fields & { ContainerSpec: Fields } };

const levelsOf = (spec: Spec): readonly Fields[] => [spec, spec.TaskTemplate, spec.TaskTemplate.ContainerSpec];
const READS_OBJECTS = /^\/(services|nodes)(\/(?!create)[^/?]+)?(\?|$)/;

/**
 * Makes a real engine look like a Docker that is newer than skep. Every service has an unknown field, which only requests of the
 * newest API version read and write. `updates` has skep's own, without those of the docker client, which replace a whole service.
 */
export function imitateNextDocker() {
  const updates: { readonly service: string; readonly keepsField: boolean }[] = [];
  const manner: Manner = {
    headers: { 'api-version': `1.${NEXT_API}` },
    ask: (url) => splitVersion(url)[1],
    took(_, url, body, __, userAgent) {
      const [version, path] = splitVersion(url);
      if (!/^\/services\/[^/]+\/update/.test(path) || userAgent.startsWith('Docker-Client')) return;
      const keepsField = version === NEXT_API && levelsOf(body as Spec).every((level) => level[FIELD] === true);
      updates.push({ service: (body as Spec).Name, keepsField });
    },
    say(url, answer) {
      const [version, path] = splitVersion(url);
      if (path === '/version') return { ...(answer as Fields), Version: NEXT_ENGINE, ApiVersion: `1.${NEXT_API}` };
      if (path === '/info') return { ...(answer as Fields), ServerVersion: NEXT_ENGINE };
      const kind = READS_OBJECTS.exec(path)?.[1];
      for (const { Spec, Description } of [answer].flat() as { Spec: Spec; Description?: { Engine?: Fields } }[]) {
        if (kind === 'nodes' && Description?.Engine) Description.Engine.EngineVersion = NEXT_ENGINE;
        if (kind === 'services' && version === NEXT_API) for (const level of levelsOf(Spec)) level[FIELD] = true;
      }
      return answer;
    },
    stream: (url) => (/\/(events|wait|stats|images\/(create|load))(\?|$)/.test(url) ? new PassThrough() : null),
  };
  return { manner, updates };
}
