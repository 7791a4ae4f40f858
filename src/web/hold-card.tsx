import { stepsOrText } from '../model/diagnosis.ts';
import { span } from '../report/time.ts';
import { type ActionKind, UPGRADE_LABEL, WEB_ACTIONS } from './actions.ts';
import { HoldHelp } from './hold-help.tsx';
import { Steps } from './next-steps.tsx';
import type { Viewer } from './parts.tsx';
import { isButtonDestructive, type ShownHold } from './shown-holds.ts';
import { Timed } from './time.tsx';

interface HoldProps {
  readonly name: string;
  readonly hold: ShownHold;
  readonly viewer: Viewer;
  /** The compact form, for the cluster list. */
  readonly isShort?: boolean;
}

/** Shows what is held, why, and how to release it, with a button if an intent is enough. */
export const HoldCard = ({ name, hold, viewer, isShort = false }: HoldProps) => {
  const isDestructive = isButtonDestructive(hold);
  const action = viewer.mayAct && hold.ask && (
    <ActionLink
      name={name}
      kind={hold.ask}
      {...(hold.change !== undefined && { change: hold.change })}
      {...(hold.isUpgrade && { label: UPGRADE_LABEL })}
      {...((hold.beginsDeletion || isDestructive) && { isRare: true })}
    />
  );
  return (
    <div class="hold">
      <div>
        <p>
          <b>
            <Timed text={titleOf(hold)} />
          </b>{' '}
          <span class="quiet">{formatAge(hold.since, viewer.now)}</span>
        </p>
        {hold.reason !== 'Paused' && (
          <p>
            <Timed text={asFullSentence(hold.why)} />
          </p>
        )}
        {hold.failedStacks?.map((stack) => (
          <p>
            <a href={`clusters/${name}/cloudformation/${stack}`}>See the parameters and events of {stack}</a>
          </p>
        ))}
        <Steps
          of={stepsOrText(hold.nextSteps, hold.release)}
          {...(hold.reason === 'Paused' && { label: 'To resume:' })}
          destructiveAction={isDestructive && action}
        />
        {!isShort && hold.reason !== 'Paused' && hold.reason !== 'StackHeld' && (
          <HoldHelp reason={hold.reason} cluster={name} />
        )}
      </div>
      {!isDestructive && action}
    </div>
  );
};

/** A pause was requested, so its reason serves as the title. */
function titleOf({ reason, what, why }: ShownHold): string {
  if (reason === 'QuorumLost') return 'Nothing can be changed';
  return reason === 'Paused' ? capitalizeSentence(why) : `Held: ${what}`;
}

interface ActionLinkProps {
  readonly name: string;
  readonly kind: ActionKind;
  readonly change?: string;
  readonly label?: string;
  /** Styles the link as the recommended action. */
  readonly isMain?: boolean;
  /** Styles the link as a destructive or rarely needed action. */
  readonly isRare?: boolean;
}

/** The path of an action's confirmation page, relative to the home page. */
export const actionPath = (name: string, kind: ActionKind, change: string | undefined): string =>
  `clusters/${name}/do/${kind}${change === undefined ? '' : `?change=${encodeURIComponent(change)}`}`;

/** Links to an action's confirmation page. */
export const ActionLink = ({
  name,
  kind,
  change,
  label = WEB_ACTIONS[kind].label,
  isMain = false,
  isRare = WEB_ACTIONS[kind].isFinal,
}: ActionLinkProps) => (
  <a class={isMain ? 'button main' : isRare ? 'button rare' : 'button'} href={actionPath(name, kind, change)}>
    {label}…<span class="hidden"> ({name})</span>
  </a>
);

const formatAge = (since: string, now: number): string => {
  const startedAt = Date.parse(since);
  return Number.isNaN(startedAt) || now - startedAt < 1_000 ? '' : `for ${span(startedAt, now)}`;
};

/** Formats a reason as a sentence. Engine messages already end with a period. */
export const asFullSentence = (why: string): string => `${capitalizeSentence(why)}${/\.\)?$/.test(why) ? '' : '.'}`;

/** Capitalizes the first word, unless it is a name. */
export const capitalizeSentence = (text: string): string =>
  /^(?!skep )[a-z]+[ :,]/.test(text) ? text.charAt(0).toUpperCase() + text.slice(1) : text;
