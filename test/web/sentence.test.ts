import { expect, it } from 'vitest';
import { Sentence } from '../../src/web/sentence.tsx';

const commandsIn = (text: string): readonly string[] =>
  [
    ...Sentence({ text })
      .toString()
      .matchAll(/<code[^>]*>(.*?)<\/code>/gs),
  ].map(([, code = '']) => code.replaceAll(/<[^>]+>/g, '').replaceAll('&amp;', '&'));

it.each([
  ['restore the cluster spec; or delete the cluster: skep confirm shop', ['skep confirm shop']],
  ['skep confirm shop --change a1, or take the change back', ['skep confirm shop --change a1']],
  ['if they are off for good: skep recover shop --lost m1,m2', ['skep recover shop --lost m1,m2']],
  [
    'skep docker shop -- service update --force a-web begins to count anew',
    ['skep docker shop -- service update --force a-web'],
  ],
  ['docker swarm leave --force on m1, or remove its machine', ['docker swarm leave --force']],
  ['a window opens, or skep rollout shop --now.', ['skep rollout shop --now']],
  ['owner a took it for shop: skep release shop gives it back', ['skep release shop']],
  ['skep retry shop takes it again', ['skep retry shop']],
  ['skep rollout shop --now goes on', ['skep rollout shop --now']],
  [
    'skep recover shop --from BACKUP --key-file FILE, or without a backup: skep recover shop --start-over creates anew',
    ['skep recover shop --from BACKUP --key-file FILE', 'skep recover shop --start-over'],
  ],
  ['without a backup: skep recover shop --start-over (and 1 more)', ['skep recover shop --start-over']],
  ['skep tries again, when docker removes it: skep retry shop', ['skep retry shop']],
  [
    'update the checkout: git pull, or git checkout 0a1b2c3d4e; or go back: git reset --soft 0a1b2c3d4e && git commit -m back',
    ['git pull', 'git checkout 0a1b2c3d4e', 'git reset --soft 0a1b2c3d4e && git commit -m back'],
  ],
  ['run the newer version of skep', []],
  ['skep plans anew, and docker: no such image', []],
])('%s', (text, commands) => expect(commandsIn(text)).toEqual(commands));
