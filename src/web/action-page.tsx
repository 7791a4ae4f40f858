import { SKEP } from '../model/commands.ts';
import type { StatusFile } from '../model/status/status.ts';
import {
  type ActionKind,
  cautionsOf,
  isActionApplicable,
  releasedBy,
  retrySubjectOf,
  stackToRetry,
  stackToRollBack,
  startsDeletion,
  UPGRADE_LABEL,
  WEB_ACTIONS,
} from './actions.ts';
import { badgeOfStatus } from './badge.ts';
import { actionPath, asFullSentence } from './hold-card.tsx';
import { Code } from './next-steps.tsx';
import { Badge, Frame } from './parts.tsx';
import { confirmationOf } from './shown-holds.ts';
import { Timed } from './time.tsx';

interface ActionPageProps {
  readonly file: StatusFile;
  readonly kind: ActionKind;
  /** The digest of the held change. */
  readonly change: string | undefined;
  /** The commits that a rollback undoes. Null if git cannot tell, and for other actions. */
  readonly commits: readonly string[] | null;
  readonly mayAct: boolean;
  /**
   * Hidden form fields: the CSRF token, the request ID that deduplicates a double submission, and a digest of the state
   * shown.
   */
  readonly formKey: string;
  readonly id: string;
  readonly seen: string;
  /** Why the last submission was rejected. */
  readonly refusal: string | null;
  /** The reason entered in that submission. */
  readonly reason: string;
}

/** The confirmation page, which explains what an action will do. */
export const ActionPage = (props: ActionPageProps) => {
  const { file, kind, change, commits, mayAct, formKey, id, seen, refusal, reason } = props;
  const { name } = file.metadata;
  const action = WEB_ACTIONS[kind];
  const stack = kind === 'rollback' ? stackToRollBack(file.status, change) : stackToRetry(file.status, change);
  const subject = kind === 'retry' && retrySubjectOf(file.status, change);
  const [confirmation] = kind === 'confirm-change' ? releasedBy(kind, file.status, change).map(confirmationOf) : [];
  const argument = stack ? ` ${stack.name}` : change ? ` --change ${change}` : '';
  const isUpgrade = kind === 'confirm-change' && releasedBy(kind, file.status, change).some((hold) => hold.isUpgrade);
  const label = isUpgrade ? UPGRADE_LABEL : action.label;
  const title = `${label}: ${stack ? `${stack.name} in ` : ''}${name}`;
  const command = subject
    ? SKEP.retry(name, subject)
    : (confirmation?.command ?? `skep ${action.command.replace(/^\w+/, (word) => `${word} ${name}`)}${argument}`);
  const cautions = cautionsOf(kind, file, change);
  return (
    <Frame title={title} depth={3}>
      <nav class="path">
        <a href="./">All clusters</a>
        <a href={`clusters/${name}`}>{name}</a>
      </nav>
      <div class="title">
        <h1>{title}</h1>
        <Badge of={badgeOfStatus(file.status)} />
      </div>
      {refusal && (
        <p class="banner warn" role="alert">
          {refusal}
        </p>
      )}
      {cautions.refusal ? (
        <p class="banner warn">{cautions.refusal}</p>
      ) : isActionApplicable(kind, file.status, change) ? (
        <>
          {cautions.risks.map((risk) => (
            <p class="banner warn">{risk}</p>
          ))}
          {releasedBy(kind, file.status, change).map(({ what, why }) => (
            <p>
              <b>Held: {what}.</b> <Timed text={asFullSentence(why)} />
            </p>
          ))}
          {confirmation && <p>You are taking this step: {confirmation.text}</p>}
          <ul class="effects">
            {action.effects(file, change, commits).map((text) => (
              <li>{text}</li>
            ))}
          </ul>
          {mayAct ? (
            <form method="post" class="ask">
              <input type="hidden" name="key" value={formKey} />
              <input type="hidden" name="id" value={id} />
              <input type="hidden" name="seen" value={seen} />
              {change !== undefined && <input type="hidden" name="change" value={change} />}
              {kind === 'pause' && <PauseFields reason={reason} />}
              {cautions.risks.length > 0 && (
                <label>
                  <span>
                    <input type="checkbox" name="accepted" required /> I accept these risks
                  </span>
                </label>
              )}
              {action.isFinal && (
                <label>
                  <span>
                    To confirm, type the name of the cluster: <b>{name}</b>
                  </span>
                  <input name="typed" required autocomplete="off" autocapitalize="off" spellcheck={false} />
                </label>
              )}
              <div>
                <button type="submit" class={action.isFinal || startsDeletion(kind, file) ? 'final' : 'main'}>
                  {label}
                </button>
                <a class="button" href={`clusters/${name}`}>
                  Back
                </a>
              </div>
            </form>
          ) : (
            <p>
              You have read-only access.{' '}
              <a href={`token?next=${encodeURIComponent(actionPath(name, kind, change))}`}>Enter a token</a>, or use the
              command.
            </p>
          )}
          <p class="quiet">
            Equivalent command: <Code text={command} />
          </p>
        </>
      ) : (
        <p>
          This action is no longer pending. <a href={`clusters/${name}`}>See the current state of {name}</a>
        </p>
      )}
    </Frame>
  );
};

const PauseFields = ({ reason }: Pick<ActionPageProps, 'reason'>) => (
  <>
    <label>
      Duration
      <select name="for">
        <option value="">until resumed</option>
        <option value="1h">1 hour</option>
        <option value="4h">4 hours</option>
        <option value="24h">24 hours</option>
      </select>
    </label>
    <label>
      Reason, for other operators
      <input name="reason" maxlength={200} value={reason} />
    </label>
  </>
);
