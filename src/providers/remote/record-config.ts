import { ignoreStatus } from '../../docker/containers.ts';
import type { Engine, EngineCall } from '../../docker/engine.ts';
import type { Survey } from '../../model/hosts/survey.ts';
import { RELEASE_KIND } from '../../model/stack.ts';
import { LABEL } from '../../model/swarm/labels.ts';

/** The name of the swarm config. Config names are unique, so the skep that creates it first manages the swarm. */
const RECORD_CONFIG_NAME = 'skep-record';
/**
 * The config's data, which `docker config inspect` shows to operators. The data is immutable, but the labels are not.
 */
const CONTENT = 'The labels of this config hold what skep knows about this swarm. skep release removes it.\n';

interface ConfigSpec {
  readonly Name: string;
  readonly Labels?: Readonly<Record<string, string>> | null;
}

export interface Config {
  readonly ID: string;
  readonly Version: { readonly Index: number };
  readonly Spec: ConfigSpec;
}

/** The owner and cluster of the record in this manager's swarm. Null if there is no record. */
export async function readRecordOwner(engine: Engine, signal: AbortSignal): Promise<Survey['managedBy']> {
  const config = await readRecordConfig(engine, signal);
  const { [LABEL.owner]: owner = '', [LABEL.cluster]: cluster = '' } = config?.Spec.Labels ?? {};
  return config && { owner, cluster };
}

export async function readRecordConfig(engine: Engine, signal: AbortSignal): Promise<Config | null> {
  const query = { filters: { name: [RECORD_CONFIG_NAME] } };
  const configs = await engine.call<readonly Config[]>({ method: 'GET', path: '/configs', query }, signal);
  return configs.find(({ Spec }) => Spec.Name === RECORD_CONFIG_NAME) ?? null;
}

/** Removes the copies of deployments that skep keeps for rollbacks. Only the record refers to them. */
export async function removeSavedReleases(engine: Engine, signal: AbortSignal): Promise<void> {
  const query = { filters: { label: [`${LABEL.kind}=${RELEASE_KIND}`] } };
  const configs = await engine.call<readonly Config[]>({ method: 'GET', path: '/configs', query }, signal);
  for (const { ID } of configs.filter((config) => labelsOf(config)[LABEL.kind] === RELEASE_KIND))
    await engine.call({ method: 'DELETE', path: `/configs/${ID}` }, signal).catch(ignoreStatus(404));
}

export const labelsOf = (config: Config | null): Readonly<Record<string, string>> => config?.Spec.Labels ?? {};

/** Builds the request that writes these labels. The swarm rejects it if the config has changed since it was read. */
export function writeLabelsCall(config: Config | null, Labels: Readonly<Record<string, string>>): EngineCall {
  if (config === null) {
    const body = { Name: RECORD_CONFIG_NAME, Labels, Data: Buffer.from(CONTENT).toString('base64') };
    return { method: 'POST', path: '/configs/create', body };
  }
  const query = { version: config.Version.Index };
  return { method: 'POST', path: `/configs/${config.ID}/update`, query, body: { ...config.Spec, Labels } };
}
