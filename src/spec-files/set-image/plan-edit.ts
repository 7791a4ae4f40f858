import { readFile } from 'node:fs/promises';
import { badInput } from '../../base/exit.ts';
import { decodeText, isText } from '../../base/text-file.ts';
import { readEnvFile } from '../../compose/env-file.ts';
import { isSopsEncrypted } from '../../compose/sops.ts';
import { variablesIn } from '../../compose/variables.ts';
import { SKEP } from '../../model/commands.ts';
import { composeKeyOf } from '../../model/compose-key.ts';
import { specHashOf } from '../../model/desired.ts';
import { describeImage } from '../../model/image-names.ts';
import { splitImage } from '../../model/image-reference.ts';
import { suggestService } from '../../model/service/suggest-service.ts';
import { isShippedImage } from '../../model/shipped-images.ts';
import { isReleased } from '../../model/stack-source.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { changeText } from '../change-spec.ts';
import type { LocatedSpec } from '../spec-files.ts';
import { setInText } from '../yaml-edit/yaml-text.ts';
import type { RawComposeService } from './compose-services.ts';
import { withVariable } from './env-edit.ts';
import { interpolate, solveFor, withFallback, withLiteralEnd } from './image-template.ts';
import { NO_SIDE_EFFECTS, type SideEffects, sideEffectsOf } from './side-effects.ts';

export interface ImageEdit {
  /** The image before the edit. */
  readonly before: string;
  /** The file to replace. Null if the service already has the image. */
  readonly file: { readonly path: string; readonly text: string } | null;
  /** Set if the service already has the image because of a variable in this env file. */
  readonly envPath?: string;
  /** Replaces the usual line for an unchanged service, or follows that for an edit. */
  readonly note?: string;
  /** The variable that is set in an env file, if any. */
  readonly variable: string | null;
  readonly sideEffects: SideEffects;
}

/** For a service under `built` in its stack's entry, which overrides the Compose files. Null for any other. */
export function planBuiltEdit(
  { file, document }: LocatedSpec,
  cluster: string,
  name: string,
  image: string,
): ImageEdit | null {
  for (const [index, { name: stack, built = {} }] of (document.spec?.spec.stacks ?? []).entries()) {
    const [key, before] = Object.entries(built).find(([other]) => `${stack}_${other}` === name) ?? [];
    if (key === undefined || before === undefined) continue;
    const edit = { before, file: null, variable: null, sideEffects: NO_SIDE_EFFECTS };
    if (before === image) return edit;
    refuseBareVersion(image, isShippedImage(before) ? `registry.example.com/${key}` : before);
    const change = { path: `spec.stacks[${index}].built.${key}`, value: image };
    return { ...edit, file: { path: file.path, text: changeText(file.text, cluster, [change]).text } };
  }
  return null;
}

/**
 * For a service of a stack with `released: true`, whose files only the controller has. An image under the entry's `built`
 * replaces that of the release, until the next release. Null for any other service.
 * @param status the last known status, if this computer has one
 */
export function planReleasedEdit(
  { file, document }: LocatedSpec,
  { cluster, service: name, image }: { readonly cluster: string; readonly service: string; readonly image: string },
  status: ClusterStatus | undefined,
): ImageEdit | null {
  const stacks = document.spec?.spec.stacks ?? [];
  const owner = status?.stacks?.find(({ services }) => services?.some((service) => service.name === name))?.name;
  const isRemote = status?.stacks?.some((stack) => stack.name === owner && stack.release);
  if (isRemote && !stacks.some((stack) => stack.name === owner))
    throw badInput(
      `${file.shown} lacks the entry of stack ${owner}, which only the controller has. Pull, or take the controller's spec with the command that ${SKEP.deploy(cluster)} prints.`,
    );
  const candidates = stacks.filter(
    (stack) => name.startsWith(`${stack.name}_`) && stack.name === (owner ?? stack.name),
  );
  const [entry] = candidates.toSorted((a, b) => b.name.length - a.name.length);
  if (!entry || !isReleased(entry)) return null;
  const declared = status?.stacks?.find((stack) => stack.name === entry.name)?.services ?? [];
  const running = declared.find((service) => service.name === name)?.image;
  const known = declared.map((service) => service.name);
  if (known.length > 0 && !known.includes(name))
    throw badInput(`the stacks of ${cluster} declare no service ${name}: ${suggestService(name, known)}`);
  if (isShippedImage(image))
    throw badInput(`${image} is in no registry. To return to it: ${SKEP.rollback(cluster, entry.name)}`);
  const key = composeKeyOf(name, entry.name);
  const edit = { variable: null, sideEffects: NO_SIDE_EFFECTS };
  if (entry.built?.[key] === image) {
    const isDelivered = document.spec !== null && status?.observedSpecHash === specHashOf(document.spec);
    if (running === image) return { ...edit, before: image, file: null };
    if (!isDelivered || running === undefined) {
      const note = `${file.shown} already names this image for ${name}, but a later release may have replaced it. To see which image runs: ${SKEP.explain(cluster, name)}`;
      return { ...edit, before: image, file: null, note };
    }
    throw badInput(
      `${file.shown} already has this image for ${name}, but a later release has replaced it. To return to it: ${SKEP.rollback(cluster, entry.name)}`,
    );
  }
  refuseBareVersion(image, running === undefined || isShippedImage(running) ? `registry.example.com/${key}` : running);
  const change = { path: `spec.stacks[${stacks.indexOf(entry)}].built.${key}`, value: image };
  const before = running === undefined ? 'the image of its release' : describeImage(running, status?.imageLabels);
  const probes =
    (entry.edition ?? 1) >= 2
      ? " Until then, any start period that skep supplied stays, and overrides this image's own."
      : '';
  const note = `The next release that builds replaces this image with the one that the project builds or names.${probes}`;
  return { ...edit, before, note, file: { path: file.path, text: changeText(file.text, cluster, [change]).text } };
}

/** Computes the smallest edit after which the service has this image. Writes nothing. */
export async function planImageEdit(
  cluster: string,
  services: readonly RawComposeService[],
  name: string,
  image: string,
): Promise<ImageEdit> {
  const entries = services.filter((service) => service.name === name);
  if (entries.length === 0) {
    const known = [...new Set(services.map((service) => service.name))];
    throw badInput(`the stacks of ${cluster} declare no service ${name}: ${suggestService(name, known)}`);
  }
  const service = entries.findLast(({ written }) => written.image !== undefined);
  if (!service) throw badInput(`${name} has no image in its compose files`);
  const template = String(service.written.image);
  const unchanged = { file: null, variable: null, sideEffects: NO_SIDE_EFFECTS };
  const inCompose = (value: string) => {
    const { key, path, text } = service;
    const whole = { start: 0, end: text.length, name: null };
    return { path, text: setInText(text, whole, ['services', key, 'image'], value).text };
  };
  const included = variablesIn(template).find((used) => service.includedVariables?.includes(used));
  if (included)
    throw badInput(
      `the image of ${name} uses ${included}, which the env file of an include sets: move that variable to the stack's env file`,
    );
  const hasVariables = variablesIn(template).length > 0;
  const env = hasVariables ? await readEnv(service, template) : null;
  const values = env?.values ?? {};
  const before = interpolate(template, values);
  const isFromEnv = variablesIn(template).some((used) => used in values);
  if (before === image) return { ...unchanged, before, ...(env && isFromEnv && { envPath: env.path }) };
  refuseBareVersion(image, before);
  if (!hasVariables) return { ...unchanged, before, file: inCompose(image) };
  const solution = solveFor(template, values, image);
  const literal = solution ? null : withLiteralEnd(template, values, image);
  if (literal !== null) return { ...unchanged, before, file: inCompose(literal) };
  if (!solution)
    throw badInput(`${name} has the image ${template}, and changing one variable cannot make that ${image}`);
  const { reference, variable, value } = solution;
  if (!env) {
    if (reference.operator !== '-')
      throw badInput(
        `the image of ${name} uses ${variable}, but its stack has no env file: set env in the cluster spec`,
      );
    return { ...unchanged, before, file: inCompose(withFallback(template, reference, value)) };
  }
  const text = withVariable(env.text, env.path, variable, value);
  const edited = readEnvFile(Buffer.from(text), env.path);
  if (interpolate(template, edited) !== image)
    throw badInput(
      `setting ${variable} in ${env.path} would not give ${name} the image ${image}: edit the file by hand`,
    );
  const changed = Object.keys(edited).filter((other) => edited[other] !== values[other]);
  const inVolumes = services.find(
    (other) => other.envPath === env.path && variablesIn(volumesTextOf(other)).some((used) => changed.includes(used)),
  );
  if (inVolumes)
    throw badInput(
      `${inVolumes.path} also uses ${variable} in volumes, so a service could start with an empty volume: give the image its own variable`,
    );
  const sideEffects = await sideEffectsOf(services, name, env.path, changed);
  return { before, file: { path: env.path, text }, variable, sideEffects };
}

/** Docker would take `1.4.2` for the name of an image, and stop the service's tasks before it fails to pull that. */
function refuseBareVersion(image: string, before: string): void {
  const repository = splitImage(before).name;
  if (/^sha256:[0-9a-f]{64}$/.test(image))
    throw badInput(`"${image}" is only a digest: give the whole image, such as ${repository}@${image}`);
  if (/[/:@]/.test(image)) return;
  if (image === repository.split('/').at(-1))
    throw badInput(`"${image}" has no tag: give the whole image, such as ${repository}:latest`);
  throw badInput(`"${image}" looks like a tag: give the whole image, such as ${repository}:${image}`);
}

const volumesTextOf = ({ written, definitions }: RawComposeService): string =>
  JSON.stringify([written.volumes, definitions.volumes]);

/** Null if the stack has no env file. */
async function readEnv({ name, envPath: path }: RawComposeService, template: string) {
  if (path === null) return null;
  const source = `the image of ${name} is ${template}, and its variables come from ${path}`;
  const alternative = 'write the image into the compose file instead';
  const bytes = await readFile(path).catch((error: NodeJS.ErrnoException) => {
    throw error.code === 'ENOENT'
      ? badInput(`${source}, which does not exist here: commit that file, or ${alternative}`)
      : error;
  });
  if (isSopsEncrypted(bytes)) throw badInput(`${source}, which is encrypted: edit it with sops, or ${alternative}`);
  if (!isText(bytes)) throw badInput(`${source}, which is not UTF-8 text: save it as UTF-8`);
  try {
    return { path, text: decodeText(bytes), values: readEnvFile(bytes, path) };
  } catch (error) {
    throw badInput((error as Error).message);
  }
}
