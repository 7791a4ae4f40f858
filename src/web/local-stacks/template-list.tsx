import type { ApiStack } from '../../local-aws/client/region.ts';
import type { TemplateListing } from '../../local-aws/client/template-catalog.ts';
import { printable } from '../../report/printable.ts';
import { Text } from '../cloudformation/stack-parts.tsx';
import { Panel } from '../table.tsx';
import { templatePath } from './layout.tsx';

/** The template's own page has the rest. */
const MAX_DESCRIPTION_LENGTH = 140;
const MAX_ERROR_LENGTH = 200;

interface TemplateListProps extends TemplateListing {
  /** The stack to update, or null to launch one. */
  readonly stack: ApiStack | null;
}

export const TemplateList = ({ templates, warnings, stack }: TemplateListProps) => (
  <Panel id="templates" title="Templates" summary={templates.length}>
    {warnings.map((warning) => (
      <p class="warn">{printable(warning)}</p>
    ))}
    <ul class="templates">
      {templates.map(({ file, description, errors: [error, ...others] }) => (
        <li>
          <b>{printable(file)}</b>
          <p class={error ? 'bad' : 'quiet'}>
            <Text of={error ?? description} max={error ? MAX_ERROR_LENGTH : MAX_DESCRIPTION_LENGTH} />
            {others.length > 0 && ` (and ${others.length} more)`}
          </p>
          <a class={error ? 'button rare' : 'button'} href={templatePath(file, stack)}>
            {error ? 'Details…' : stack ? 'Select…' : 'Launch…'}
            <span class="hidden"> {printable(file)}</span>
          </a>
        </li>
      ))}
    </ul>
  </Panel>
);
