import { Argument } from 'commander';
import { EXIT } from '../../base/exit.ts';
import type { StatusFileKind } from '../../model/status/status-schema.ts';
import { type AddCommand, print } from '../command.ts';

export const addSchema: AddCommand = ({ register, context, action }) => {
  register('schema', { runs: 'here' })
    .description(
      'Print the JSON Schema of a ClusterSpec, of a status file, or of the JSON that plan, simulate and doctor print.',
    )
    .addArgument(
      new Argument('[which]', 'which schema')
        .choices(['spec', 'status', 'index', 'source', 'controller', 'plan', 'simulate', 'doctor'])
        .default('spec'),
    )
    .action(
      action(async (kind: string) => {
        print(context, JSON.stringify(await schemaOf(kind), null, 2));
        return EXIT.success;
      }),
    );
};

async function schemaOf(kind: string): Promise<unknown> {
  if (kind === 'spec') {
    const { clusterSpecJsonSchema } = await import('../../model/cluster-spec/json-schema.ts');
    return clusterSpecJsonSchema();
  }
  if (kind === 'plan') {
    const { planListSchema } = await import('../../model/status/plan-list.ts');
    return planListSchema.toJSONSchema({ target: 'draft-7' });
  }
  if (kind === 'simulate') {
    const { simulationReportSchema } = await import('../../model/status/simulation-report.ts');
    return simulationReportSchema.toJSONSchema({ target: 'draft-7' });
  }
  if (kind === 'doctor') {
    const { doctorReportSchema } = await import('../../model/finding.ts');
    return doctorReportSchema.toJSONSchema({ target: 'draft-7' });
  }
  const { statusJsonSchema } = await import('../../model/status/status-schema.ts');
  return statusJsonSchema(kind as StatusFileKind);
}
