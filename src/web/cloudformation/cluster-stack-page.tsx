import type { Result } from '../../base/result.ts';
import type { StackDetails } from '../../model/cloudformation/stack-details.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { type CloudFormationStackStatus, differencesOfStack } from '../../report/cloudformation.ts';
import { printable } from '../../report/printable.ts';
import { nameList } from '../../report/words.ts';
import { Frame, type Viewer } from '../parts.tsx';
import { Panel } from '../table.tsx';
import { Relative } from '../time.tsx';
import { Events, Outputs, Parameters, Resources, StackFailure, StackTitle } from './stack-parts.tsx';

/** What AWS reported, or why it could not be read. */
export type StackReading = Result<StackDetails & { readonly readAt: number }, string>;

interface ClusterStackProps {
  readonly cluster: string;
  readonly summary: CloudFormationStackStatus;
  /** The drift of this stack's resources. */
  readonly drift: ClusterStatus['drift'];
  readonly isHeld: boolean;
  /** Undefined until AWS responds, and for a viewer without an `act` token. */
  readonly reading: StackReading | undefined;
  readonly viewer: Viewer;
}

/** DescribeStackResources returns no more. */
const MAX_DESCRIBED_RESOURCES = 100;

export function ClusterStackPage(props: ClusterStackProps) {
  const { cluster, summary, drift, isHeld, reading, viewer } = props;
  const details = reading?.ok ? reading.value : null;
  const { status, changedAt } = details ?? summary;
  const hasDifferences = details?.parameters.some(({ differs }) => differs);
  const here = `clusters/${cluster}/cloudformation/${summary.name}`;
  return (
    <Frame title={summary.name} depth={3} live={viewer.mayAct} here={here} byToken={viewer.byToken}>
      <div class="flow cloudformation">
        <nav class="path">
          <a href="./">All clusters</a>
          <a href={`clusters/${cluster}`}>{cluster}</a>
        </nav>
        <StackTitle name={summary.name} status={status} changedAt={changedAt} now={viewer.now}>
          {details && (
            <span class="quiet">
              read from AWS <Relative at={details.readAt} now={viewer.now} />
            </span>
          )}
          {details?.arn && <ConsoleLink arn={details.arn} />}
        </StackTitle>
        {details ? (
          <>
            <StackFailure details={details}>
              <p>
                This stack changes only through the cluster spec.{' '}
                {isHeld && <a href={`clusters/${cluster}`}>The holds of {cluster} have the next steps.</a>}
              </p>
            </StackFailure>
            {drift.length > 0 && (
              <p class="banner warn">
                This stack has drifted: {nameList([...new Set(drift.map(({ what }) => what))])}.{' '}
                <a href={`clusters/${cluster}`}>The page of {cluster} has the next steps.</a>
              </p>
            )}
            {hasDifferences && <ComparedParameters {...details} />}
            <Drift {...props} />
            <Outputs details={details} />
            <Resources details={details}>
              {details.resources.length === MAX_DESCRIBED_RESOURCES && (
                <p class="more">
                  AWS reports only the first {MAX_DESCRIBED_RESOURCES} resources. The stack may have more.
                </p>
              )}
            </Resources>
            {!hasDifferences && <ComparedParameters {...details} />}
            <Events details={details} />
          </>
        ) : (
          <>
            <p class="banner warn" role="status">
              {whyNoDetails(props, here)} This page shows only what the cluster's status has.
            </p>
            <Drift {...props} />
          </>
        )}
      </div>
    </Frame>
  );
}

/** The other partitions have consoles of their own, so their stacks show only the region. */
function ConsoleLink({ arn }: { readonly arn: string }) {
  const [, partition, , region = ''] = arn.split(':');
  if (partition !== 'aws') return <span class="quiet">{printable(region)}</span>;
  const url = `https://console.aws.amazon.com/cloudformation/home?region=${encodeURIComponent(region)}#/stacks/stackinfo?stackId=${encodeURIComponent(arn)}`;
  return (
    <a href={url} rel="noreferrer">
      AWS console ({printable(region)})
    </a>
  );
}

function whyNoDetails({ reading, viewer }: ClusterStackProps, here: string) {
  if (!viewer.mayAct)
    return <a href={`token?next=${encodeURIComponent(here)}`}>The details need a token marked act.</a>;
  return reading?.ok === false
    ? `The stack could not be read from AWS: ${printable(reading.problem)}.`
    : 'AWS has not responded yet.';
}

/** A standby controller does not know the declared values, and a removed pool has none. */
function ComparedParameters({ parameters }: StackDetails) {
  const isDeclared = parameters.some(({ declared }) => declared !== undefined);
  const observed = ['observed', 'Observed'] as const;
  // The built-in templates have dozens of unused slots.
  const empty = parameters.filter((parameter) => parameter.observed === '' && !parameter.differs);
  return (
    <Parameters
      of={parameters.filter((parameter) => !empty.includes(parameter))}
      columns={isDeclared ? [['declared', 'Declared'], observed] : [observed]}
    >
      {empty.length > 0 && <p class="more quiet">Empty: {empty.map(({ name }) => name).join(', ')}</p>}
    </Parameters>
  );
}

const Drift = ({ summary, drift }: ClusterStackProps) =>
  summary.differences.length + drift.length === 0 ? null : (
    <Panel id="drift" title="Differences and drift">
      <ul class="rows">
        {differencesOfStack(summary).map((difference) => (
          <li>{difference}</li>
        ))}
        {drift.map(({ what, difference, answer }) => (
          <li>
            <b>{what}:</b> {difference}
            <p class="quiet">{answer}</p>
          </li>
        ))}
      </ul>
    </Panel>
  );
