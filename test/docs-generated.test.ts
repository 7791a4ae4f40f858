import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { tablePage } from './providers/aws/table-page.ts';
import { commandsReference } from './support/docs/commands-page.ts';
import { composeKeyTables } from './support/docs/compose-keys.ts';
import { labelsPage } from './support/docs/labels-page.ts';
import { problemsPage } from './support/docs/problems-page.ts';
import { eventsReference, specReference, stackStates } from './support/docs/reference.ts';
import { upgradePage } from './support/docs/upgrade-page.ts';

/** After a change of schema, events, planner or rendering: `npx vitest run --project unit test/docs-generated --update`. */
it.each([
  ['docs/reference/spec.md', specReference],
  ['docs/reference/commands.md', commandsReference],
  ['docs/reference/compose.md', () => withPart('docs/reference/compose.md', 'keys', composeKeyTables())],
  ['docs/reference/labels.md', labelsPage],
  ['docs/reference/problems.md', problemsPage],
  ['docs/reference/events.md', eventsReference],
  ['docs/reference/aws-reference.md', awsPage],
  ['test/cli/render/upgrade.md', upgradePage],
  ['test/providers/aws/table-items.md', tablePage],
])('%s is up to date', async (file, page) => {
  await expect(await page()).toMatchFileSnapshot(`../${file}`);
});

/** Written by hand, but for the states of stacks. */
function awsPage(): string {
  return withPart('docs/reference/aws-reference.md', 'stacks', stackStates());
}

/** The page with `text` between its marks `<!-- name: … -->` and `<!-- /name -->`. */
function withPart(page: string, name: string, text: string): string {
  const marked = new RegExp(`(<!-- ${name}:.*-->\\n)[\\s\\S]*(<!-- /${name} -->)`);
  return textOf(page).replace(marked, (_, begin, end) => `${begin}\n${text}\n\n${end}`);
}

const textOf = (page: string): string => readFileSync(new URL(`../${page}`, import.meta.url), 'utf8');
