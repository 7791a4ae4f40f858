import { LABEL_TABLE, type LabelValues } from '../../../src/model/swarm/label-table.ts';

const code = (text: string): string => `\`${text}\``;
const describeValues = (values: LabelValues): string =>
  'description' in values ? values.description : values.map(code).join(', ');

/** docs/reference/labels.md */
export function labelsPage(): string {
  const labels = Object.entries(LABEL_TABLE);
  const rows = labels.flatMap(([name, label]) => {
    if (label.setBy !== 'user') return [];
    const places = Object.entries(label.on).map(([place, values]) => `${place}: ${describeValues(values)}`);
    return `| ${code(name)} | ${places.join('<br>')} | ${label.purpose} |`;
  });
  const reserved = (['service', 'config or secret', 'node', 'infrastructure'] as const).map((place) => {
    const names = labels.filter(([, label]) => label.setBy === 'skep' && label.on.includes(place));
    return `| ${place} | ${names.map(([name]) => code(name)).join(', ')} |`;
  });
  return `# Labels

<!-- Generated from src/model/swarm/label-table.ts by npm run docs. -->

\`skep validate\` and \`skep status\` warn of labels in compose files that are unknown, misplaced or have an invalid value. The stack still deploys,
unless \`skep.schedule\` itself is invalid or misplaced.

## Labels that you set

Service labels belong under \`deploy.labels\`. The \`labels\` key of a service labels its containers, where these labels have no effect. "container"
below means a standalone container, started with \`docker run\`.

| Label | Place and values | Purpose |
|---|---|---|
${rows.join('\n')}

See [stacks](../guides/stacks.md), [backups](../guides/backups.md), [drains](../guides/drains.md) and [cron schedules](cron.md).

## Reserved labels

skep sets these labels; do not set or change them. You can use \`skep.pool\`, \`skep.zone\` and \`skep.lifecycle\` (\`spot\` or \`on-demand\`) in placement
constraints, as in \`node.labels.skep.pool==web\`. "infrastructure" means the Docker objects that skep creates for its own use.

| Place | Labels |
|---|---|
${reserved.join('\n')}
`;
}
