import { z } from 'zod';
import { KINDS } from './items.ts';
import { allowedOf, ITEM_VERBS, ME } from './policies.ts';
import { OTHER, RIGHTS } from './rights.ts';
import { describeCondition, type TableWrite, tableWrites } from './table-writes.ts';
import { typeText } from './type-text.ts';

/** Of each kind in `KINDS`, where it stands. */
const PLACES: Readonly<Record<string, string>> = {
  look: 'ask/C look',
  request: 'ask/C machine/ID',
  founding: 'founding/C -',
  joining: 'join/C SWARM',
  order: 'order/C -',
  report: 'node/C/ARN report',
  boot: 'node/C/ARN boot',
  head: 'view/C head',
  'digest-key': 'key/C -',
  bell: 'bell/C -',
};

/** What is no such kind: its body has another form. */
const OTHERS: Readonly<Record<string, string>> = {
  'record NAME': 'JSON, [as every provider keeps it](../../../src/model/record.ts), compressed with gzip',
  'lease NAME': 'nothing',
  'view/C part/NAME/N': 'a part of the view: JSON, compressed with gzip, cut every 390,000 bytes',
  'state/OWNER/status FILE': 'a [status file](../../../docs/reference/status.md), compressed with gzip',
  'state/OWNER/intents FILE': 'an intent: JSON, compressed with gzip',
  'history/OWNER TIME': 'the event in words',
};

/** Why a write that is compared with nothing does no harm when it comes late, or twice. */
const HARMLESS: Readonly<Record<string, string>> = {
  'write bell/C -': 'a hint: whoever hears it looks once more',
  'remove bell/C -': 'it is rung again, and a look finds what it hints at',
  'write history/OWNER TIME': 'its key is its own: the same line again',
  'remove join/C SWARM': 'no other swarm has its id',
  'write node/C/ARN boot': 'its own instance alone writes it; what was said last counts',
  'remove node/C/ARN boot': 'no other instance has its ARN, and this one no longer exists',
  'remove node/C/ARN report': 'no other instance has its ARN, and this one no longer exists',
  'write state/OWNER/intents FILE': 'its name is its own: the same intent, which is taken up once, by its id',
  'remove state/OWNER/intents FILE': 'its name is never used again',
  'remove view/C head': 'managers write it anew within 5 s',
  'write view/C part/NAME/N': 'its name is new; no head names it before it is whole',
  'remove view/C part/NAME/N': 'its name is never used again; of a living view managers write another one',
};

function lateness(write: TableWrite): string {
  const { condition, row, item } = write;
  if (condition?.atMost?.term !== undefined) return 'refused by its term';
  if (condition) return condition.is || condition.atMost ? 'refused by what was seen' : 'refused while there is one';
  const why = HARMLESS[`${row ? 'write' : 'remove'} ${item}`];
  if (why === undefined)
    throw new Error(`${item} is changed without a condition, and nobody says why that does no harm`);
  return why;
}

/** Rows that differ in one cell only are one. */
function writeRows(writes: readonly TableWrite[]): readonly string[] {
  const rows = new Map<string, Set<string>>();
  for (const write of writes) {
    const does = write.row ? 'writes' : 'removes';
    const start = `| \`${write.item}\` | ${does} | ${describeCondition(write.condition)} | ${lateness(write)} |`;
    rows.set(start, (rows.get(start) ?? new Set()).add(write.role));
  }
  return [...rows].map(([row, roles]) => row.replace(/ \| (writes|removes) /, ` | ${[...roles].join(', ')} $1 `));
}

function itemParts(writes: readonly TableWrite[]): readonly string[] {
  const items = [...new Set(writes.map(({ item }) => item))];
  return items.map((item) => {
    const rows = writes.flatMap((write) => (write.item === item && write.row ? [write.row] : []));
    const columns = [...new Set(rows.flatMap((row) => Object.keys(row.columns)))]
      .map((name) => `\`${name}\``)
      .join(', ');
    const kind = KINDS.find(({ name }) => PLACES[name] === item);
    if (!kind && OTHERS[item] === undefined) throw new Error(`nobody says what stands in ${item}`);
    const schema = kind && z.toJSONSchema(kind.schema, { io: 'input', unrepresentable: 'any' });
    const body = schema ? `\n\n\`\`\`\n${typeText(schema)}\n\`\`\`` : ` ${OTHERS[item]}.`;
    return `### ${item}\n\nColumns: ${columns}. Body:${body}\n`;
  });
}

async function rightRows(): Promise<readonly string[]> {
  const partitions = [...new Set(RIGHTS.map(([pk]) => pk))];
  const rows = partitions.map(async (pk) => {
    const allowed = await allowedOf('worker', [pk], ITEM_VERBS);
    const name = pk.replace(ME, 'ITS-OWN-ARN').replace(OTHER, 'ANOTHER-ARN');
    const answers = ITEM_VERBS.map((verb) => (allowed.includes(verb) ? '**allowed**' : 'refused'));
    return `| \`${name}\` | ${answers.join(' | ')} |`;
  });
  return Promise.all(rows);
}

/** test/providers/aws/table-items.md */
export async function tablePage(): Promise<string> {
  const writes = await tableWrites();
  return `# The items of the table

Generated from what the program's functions send to DynamoDB when they are [called as each role does](role-calls.ts), from its
schemas and its IAM policies; do not edit. What a cluster [that is made, grows and shrinks](table-writes.test.ts) changes in a table is
compared with it. To write it anew:
\`npx vitest run --project unit test/docs-generated --update\`.

[The table](../../../src/providers/aws/table/README.md) tells what they are for.

## Who changes what, and what comes late

*As seen*: the item still has the values that the writer read before. *Not newer*: what is stored is at most the writer's own. What the controller writes carries its
term where a later one may have written; intents are written by commands too.

| Item | Who | Taken when | When it comes late, or twice |
|---|---|---|---|
${writeRows(writes).join('\n')}

A first write that comes when others have made and deleted the cluster meanwhile is taken. What stays of it is replaced by the next cluster of that name; a
record is found as that of a cluster whose document is missing.

## What stands in them

Beside \`pk\`, \`sk\` and \`mark\`. A field with \`?\` may be missing; a \`Problem\` is [one of these](../../../src/model/problem.ts).

${itemParts(writes).join('\n')}
## What a worker may do

Each verb of DynamoDB, tried on each partition with the credentials of a worker of the cluster \`one\`, as \`@cloud-copilot/iam-simulate\` judges the
[shipped policy](../../../manifests/cloudformation/policies/worker.json). \`two\` and \`one-b\` are other clusters.

| Partition | ${ITEM_VERBS.join(' | ')} |
|---|${ITEM_VERBS.map(() => '---|').join('')}
${(await rightRows()).join('\n')}
`;
}
