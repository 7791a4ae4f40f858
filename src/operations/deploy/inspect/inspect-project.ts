import { isSimulated } from '../../../model/provider-traits.ts';
import { controllerOlderThan } from '../../../report/older-controller.ts';
import type { BuiltImage } from '../build/build-images.ts';
import type { DeployContext } from '../deploy-context.ts';
import type { DeployDraft } from '../deploy-plan.ts';
import { askPlainFiles } from './ask-plain-files.ts';
import { checkTimingsOf, inspectedImagesOf } from './built-image.ts';
import { checkNetworks } from './check-networks.ts';
import { checkSourceBinds } from './check-source.ts';
import { coveredFilesWarnings } from './covered-files.ts';
import { translateDraft } from './proposed-stack.ts';
import { recordImageChecks } from './record-checks.ts';
import { type EarlyVolumes, recordImageVolumes } from './record-volumes.ts';
import { traefikPlacementWarnings } from './traefik-placement.ts';

/**
 * Completes a draft with what its files cannot show: the contents of its images, the cluster's networks, and the
 * operator's answers. Writes nothing. Each step translates the entry that the earlier ones have left.
 */
export async function inspectProject(
  built: DeployDraft,
  images: readonly BuiltImage[],
  context: DeployContext,
  early?: EarlyVolumes,
): Promise<DeployDraft> {
  if (translateDraft(built).errors.size > 0) return built; // the plan reports them
  const isReal = !isSimulated(built.current.spec.provider);
  const configs = inspectedImagesOf(isReal ? images : []);
  const sourceWarnings = await checkSourceBinds(built, configs, context);
  const all = new Map(configs);
  const withVolumes = isReal
    ? await recordImageVolumes(built, configs, context, early, (key, image) => all.set(key, image))
    : built;
  // An older controller rejects a whole spec that has `plainFiles` or `imageChecks`.
  const olderController = await controllerOlderThan('0.10', built.request.cluster, built.paths.status);
  const answered = olderController === null ? await askPlainFiles(withVolumes, context) : withVolumes;
  const { draft, notes } = await recordImageChecks(answered, configs, olderController, context);
  const networks = await checkNetworks(draft, context);
  const warnings = [
    ...sourceWarnings,
    ...(await coveredFilesWarnings(draft, configs, context)),
    ...networks.warnings,
    ...traefikPlacementWarnings(draft),
  ];
  return {
    ...draft,
    inspection: { warnings, missingNetworks: networks.missing, healthChecks: notes },
    imageTimings: checkTimingsOf(all),
  };
}
