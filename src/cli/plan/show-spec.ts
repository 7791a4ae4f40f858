import { EXIT } from '../../base/exit.ts';
import { bundledTemplatePaths } from '../../model/cluster-spec/cross-field-aws-template.ts';
import type { Path } from '../../model/cluster-spec/document-path.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { printableJson } from '../../report/printable.ts';
import { formatValidationErrors, readSpecsOrCluster, validationErrorsIn } from '../../spec-files/spec-files.ts';
import { print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';

/** Prints every valid cluster spec with all defaults filled in, as YAML or JSON. */
export async function showSpecs(
  paths: readonly string[],
  specsDirectory: string,
  output: string,
  context: CliContext,
): Promise<number> {
  const specs: ClusterSpec[] = [];
  const errors: string[] = [];
  for (const path of paths) {
    for (const file of await readSpecsOrCluster(path, specsDirectory, context.cwd)) {
      errors.push(...formatValidationErrors(validationErrorsIn(file)));
      for (const { spec } of file.documents) if (spec !== null) specs.push(spec);
    }
  }
  for (const line of errors) printStderr(context, line);
  const { Document } = await import('yaml');
  const toYaml = (spec: ClusterSpec): string => {
    const document = new Document(spec, { aliasDuplicateObjects: false });
    for (const path of inapplicablePaths(spec)) if (document.hasIn(path)) document.deleteIn(path);
    return document.toString({ lineWidth: 0 });
  };
  print(context, output === 'json' ? printableJson(specs) : specs.map(toYaml).join('---\n'));
  return errors.length > 0 ? EXIT.badInput : EXIT.success;
}

/** The fields whose defaults have no effect in this spec, and which a spec file therefore must not set. */
function inapplicablePaths({ spec: { aws, workers } }: ClusterSpec): readonly Path[] {
  if (aws?.template)
    return bundledTemplatePaths([['spec', 'managers'], ...workers.map((_, i): Path => ['spec', 'workers', i])]);
  return aws?.network.vpcId ? [['spec', 'aws', 'network', 'cidr']] : [];
}
