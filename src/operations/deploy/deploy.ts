import { CliError } from '../../base/exit.ts';
import type { Random } from '../../base/random.ts';
import { buildIn } from '../../compose/built-images.ts';
import { canonicalJson } from '../../model/hash.ts';
import type { Paths } from '../../model/paths.ts';
import type { StackSource } from '../../model/stack-source.ts';
import type { ReleaseStore } from '../../spec-files/delivery/release-store.ts';
import { type BuiltImage, buildImages } from './build/build-images.ts';
import { assertCompleteCheckout } from './build/incomplete-checkout.ts';
import { pushImages } from './build/push-images.ts';
import { sendImages } from './build/send-images.ts';
import { changesNothing, confirmPlan } from './confirm-plan.ts';
import type { DeployContext } from './deploy-context.ts';
import type { DeployDraft, DeployPlan, DeployRequest } from './deploy-plan.ts';
import { draftDeployment } from './draft-deployment.ts';
import { confirmEmptiedVolumes } from './inspect/new-volumes.ts';
import type { EarlyVolumes } from './inspect/record-volumes.ts';
import { keepComposeData } from './keep-compose-data.ts';
import type { Operator } from './operator.ts';
import { planDeployment, withRendering } from './plan-deployment.ts';
import type { StackPreview } from './preview.ts';
import type { Redactor } from './redaction.ts';
import { guardRelease } from './release/guards.ts';
import { controllerSpecOf, publishRelease, recordRelease } from './release/publish.ts';
import { writeDeployment } from './write-deployment.ts';

/** The steps of `skep deploy` up to the wait: read, load, guard, build, plan, ask, send, and publish or write. */

export interface DeploySession {
  readonly store: ReleaseStore;
  readonly operator: Operator;
  readonly redactor: Redactor;
  /** How long a run that loses races keeps trying to publish. */
  readonly timeoutMs: number;
  readonly random: Random;
  /** Called while the command only waits for a build. */
  onBuilding(): void;
  /** Called before the first write after which the controller may deploy the plan. */
  onPublishing(): void;
  showPlan(plan: DeployPlan, preview: StackPreview | null): Promise<void>;
}

export interface PreparedDeployment {
  /** Its `spec` is the one that the controller gets. */
  readonly plan: DeployPlan;
  readonly preview: StackPreview | null;
  /** Null if the files were written to the specs directory instead, from where they must reach the controller. */
  readonly published: StackSource | null;
}

/** A run that has lost this many races for its own stack is probably outdated. Those for other stacks do not count. */
const MAX_OWN_RACES = 5;
/** The random pause after each further lost race grows by this much, so that simultaneous pipelines spread out. */
const RETRY_STEP_MS = 1_000;

/** Loading modules takes most of the time before a build, so these load while it runs. */
async function loadLaterSteps() {
  const [{ createExternalNetworks }, { inspectProject }, { readVolumesEarly }, { previewStack }] = await Promise.all([
    import('./inspect/external-networks.ts'),
    import('./inspect/inspect-project.ts'),
    import('./inspect/record-volumes.ts'),
    import('./preview.ts'),
  ]);
  return { createExternalNetworks, inspectProject, readVolumesEarly, previewStack };
}

export async function runDeployment(
  request: DeployRequest,
  paths: Paths,
  session: DeploySession,
  context: DeployContext,
): Promise<PreparedDeployment> {
  const { store, operator } = session;
  const yes = !request.isPrompted;
  const read = async (current: DeployRequest) =>
    draftDeployment(current, paths, context, { controller: await store.read(), operator });
  const first = await keepComposeData(await read(request), yes, context);
  await guardRelease(first, context);
  let volumes: Promise<EarlyVolumes | undefined> | undefined;
  context.defer(async () => void (await volumes));
  const { draft: built, images } = await buildImages(first, withRedactedBuild(first, session.redactor, context), () => {
    session.onBuilding();
    // A failure recurs in the step that needs the result.
    volumes = loadLaterSteps()
      .then(({ readVolumesEarly }) => readVolumesEarly(first, context))
      .catch(() => undefined);
  });
  const { createExternalNetworks, inspectProject, previewStack } = await loadLaterSteps();
  const answers = new Map<string, Promise<string | null>>();
  let draft = built;
  let confirmed = '';
  let deadline: number | undefined;
  for (let races = 0, ownRaces = 0; ownRaces < MAX_OWN_RACES; races++) {
    const inspection = withRememberedAnswers(context, answers);
    const proposal = await planDeployment(await inspectProject(draft, images, inspection, await volumes), context);
    const preview = await previewStack(proposal, context);
    if (effectsOf(proposal, preview) !== confirmed) {
      await session.showPlan(proposal, preview);
      await confirmEmptiedVolumes(proposal, context);
      await confirmPlan(proposal, preview, yes, context);
      confirmed = effectsOf(proposal, preview);
    }
    await createExternalNetworks(proposal, context);
    await sendImages(images, proposal, context);
    const plan = await withRendering(await pushImages(images, proposal, context), proposal, context);
    context.signal.throwIfAborted();
    session.onPublishing();
    if (!plan.release) {
      await writeDeployment(plan, context);
      return { plan, preview, published: null };
    }
    const { current } = plan.release;
    if (current?.releasedFrom !== undefined && changesNothing(plan, preview)) {
      await recordRelease(plan, plan.release, null, context);
      return { plan: { ...plan, spec: controllerSpecOf(plan, plan.release) }, preview, published: current };
    }
    const result = await publishRelease(plan, plan.release, store, context);
    if (result) return { plan: { ...plan, spec: result.spec }, preview, published: result.source };
    deadline ??= context.clock.monotonic() + session.timeoutMs;
    if (races > 0 && context.clock.monotonic() >= deadline) break;
    context.warn('Another run has changed the files of the controller first. Checking this release again.');
    if (races > 0) await context.clock.sleep(session.random.next() * races * RETRY_STEP_MS, context.signal);
    draft = withImages(await read(first.request), built, images);
    if (draft.release?.current?.releasedAt !== current?.releasedAt) ownRaces += 1;
    await guardRelease(draft, context);
  }
  throw new CliError('Other runs keep changing the files of the controller. Nothing was released: try again.');
}

/** What an operator confirms. A colleague's release of another stack changes none of it. */
function effectsOf({ entry, rendered, release }: DeployPlan, preview: StackPreview | null): string {
  const sentFields = release?.spec.sentLines ?? [];
  return JSON.stringify([entry, rendered.desired.hash, release?.current?.releasedAt, sentFields, preview]);
}

/**
 * The context of one attempt, which takes the answers of earlier attempts, because a lost race repeats the steps. A question
 * that recurs within an attempt, as after a typo, gets a new answer.
 */
function withRememberedAnswers(context: DeployContext, answers: Map<string, Promise<string | null>>): DeployContext {
  const asked: string[] = [];
  function ask(question: string): Promise<string | null> {
    asked.push(question);
    const key = `${asked.filter((other) => other === question).length} ${question}`;
    const answer = answers.get(key) ?? context.ask(question);
    answers.set(key, answer);
    return answer;
  }
  return { ...context, ask };
}

/** The targets and every `build` section, with the variables that they name: an argument without a value inherits one. */
function buildSectionsOf({ builds, loaded }: DeployDraft): string {
  const sections = canonicalJson([...loaded.services.keys()].map((key) => ({ ...buildIn(loaded, key) })));
  const inherited = Object.entries(loaded.values).filter(([name]) => sections.includes(name));
  return JSON.stringify([builds.targets, inherited]) + sections;
}

/** BuildKit prints the expanded arguments of a build. Its output is left alone, in color, if no secret can be in it. */
function withRedactedBuild(draft: DeployDraft, { redact }: Redactor, context: DeployContext): DeployContext {
  const sections = buildSectionsOf(draft);
  if (!draft.release || (redact(sections) === sections && !sections.includes('"secrets"'))) return context;
  return { ...context, stderr: { write: (text) => context.stderr.write(redact(text)), isTTY: false } };
}

/** Gives a new draft the images of the first one. Throws if it would build others. */
function withImages(draft: DeployDraft, built: DeployDraft, images: readonly BuiltImage[]): DeployDraft {
  const isSame =
    draft.release?.commit?.commit === built.release?.commit?.commit &&
    buildSectionsOf(draft) === buildSectionsOf(built);
  if (!draft.release || !isSame)
    throw new CliError('What this run has built is no longer what the stack needs. Nothing was released: try again.');
  if (images.length === 0) return draft;
  const builds = { ...built.builds, ...draft.builds };
  assertCompleteCheckout({ ...draft, builds });
  return { ...draft, builds, entry: { ...draft.entry, built: { ...built.entry.built } } };
}
