import type { Child } from 'hono/jsx';
import type { Tone } from '../report/paint.ts';

interface Column<Row> {
  readonly title: string;
  /** `number` aligns right. `wide` is hidden on phones. `name` is the row's header. `status` has a fixed width. */
  readonly kind?: 'status' | 'name' | 'number' | 'wide' | 'wide number';
  cell(row: Row): Child;
}

interface TableProps<Row> {
  readonly label: string;
  readonly columns: readonly (Column<Row> | false)[];
  readonly rows: readonly Row[];
  /** Lets the page's refresh move a row instead of rewriting it. */
  idOf(row: Row): string;
  /** A line below the row, across all columns but the first. */
  noteOf?(row: Row): Child;
}

export function Table<Row>({ label, columns: all, rows, idOf, noteOf }: TableProps<Row>) {
  const columns = all.filter((column) => column !== false);
  return (
    <table aria-label={label}>
      <thead>
        <tr>
          {columns.map(({ title, kind }) => (
            <th scope="col" class={kind}>
              {title}
            </th>
          ))}
        </tr>
      </thead>
      {rows.map((row) => {
        const note = noteOf?.(row);
        return (
          <tbody id={idOf(row)}>
            <tr>
              {columns.map(({ kind, cell }) =>
                kind === 'name' ? <th scope="row">{cell(row)}</th> : <td class={kind}>{cell(row)}</td>,
              )}
            </tr>
            {Boolean(note) && (
              <tr class="note">
                <td />
                <td colspan={columns.length - 1}>{note}</td>
              </tr>
            )}
          </tbody>
        );
      })}
    </table>
  );
}

export interface StateProps {
  readonly sign: string;
  readonly tone: Tone;
  readonly label: string;
}

/** A status as a symbol and a word, so that it never depends on colour alone. */
export const State = ({ sign, tone, label }: StateProps) => (
  <span class={`state ${tone}`}>
    <span aria-hidden="true">{sign}</span> {toWords(label)}
  </span>
);

/** `RolledBack` and `ready` become `Rolled back` and `Ready`. */
export const toWords = (code: string): string =>
  code.charAt(0).toUpperCase() + code.slice(1).replace(/(?<=[a-z])[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);

interface PanelProps {
  readonly id: string;
  readonly title: string;
  /** Shown beside the title. */
  readonly summary?: Child;
  readonly children?: Child;
}

export const Panel = ({ id, title, summary, children }: PanelProps) => (
  <section class="panel" id={id}>
    <div class="panel-head">
      <h2>{title}</h2>
      {Boolean(summary) && <span class="quiet">{summary}</span>}
    </div>
    {children}
  </section>
);

/** The path of a service's page, relative to the home page. */
export const servicePath = (cluster: string, service: string): string =>
  `clusters/${cluster}/services/${encodeURIComponent(service)}`;

export const stackPath = (cluster: string, stack: string): string =>
  `clusters/${cluster}/stacks/${encodeURIComponent(stack)}`;

export const ServiceLink = ({ cluster, name }: { readonly cluster: string; readonly name: string }) => (
  <a href={servicePath(cluster, name)}>{name}</a>
);
