import { basename } from 'node:path';

export const STACK_NAME_RULE = 'a letter, then up to 127 letters, digits and hyphens';

/** The `pattern` attribute of HTML needs the hyphen escaped. */
export const STACK_NAME_PATTERN = '[A-Za-z][\\-A-Za-z0-9]{0,127}';

export const isStackName = (text: string): boolean => new RegExp(`^${STACK_NAME_PATTERN}$`).test(text);

/** The default name of a template's stack. Empty if the file's name has no letter. */
export const stackNameFor = (template: string): string =>
  basename(template)
    .replace(/\.\w+$/, '')
    .replace(/[^A-Za-z0-9]+/g, '-')
    .replace(/^[^A-Za-z]+|-$/g, '');
