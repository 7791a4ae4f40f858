import { type EngineCall, segment } from './engine.ts';

/**
 * The requests that change a service. An update replaces the whole spec, so the caller reads the service with one of these
 * requests, and sends back every field that it does not change, including those of a Docker that is newer than skep. The
 * exception is skep's own proxy, whose whole spec skep declares.
 */

export const readServiceCall = (idOrName: string): EngineCall => ({
  method: 'GET',
  path: `/services/${segment(idOrName)}`,
  usesEngineApi: true,
});

export const listServicesCall = (filters?: object): EngineCall => ({
  method: 'GET',
  path: '/services',
  ...(filters && { query: { filters } }),
  usesEngineApi: true,
});

/** Preserves the service's registry credentials. Docker rejects the update unless the service still has `version`. */
export const updateServiceCall = (idOrName: string, version: number, spec: object): EngineCall => ({
  method: 'POST',
  path: `/services/${segment(idOrName)}/update`,
  query: { version, registryAuthFrom: 'spec' },
  body: { ...spec },
  usesEngineApi: true,
});
