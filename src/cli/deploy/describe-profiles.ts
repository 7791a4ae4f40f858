import { isExposedIn, mayBeScriptIn, restartConditionIn } from '../../compose/failed-releases.ts';
import { isDeclaredDatabase } from '../../compose/translate/update-order.ts';
import { SKEP } from '../../model/commands.ts';
import { isOneShot } from '../../model/jobs/one-shot.ts';
import type { DeployPlan } from '../../operations/deploy/deploy-plan.ts';
import type { StackPreview } from '../../operations/deploy/preview.ts';
import { defaultProfilesOf } from '../../operations/deploy/profiles.ts';
import { nameList } from '../../report/words.ts';

/** What the plan of `skep deploy` says about the entry's profiles, and the scripts that only they enable. Pure. */
export function describeProfiles(plan: DeployPlan, preview: StackPreview | null): readonly string[] {
  const { request, stack, project, rendered, loaded } = plan;
  const { profiles } = stack;
  if (!profiles)
    return project.existing?.profiles
      ? [`This run deletes profiles from the entry, so only COMPOSE_PROFILES counts.`]
      : [];
  const scripts = scriptsOf(plan);
  const isGiven = request.profiles.length > 0;
  const flags = (names: readonly string[]) => names.map((name) => `--profile ${name}`).join(' ') || "--profile ''";
  const stays = `Unlike under Compose, ${flags(profiles)} stays for all later releases, also those of a pipeline.`;
  if (scripts.length === 0) return isGiven ? [`${stays} To undo that, deploy with ${flags([])}.`] : [];

  const lines = scripts.map(({ key, isCertain }) => {
    const change = preview?.changes.find(({ service }) => service === key)?.action;
    const subject = isCertain ? `the script ${key}` : `${key}, which may be a script,`;
    const runsAgain = change === 'restart' || change === 'run';
    return runsAgain
      ? `This release runs ${subject} again, and so does each later one that changes its image or settings.`
      : `Each release that changes its image or settings runs ${subject} again.`;
  });
  const remaining = profiles.filter(
    (profile) => profile !== '*' && !scripts.some((one) => one.profiles.includes(profile)),
  );
  const keys = Object.keys(rendered.file.services).filter((key) => !scripts.some((one) => one.key === key));
  const enabled = remaining.length > 0 ? remaining : defaultProfilesOf(loaded);
  const removed = keys.filter((key) => {
    const { profiles: own = [] } = loaded.services.get(key)?.value ?? {};
    return own.length > 0 && !enabled.some((profile) => profile === '*' || own.includes(profile));
  });
  const sideEffect = removed.length > 0 ? `, which also removes ${nameList(removed)}` : '';
  const imageOf = (key = '') => rendered.file.services[key]?.image;
  const host =
    keys.find((key) => imageOf(key) === imageOf(scripts[0]?.key)) ??
    keys.find((key) => isExposedIn(rendered.file, key, stack));
  const exec = SKEP.exec(request.cluster, host ? `${stack.name}_${host}` : 'SERVICE', 'COMMAND');
  return [
    isGiven ? stays : `The entry still has the profile ${nameList(profiles)} from an earlier --profile.`,
    ...lines,
    `To stop that, deploy with ${flags(remaining)}${sideEffect}. To run a command only once, use: ${exec}`,
  ];
}

/** The services that run to completion, or may. Compose's own default, too, is never to restart a service. */
function scriptsOf({ loaded, rendered: { file }, stack, status }: DeployPlan) {
  const defaults = defaultProfilesOf(loaded);
  return Object.entries(file.services).flatMap(([key, service]) => {
    const { profiles = [] } = loaded.services.get(key)?.value ?? {};
    if (profiles.length === 0 || defaults.some((profile) => profile === '*' || profiles.includes(profile))) return [];
    if (isOneShot(service.deploy ?? {})) return { key, profiles, isCertain: true };
    if (!mayBeScriptIn(file, key, stack) || isDeclaredDatabase(service, file) || service.deploy?.replicas === 0)
      return [];
    const live = status?.status.services?.find(({ name }) => name === `${stack.name}_${key}`);
    // The status counts no replica that has finished.
    const isCertain = restartConditionIn(file, key) === 'none' || live?.declared === 0;
    return isCertain || !live?.running ? { key, profiles, isCertain } : [];
  });
}
