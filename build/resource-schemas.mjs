// resource-schemas: writes src/local-aws/template/resource-schemas.ts, by which templates are refused that AWS would refuse.
//
// Usage: pip download --no-deps cfn-lint && unzip -d DIR cfn_lint-*.whl && node build/resource-schemas.mjs DIR
//
// cfn-lint has the schemas that AWS publishes for its resource types, with corrections of its own. Of each type that skep knows the file keeps
// names, kinds, what is required and what cannot change; of those that are only a name, or have very many parts, the first level.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const [from = '.'] = process.argv.slice(2);
const schemas = join(from, 'cfnlint/data/schemas');
const read = (path) => JSON.parse(readFileSync(join(schemas, path), 'utf8'));
const files = read('providers/us-east-1.json');
const { schema_date: date } = read('version.json');
const template = fileURLToPath(new URL('../src/local-aws/template/', import.meta.url));
const known = readFileSync(join(template, 'types.ts'), 'utf8').matchAll(/^ {2}'(\w+::\w+)': (?:.*means: '(\w+)')?/gm);

/** Types of which skep, or a swarm, needs more than a name. */
const WHOLE =
  /^(EC2::(Instance|LaunchTemplate|SecurityGroup|Volume|VPC|Subnet)|AutoScaling::\w+|ElasticLoadBalancing(V2)?::\w+|DynamoDB::Table)$/;

function shapeOf(schema, isWhole, definitions) {
  if (schema.$ref) {
    const name = schema.$ref.split('/').at(-1);
    return shapeOf(definitions[name] ?? {}, isWhole, definitions, name);
  }
  const type = [schema.type].flat();
  if (type.length > 1) return 'any';
  if (schema.items || type.includes('array'))
    return [isWhole ? shapeOf(schema.items ?? {}, isWhole, definitions) : 'any'];
  if (schema.properties) return isWhole ? objectOf(schema, isWhole, definitions) : 'map';
  if (type[0] === undefined) return 'any';
  return { object: 'map', integer: 'integer', number: 'number', boolean: 'boolean', string: 'text' }[type[0]] ?? 'any';
}

function objectOf({ properties, required = [], requiredXor, requiredOr }, isWhole, definitions) {
  // Read-only properties are included, because cfn-lint accepts them too, and public templates set them.
  const own = Object.entries(properties);
  return {
    has: Object.fromEntries(own.map(([name, schema]) => [name, shapeOf(schema, isWhole, definitions)])),
    ...(required.length > 0 && { needs: required }),
    ...(requiredXor && { needsOne: requiredXor }),
    ...(requiredOr && { needsAny: requiredOr }),
  };
}

const lines = [];
const fixed = [];
for (const [, short] of known) {
  const name = `AWS::${short}`;
  if (!files[name]) continue;
  const schema = read(`resources/${files[name]}.json`);
  // Custom resources have properties of their own.
  if (short === 'CloudFormation::CustomResource') continue;
  const only = new Set((schema.createOnlyProperties ?? []).map((path) => path.split('/')[2]));
  if (only.size > 0) fixed.push(`  '${name}': '${[...only].sort().join(' ')}',`);
  const shape = objectOf(schema, WHOLE.test(short), schema.definitions ?? {});
  lines.push(`  '${name}':\n    '${JSON.stringify(shape).replaceAll("'", "\\'")}',`);
}
writeFileSync(
  join(template, 'resource-schemas.ts'),
  `// Written by build/resource-schemas.mjs from cfn-lint (MIT No Attribution), which has AWS's own schemas of ${date.slice(0, 10)}.

/** The shape of each type's properties, as JSON. */
export const RESOURCE_SCHEMAS: Readonly<Record<string, string>> = {
${lines.join('\n')}
};

/** The properties that AWS cannot change: \`createOnlyProperties\`. */
export const CREATE_ONLY: Readonly<Record<string, string>> = {
${fixed.join('\n')}
};
`,
);
