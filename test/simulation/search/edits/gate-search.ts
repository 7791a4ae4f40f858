import { seededRandom } from '../../../../src/base/random.ts';
import { diceOf } from '../../../../src/simulation/dice.ts';
import { noApplication, renderStacks, usersOf } from './application.ts';
import type { Restore } from './checkpoint.ts';
import {
  accept,
  areHarmless,
  declaresCopyEach,
  followAdvice,
  isAboutNewData,
  isAmbiguous,
  isQuestion,
  removedWithEdits,
  repeatsAdvice,
  returnsUnrecognizably,
} from './decisions.ts';
import { EDITS, GATE_EDITS, HARMLESS } from './edits.ts';
import { describeUnreported, isReported } from './exceptions.ts';
import { createGateModel, type GateHold, HOSTNAMES } from './gate-model.ts';
import { createOracle } from './oracle.ts';

/** Searches the gate without the controller: the same edits and the same oracle, but no crashes, faults or timing. */

export interface GateResult {
  /** The breaches of an invariant about data, each with the story that led to it. */
  readonly losses: string[];
  /** The same for the holds of a harmless commit, and for those of a commit that follows a hold's advice. */
  readonly needlessHolds: string[];
  readonly failedAdvice: string[];
  stories: number;
  commits: number;
  /** The commits of harmless edits, those that were held, and those that only got a question about an unused volume. */
  harmless: number;
  held: number;
  asked: number;
  readonly exceptions: Record<string, number>;
}

/** The model has no task that fails. */
const ALL_EDITS: typeof EDITS = { ...EDITS, ...GATE_EDITS };
const NAMES = Object.keys(ALL_EDITS).filter((name) => !['add-failing', 'fail'].includes(name));
const ADDITIONS = Object.keys(HARMLESS).filter((name) => /^add-(?!again|home|volume)/.test(name));
/** Every other edit applies to one of these services. */
const PAIR_BASE = [
  'add-postgres',
  'add-files',
  'add-files',
  'add-redis',
  'add-global-database',
  'add-lone-job',
  'add-bound-database',
  'add-scratch',
];
const MAX_REACTIONS = 6;
/** Sequences share their first commits, which makes each four times as cheap. They branch at each of the last ones. */
const BRANCHING = { commits: 3, ways: 4 };

/** Keeps the draws of the entry and of the pauses apart from those of the edits. */
const ENTRY_STREAM = 0xe272;
const PAUSE_MS = 3 * 24 * 3_600_000;

/** Receives what happened in one story, without the wording of any message. */
export type Recorder = (transcript: string) => void;

/** A cluster and the author of its files. */
function startStory(seed: number, result: GateResult, record?: Recorder) {
  const dice = diceOf(seededRandom(seed));
  const entryDice = diceOf(seededRandom(seed ^ ENTRY_STREAM));
  const deletionPolicy = dice.pick(['Delete', 'Delete', 'Retain']);
  const drawnFormat = dice.pick(['Stack', 'Compose'] as const);
  const isNewEntry = entryDice.chance(0.5);
  const format = isNewEntry ? 'Compose' : drawnFormat;
  const hasBackups = dice.chance(0.5);
  const model = createGateModel(
    { deletionPolicy, ...(hasBackups && { backups: { to: 'rest:http://store/', env: 'backup.env' } }) },
    dice,
  );
  const story = [
    `seed ${seed}: ${format}${isNewEntry ? ' in edition 2' : ''}, ${deletionPolicy}${hasBackups ? ', with backups' : ''}`,
  ];
  let losses: string[] = [];
  const oracle = createOracle((invariant, _, why) => void losses.push(`${invariant}: ${why}`));
  let app = noApplication(format, isNewEntry);
  let deployed = app;
  let previous = app;
  const findings: string[] = [];
  const history: string[] = [];
  /** See `removedWithEdits`. */
  let withUnseenEdits: readonly string[] = [];
  let reported = 0;
  const told = (problems: readonly string[]): string => [...problems, ...story].join('\n  ');
  const seen = (holds: readonly GateHold[]): GateHold | undefined => {
    oracle.follow(model.journal);
    for (const exception of oracle.exceptions().slice(reported)) {
      reported += 1;
      result.exceptions[exception.name] = (result.exceptions[exception.name] ?? 0) + 1;
      if (!isReported(exception, model.noticesSince(exception.at))) losses.push(`D7: ${describeUnreported(exception)}`);
    }
    story.push(...holds.map(({ name, because }) => `${name} is held: ${because}`));
    findings.push(holds.map(({ name, covers = ['final'] }) => `${name}:${covers}`).join('+') || 'deployed');
    return holds.find(({ dataHold }) => dataHold) ?? holds[0];
  };
  const commit = () => seen(model.commit(renderStacks(app)));
  const confirm = (hold: GateHold) => {
    story.push('confirm');
    accept(hold, app, oracle);
    return seen(model.confirm(hold));
  };

  function rollBack(): void {
    const gone = previous.services.find(
      ({ stack, key }) =>
        deployed.services.some((one) => one.stack === stack) && !model.serviceNames().includes(`${stack}_${key}`),
    );
    const stack = gone && renderStacks(previous).find(({ name }) => name === gone.stack);
    if (!gone || !stack) return;
    story.push(`roll back ${gone.stack}_${gone.key}`);
    seen(model.commit(renderStacks(deployed), { stack, service: `${gone.stack}_${gone.key}` }));
  }

  /** Returns whether the story can continue. */
  function commitEdits(names: readonly string[]): boolean {
    const edits: string[] = [];
    app = structuredClone(deployed);
    for (const name of names) {
      const nodeOf = (data: string) => HOSTNAMES.find((id) => id === oracle.latest(data)?.place.disk);
      const wasAsked = (data: string) => oracle.wasAsked(oracle.latest(data)?.place.name ?? '');
      const context = { app, dice, hasBackups, hostnames: HOSTNAMES, nodeOf, wasAsked };
      const what = !isAmbiguous([...edits, name]) && ALL_EDITS[name]?.(context);
      if (what) for (const list of [edits, history]) list.push(name);
      if (what) story.push(`${name}: ${what}`);
    }
    if (edits.length === 0) return true;
    if (returnsUnrecognizably(app, deployed, oracle)) return false;
    // The services of a retained stack keep running, next to their successors.
    const isRetained =
      deletionPolicy === 'Retain' &&
      deployed.services.some(({ stack }) => !app.services.some((one) => one.stack === stack));
    const isHarmless = areHarmless(edits, history, app) && !isRetained;
    const isLater = entryDice.chance(0.4);
    if (isLater) model.wait(PAUSE_MS);
    story.push(isLater ? 'commit, days later' : 'commit');
    result.commits += 1;
    let hold = commit();
    if (isHarmless) {
      result.harmless += 1;
      if (hold && isQuestion(hold, app, oracle)) result.asked += 1;
      for (let round = 0; hold && round < MAX_REACTIONS && isQuestion(hold, app, oracle); round++) hold = confirm(hold);
      if (hold) result.held += 1;
      if (hold) result.needlessHolds.push(told([`D6: ${hold.because}`]));
    }
    const isSingle = edits.length === 1 && withUnseenEdits.every((data) => usersOf(app, data).length === 0);
    const reaction = dice.pick(['confirm', 'follow']);
    for (let round = 0; hold && round < MAX_REACTIONS; round++) {
      if (reaction === 'confirm' && hold.covers && !declaresCopyEach(app)) hold = confirm(hold);
      else if (followAdvice(hold, app, deployed, oracle)) {
        story.push('follow the advice');
        const advised: GateHold = hold;
        const mustDeploy = round === 0 && isSingle && !isRetained && !isAboutNewData(advised, app, oracle);
        hold = commit();
        if (hold && mustDeploy && !isQuestion(hold, app, oracle) && !repeatsAdvice(advised, hold))
          result.failedAdvice.push(told([`D6: the advice leads to: ${hold.because}`]));
      } else break;
    }
    // A stack may be half deployed by now, which only the full search follows.
    if (hold || isRetained) return false;
    withUnseenEdits = [...withUnseenEdits, ...removedWithEdits(app, deployed)].filter(
      (data) => usersOf(app, data).length === 0,
    );
    [previous, deployed] = [deployed, app];
    oracle.forgetDecisions();
    return losses.length === 0;
  }

  return {
    commitEdits,
    /** @param isDeployed whether the last commit was deployed. A removed service is then rolled back. */
    end(isDeployed: boolean): void {
      if (isDeployed) rollBack();
      result.stories += 1;
      record?.(`seed ${seed} ${history} | ${findings.join(' ')} | ${model.digest()}`);
      if (losses.length > 0) result.losses.push(told(losses));
    },
    checkpoint(): Restore {
      const restores = [model.checkpoint(), oracle.checkpoint()];
      const saved = {
        deployed,
        previous,
        withUnseenEdits,
        lengths: [story.length, history.length, findings.length] as const,
      };
      return () => {
        for (const restore of restores) restore();
        ({ deployed, previous, withUnseenEdits } = saved);
        [story.length, history.length, findings.length, losses, reported] = [...saved.lengths, [], 0];
      };
    },
  };
}

const noResult = (): GateResult => ({
  ...{ losses: [], needlessHolds: [], failedAdvice: [], exceptions: {} },
  ...{ stories: 0, commits: 0, harmless: 0, held: 0, asked: 0 },
});

export const PAIR_COUNT = 2 * NAMES.length ** 2;
/** The pairs take turns on this many clusters. A prime number gives every edit each of them. */
const PAIR_CLUSTERS = 37;

/** Every `step`th ordered pair of edits, in one commit and in two. */
export function searchPairs(step: number, record?: Recorder): GateResult {
  const result = noResult();
  for (let seed = 0; seed < PAIR_CLUSTERS; seed++) {
    const story = startStory(seed, result, record);
    if (!story.commitEdits(PAIR_BASE)) throw new Error(`the first commit of seed ${seed} is not deployed`);
    const restore = story.checkpoint();
    for (let i = seed * step; i < PAIR_COUNT; i += PAIR_CLUSTERS * step) {
      const pair = Math.floor(i / 2);
      const [a = '', b = ''] = [NAMES[pair % NAMES.length], NAMES[Math.floor(pair / NAMES.length)]];
      restore();
      story.end((i % 2 === 0 ? [[a, b]] : [[a], [b]]).every(story.commitEdits));
    }
  }
  return result;
}

/** At least `count` sequences of three to six commits after the first. A hold that remains ends one earlier. */
export function searchSequences(from: number, count: number, record?: Recorder): GateResult {
  const result = noResult();
  const harmful = NAMES.filter((name) => !(name in HARMLESS));
  for (let seed = from; result.stories < count; seed++) {
    const { pick, between, chance } = diceOf(seededRandom(~seed));
    const some = (length: number, draw: () => string) => Array.from({ length }, draw);
    const story = startStory(seed, result, record);
    const drawCommit = (isHarmless = chance(0.5)) =>
      some(between(1, 3), () => pick(isHarmless || chance(0.3) ? Object.keys(HARMLESS) : harmful));
    const continueWith = (edits: readonly string[], commitsLeft: number): void => {
      const isDeployed = story.commitEdits(edits);
      if (!isDeployed || commitsLeft === 0) return void story.end(isDeployed);
      const restore = story.checkpoint();
      for (let way = commitsLeft > BRANCHING.commits ? 1 : BRANCHING.ways; way > 0; way--) {
        restore();
        continueWith(drawCommit(), commitsLeft - 1);
      }
    };
    continueWith(
      some(between(3, 5), () => pick(ADDITIONS)),
      between(3, 6),
    );
  }
  return result;
}

export function describeResult(result: GateResult): string {
  const { losses, failedAdvice, stories, commits, harmless, held, asked, exceptions } = result;
  const share = (count: number): string => `${count} (${((100 * count) / Math.max(1, harmless)).toFixed(2)}%)`;
  return [
    `${losses.length} of ${stories} stories with ${commits} different commits have a silent loss`,
    `of ${harmless} harmless commits, ${share(held + asked)} were held or asked about: ${share(held)} were held, and ${share(asked)} got a question about an unused volume`,
    `${failedAdvice.length} commits that followed a hold's advice were held`,
    `exceptions of the oracle: ${JSON.stringify(exceptions)}`,
  ].join('; ');
}
