import type { Resource, Template } from './template.ts';

/** How a pool of a cluster is bound to a template: `spec.aws.template.pools`. */
export interface Binding {
  /** The logical ID of the pool's Auto Scaling group. */
  readonly group: string;
  /** The parameter that sets the pool's size. */
  readonly countParameter: string;
}

/** How a template differs from what a cluster needs. `wrong` lists errors, and `odd` lists warnings. */
export interface BindingProblems {
  readonly wrong: readonly string[];
  readonly odd: readonly string[];
}

const GROUP = 'AWS::AutoScaling::AutoScalingGroup';

/** @param parameters the values from the spec */
export function validateBindings(
  { Parameters = {}, Resources = {} }: Template,
  pools: Readonly<Record<string, Binding>>,
  parameters: Readonly<Record<string, unknown>>,
): BindingProblems {
  const wrong: string[] = [];
  const odd: string[] = [];
  for (const [name, value] of Object.entries(parameters)) {
    if (!(name in Parameters)) wrong.push(`it has no parameter ${name}${allowed(Parameters)}`);
    else if (typeof value === 'object' && String(Parameters[name]?.NoEcho) !== 'true')
      odd.push(`parameter ${name} has no NoEcho: CloudFormation shows its value to everybody who may see the stack`);
  }
  for (const [pool, { group, countParameter }] of Object.entries(pools)) {
    if (!(countParameter in Parameters))
      wrong.push(`pool ${pool}: it has no parameter ${countParameter}${allowed(Parameters)}`);
    const resource = Resources[group];
    if (resource?.Type === GROUP) odd.push(...groupWarnings(group, resource, countParameter));
    else {
      const groups = Object.keys(Resources).filter((name) => Resources[name]?.Type === GROUP);
      wrong.push(`pool ${pool}: ${group} is no Auto Scaling group of it (allowed: ${groups.join(', ') || 'none'})`);
    }
  }
  return { wrong, odd };
}

const allowed = (parameters: object): string => ` (allowed: ${Object.keys(parameters).join(', ') || 'none'})`;

function groupWarnings(group: string, { Properties = {}, UpdatePolicy }: Resource, countParameter: string): string[] {
  const list: string[] = [];
  const say = (text: string): void => void list.push(`${group}: ${text}`);
  if (UpdatePolicy !== undefined)
    say(
      'its UpdatePolicy has CloudFormation replace machines without draining them; skep holds changes that would begin it',
    );
  if (Properties.HealthCheckType === 'ELB')
    say('Auto Scaling takes away what a load balancer calls unhealthy; skep suspends that (ReplaceUnhealthy)');
  const { DesiredCapacity, MinSize } = Properties;
  if (DesiredCapacity === undefined)
    say(`it has no DesiredCapacity, so ${countParameter} does not change how many machines there are`);
  else if (JSON.stringify(DesiredCapacity) !== JSON.stringify({ Ref: countParameter }))
    say(`its DesiredCapacity is not {"Ref": "${countParameter}"}: a change of the stack may set another number`);
  if (String(MinSize) !== '0') say('its MinSize is not 0: no machine is taken away below it');
  return list;
}
