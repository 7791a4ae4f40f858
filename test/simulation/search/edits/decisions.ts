import type { DataHold } from '../../../../src/model/data/data-hold.ts';
import { isSameJson } from '../../../../src/model/same-json.ts';
import { type Application, declaredSources, sourceOf, usersOf } from './application.ts';
import { HARMLESS } from './edits.ts';
import type { Decision, Oracle } from './oracle.ts';

/** What the author of the files makes of a hold. Both the full search and the search of the gate alone use it. */

export interface HeldStack {
  readonly name: string;
  readonly because: string;
  readonly dataHold?: DataHold | undefined;
}

/** What a problem says would happen. A confirmation accepts no more than that. */
const EFFECTS: readonly (readonly [RegExp, Decision])[] = [
  [/instead of|without|empty|older than|earlier volume|other data/, 'other data'],
  [/major version|C library|(PostgreSQL|MySQL|MariaDB)[\d. ]* wrote/, 'other format'],
  [/end the backups/, 'no backups'],
  [/next to|several replicas/, 'second writer'],
];

/** The question whether a new service is meant to have the data of a removed one. */
const UNRELATED = /under a new name/;

const wordsOf = (text: string): readonly string[] => text.split(/[^\w./-]+/).map((word) => word.replace(/\.$/, ''));

/** Tells the oracle what a confirmation accepts: the effect of each problem, for the data that the problem names. */
export function accept({ because, dataHold }: HeldStack, app: Application, oracle: Oracle, isUpgrade = false): void {
  for (const problem of dataHold?.problems ?? [because]) {
    const words = wordsOf(problem);
    oracle.noteQuestion(words);
    const effects = EFFECTS.flatMap(([pattern, decision]) => (pattern.test(problem) ? decision : []));
    // Without an upgrade, another major version may look for its files in another directory.
    const decisions: readonly Decision[] = dataHold
      ? effects
      : ['other format', ...(isUpgrade ? [] : (['other data'] as const))];
    for (const [data, volume] of Object.entries(app.volumes)) {
      const last = oracle.latest(data);
      const users = usersOf(app, data).map(({ stack, key }) => `${stack}_${key}`);
      // A service that returns must find its data, also after its author has said that a new service is unrelated.
      if (users.length === 0 && UNRELATED.test(problem)) continue;
      // A problem that names a volume is about that volume, and not about the other data of its service.
      const namesVolume = oracle.mounted().some((source) => words.includes(source));
      const declared = usersOf(app, data).map(({ stack }) => sourceOf(volume, stack));
      // After a confirmed change of its mount, the data is on an anonymous volume.
      const volumes = last?.place.name === '' ? declared : [last?.place.name];
      // These problems name the volume that would be opened, which may not be the one that was written last.
      for (const effect of ['other format', 'second writer'] as const)
        if (effects.includes(effect) && declared.some((name) => words.includes(name))) oracle.decide(data, effect);
      if (
        problem.includes('an empty data directory') &&
        [declared, users].every((list) => list.some((name) => words.includes(name)))
      )
        oracle.decide(data, 'other data');
      const names = namesVolume ? volumes : [last?.service, ...users];
      if (!names.some((name) => name !== undefined && words.includes(name))) continue;
      for (const decision of decisions) oracle.decide(data, decision);
      // A scheduled job starts long after its deployment.
      const isUnused = usersOf(app, data).every(({ mode }) => mode === 'scheduled');
      if (isUnused && decisions.includes('other data')) oracle.giveUp(data);
    }
  }
}

/**
 * Whether a hold is one that a harmless edit may get: skep asks once about each volume that the files no longer mount,
 * and again if they return to one that the author has given up.
 */
export const isQuestion = ({ dataHold }: HeldStack, app: Application, oracle: Oracle): boolean =>
  dataHold?.outcome !== undefined &&
  dataHold.problems.every((problem) =>
    oracle
      .mounted()
      .some(
        (source) =>
          wordsOf(problem).includes(source) && declaredSources(app).includes(source) === oracle.wasAsked(source),
      ),
  );

/** Whether skep must deploy these edits. @param history all edits so far, including these */
export function areHarmless(edits: readonly string[], history: readonly string[], app: Application): boolean {
  const dependsOnHistory = edits.some((name) => ['add-again', 'constrain-to-data'].includes(name));
  if (dependsOnHistory && history.some((name) => !(name in HARMLESS))) return false;
  const endsBackups = app.services.some(({ backup, role }) => backup === 'stop' && usersOf(app, role?.data).length > 1);
  const servers = app.services.flatMap(({ role }) => (role?.use === 'server' ? role.data : []));
  if (new Set(servers).size < servers.length) return false;
  return edits.every((name) => name in HARMLESS) && !endsBackups && !app.services.some(({ fails }) => fails);
}

const changesNames = (edit: string): boolean =>
  /^(rename-(service|stack|and|everything)|move-service|remove|add-again)/.test(edit);

/**
 * Two services that exchange their volumes and also get new names have the same files as two that only get new names. Two
 * servers of one role, of which one then gets another directory, leave open which of them has the role's data.
 */
export const isAmbiguous = (edits: readonly string[]): boolean =>
  (edits.includes('exchange-volumes') && edits.some(changesNames)) ||
  (edits.includes('second-server') && edits.lastIndexOf('change-pgdata') > edits.indexOf('second-server'));

/**
 * Whether a removed service returns with a new name and a new volume, after its author has confirmed that skep need not
 * ask about its data again. Those files are the same as the ones that add an unrelated service, which skep must deploy.
 */
export const returnsUnrecognizably = (app: Application, deployed: Application, oracle: Oracle): boolean =>
  deployed.removed.some(({ stack, key, role }) => {
    const data = role?.data ?? '';
    const volume = app.volumes[data];
    const written = oracle.latest(data)?.place.name ?? '';
    const users = usersOf(app, data);
    if (!volume || volume.kind || users.length === 0 || !oracle.wasAsked(written)) return false;
    return users.every(
      (user) => !(user.stack === stack && user.key === key) && sourceOf(volume, user.stack) !== written,
    );
  });

/**
 * Whether two users of one volume have constraints that exclude each other, which declares a copy for each. The oracle
 * knows one copy of each role's data, so the author confirms no hold of such files. It still judges a deployment that
 * skep does not hold.
 */
export const declaresCopyEach = (app: Application): boolean =>
  app.services.some(
    ({ stack, role, node }) =>
      node !== undefined &&
      usersOf(app, role?.data).some((other) => other.stack === stack && (other.node ?? node) !== node),
  );

/**
 * The data of the services that one commit has both edited and removed. skep first sees those edits when such a service
 * returns, so that commit counts as several edits, and the advice about one of them may lead to a hold about another.
 */
export const removedWithEdits = (app: Application, deployed: Application): readonly string[] =>
  app.removed.flatMap((service) =>
    [...deployed.services, ...deployed.removed].some((one) => isSameJson(one, service))
      ? []
      : (service.role?.data ?? []),
  );

/** The edits that `followAdvice` does not make. `test/controller/plan/data` applies them. */
const UNFOLLOWED = [/restore the target of the mount/, /if only one may write it, remove/];

/** Whether a hold only repeats advice of the previous one that the author has not followed. */
export const repeatsAdvice = (previous: HeldStack, { dataHold }: HeldStack): boolean =>
  dataHold?.advice.every((advice) => UNFOLLOWED.some((edit) => edit.test(advice) && edit.test(previous.because))) ??
  false;

/** Whether all advice starts with "if A replaces B", where A is for new data. The author would confirm that instead. */
export const isAboutNewData = ({ dataHold }: HeldStack, app: Application, oracle: Oracle): boolean =>
  dataHold?.advice.every((advice) =>
    app.services.some(
      ({ stack, key, role }) => advice.startsWith(`if ${stack}_${key} replaces `) && role && !oracle.latest(role.data),
    ),
  ) ?? false;

/** Makes the edit that a hold recommends. False if it recommends none. */
export function followAdvice(
  { name: stack, because }: HeldStack,
  app: Application,
  deployed: Application,
  oracle: Oracle,
): boolean {
  const before = JSON.stringify(app);
  const nameOf = (data: string) => oracle.latest(data)?.place.name;
  for (const [, name, key] of because.matchAll(/"name: ([\w-]+)"(?: on the volume (\w+))?/g))
    for (const [data, volume] of Object.entries(app.volumes))
      if (nameOf(data) === name)
        Object.assign(volume, { name, bind: undefined, ...(key !== volume.key && { isDirectory: undefined }) });
  for (const service of app.services) {
    const name = new RegExp(`"name: ([\\w-]+)" on the volume ${service.logs}\\b`).exec(because)?.[1];
    if (name) service.logsName = name;
  }
  for (const [, source] of because.matchAll(
    /\b(?:mount (?=\S+ again)|restore the driver and driver_opts of )([\w/-]+)/g,
  ))
    for (const [data, volume] of Object.entries(deployed.volumes))
      if (source !== undefined && nameOf(data) === source)
        app.volumes[data] = { ...volume, ...(!volume.bind && { name: source, isDirectory: undefined }) };
  // An author who has exchanged two volumes gives the other service its own again.
  for (const [data, volume] of Object.entries(app.volumes)) {
    const [own, source] = [nameOf(data), sourceOf(volume, usersOf(app, data)[0]?.stack ?? '')];
    const isTaken = Object.entries(app.volumes).some(([other, { name }]) => other !== data && name === source);
    if (isTaken && own !== source) Object.assign(volume, { name: own ?? `${source}_${data}`, isDirectory: undefined });
  }
  if (JSON.stringify(app) !== before) return true;
  const method = /skep\.backup[:=] ?(postgres|mysql|files|freeze)/.exec(because)?.[1];
  for (const service of app.services.filter((one) => one.stack === stack && (!one.backup || one.backup === 'stop')))
    if (method && new RegExp(`labels of ${stack}_${service.key}\\b`).test(because)) service.backup = method;
  return JSON.stringify(app) !== before;
}
