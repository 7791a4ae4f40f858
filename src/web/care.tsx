import { timeInWords } from '../model/iso-time.ts';
import type { ClusterStatus } from '../model/status/status.ts';
import { backupsInShort, comingUp, type Happening, lastDone } from '../report/care.ts';
import { Timed } from './time.tsx';

/** Recent actions, upcoming events and backup status, shown for a healthy cluster. */
export const Care = ({ status, now }: { readonly status: ClusterStatus; readonly now: number }) => {
  const parts = [
    { title: 'What skep did last', happenings: lastDone(status).map(begun) },
    { title: 'What comes next', happenings: comingUp(status, now).map(begun) },
    { title: 'Last backup', happenings: backupsInShort(status) },
  ].filter(({ happenings }) => happenings.length > 0);
  if (parts.length === 0) return null;
  return (
    <section class="care">
      {parts.map(({ title, happenings }) => (
        <div>
          <h2>{title}</h2>
          <ul>
            {happenings.map((one) => (
              <Entry of={one} />
            ))}
          </ul>
        </div>
      ))}
    </section>
  );
};

const begun = (one: Happening): Happening => ({ ...one, what: one.what.charAt(0).toUpperCase() + one.what.slice(1) });

const Entry = ({ of: { at, what, why } }: { readonly of: Happening }) => (
  <li>
    {what}
    <small>
      <Timed text={timeInWords(at)} />
      {why && `: ${why}`}
    </small>
  </li>
);
