import type { ClusterStatus } from '../../model/status/status.ts';
import { LOSS_EFFECTS, NO_NODE_LOSS } from '../../report/node-loss.ts';
import { nameList } from '../../report/words.ts';
import { capitalizeSentence } from '../hold-card.tsx';
import { Time } from '../time.tsx';

/** What the failure of each node would cost. */
export const NodeLosses = ({ of: losses }: { readonly of: ClusterStatus['nodeLoss'] }) => {
  if (!losses) return null;
  if (losses.length === 0) return <p class="quiet">{capitalizeSentence(NO_NODE_LOSS)}</p>;
  return (
    <>
      {losses.map(({ node, services }) => (
        <details class="more">
          <summary>
            {node} is a single point of failure for {nameList(services.map(({ name }) => name))}
          </summary>
          <ul>
            {services.map(({ name, reason, lastBackupAt }) => (
              <li>
                If {node} fails, {name} {LOSS_EFFECTS[reason]}.{lastBackupAt === null && ' It has no backup.'}
                {lastBackupAt && (
                  <>
                    {' '}
                    Its last backup is from <Time at={lastBackupAt} />.
                  </>
                )}
              </li>
            ))}
          </ul>
        </details>
      ))}
    </>
  );
};
