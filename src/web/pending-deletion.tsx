import { SKEP } from '../model/commands.ts';
import { isoTime } from '../model/iso-time.ts';
import { ActionLink, capitalizeSentence } from './hold-card.tsx';
import { Step } from './next-steps.tsx';
import type { Viewer } from './parts.tsx';

interface PendingDeletionProps {
  readonly name: string;
  /** ISO 8601. */
  readonly at: string;
  /** One sentence on why, and how to prevent it. */
  readonly why: string;
  readonly viewer: Viewer;
}

/** A cluster's pending deletion, with the button that prevents it. */
export const PendingDeletion = ({ name, at, why, viewer }: PendingDeletionProps) => (
  <div class="hold coming">
    <div>
      <p>
        <b class="bad">
          {name} will be deleted <Countdown at={at} />
        </b>
      </p>
      <p role="alert">
        <Step text={capitalizeSentence(why)} command={SKEP.pause(name)} />
      </p>
    </div>
    {viewer.mayAct && (
      <div class="acts">
        <ActionLink name={name} kind="pause" isMain />
        <ActionLink name={name} kind="confirm" />
      </div>
    )}
  </div>
);

/** Replaces the phase badge, which would look the same as for a deletion that can no longer be stopped. */
export const PendingDeletionBadge = () => (
  <span class="phase bad">
    <span aria-hidden="true">✗</span> Will be deleted
  </span>
);

/** The page's script turns this into a countdown. */
const Countdown = ({ at }: { readonly at: string }) => (
  <time class="until" datetime={at}>{`at ${isoTime(Date.parse(at)).slice(11, 19)} UTC`}</time>
);
