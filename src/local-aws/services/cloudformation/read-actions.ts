import { pageOf } from '../../protocol/page.ts';
import { type AwsCaller, type AwsService, type OutputMap, validationError } from '../../protocol/service.ts';
import { type JsonMap, listAt, ownProperty, textAt } from '../../template/json.ts';
import { TEMPLATE_METADATA_KEY } from '../../template/resolve-template.ts';
import { summarise, unresolvedIn } from '../../template/summary.ts';
import type { ActionDeps } from './action-deps.ts';
import { exportsIn, importersOf } from './exports.ts';
import { type EmulatedStackRecord, statusOf } from './record.ts';
import { describedStackIn, stackIn, templateIn } from './requests.ts';
import {
  describeEvent,
  describeResources,
  describeStack,
  describeTemplate,
  resourceOf,
  summariseStack,
} from './responses.ts';

/** The same page size as AWS. */
const PAGE_SIZE = 100;

const byAge = ({ createdAt, id }: EmulatedStackRecord): string => `${String(createdAt).padStart(15, '0')} ${id}`;

/** The read-only actions for stacks and templates. */
export function readActions({ recordsOf, fetch }: ActionDeps): AwsService {
  const token = (input: JsonMap): string => textAt(input, 'NextToken');

  /** The resources of the stack that the request identifies by name or by a physical resource ID. */
  function resourcesIn(input: JsonMap, caller: AwsCaller): readonly OutputMap[] {
    const records = recordsOf(caller);
    const ref = textAt(input, 'PhysicalResourceId');
    const owner = records
      .list()
      .find(({ stack }) => stack?.resources.some(({ returnValues }) => returnValues.ref === ref));
    if (ref !== '' && !owner) throw validationError(`Stack for ${ref} does not exist`);
    const record = owner ?? describedStackIn(input, records);
    const name = textAt(input, 'LogicalResourceId');
    const resources = describeResources(record, records.events(record.id));
    return name === '' ? resources : resources.filter((resource) => resource.LogicalResourceId === name);
  }

  async function summaryOf(input: JsonMap, caller: AwsCaller): Promise<OutputMap> {
    const isNamed = textAt(input, 'StackName') !== '';
    const { template } = isNamed ? stackIn(input, recordsOf(caller)).wanted : await templateIn(input, undefined, fetch);
    const errors: string[] = [];
    const summary = summarise(template.text, (message) => void errors.push(message));
    if (!summary) throw validationError(errors.join('\n'));
    return describeTemplate(summary);
  }

  return {
    DescribeStacks(input, caller) {
      const records = recordsOf(caller);
      const stacks = records.list();
      if (textAt(input, 'StackName') !== '')
        return { Stacks: [describeStack(describedStackIn(input, records), stacks)] };
      const existing = stacks.filter((record) => statusOf(record) !== 'DELETE_COMPLETE');
      const { page, NextToken } = pageOf(existing, token(input), PAGE_SIZE, byAge);
      return { Stacks: page.map((record) => describeStack(record, stacks)), NextToken };
    },

    ListStacks(input, caller) {
      const stacks = recordsOf(caller).list();
      const statusFilter = listAt(input, 'StackStatusFilter').map(String);
      const matches = stacks.filter((record) => statusFilter.length === 0 || statusFilter.includes(statusOf(record)));
      const { page, NextToken } = pageOf(matches, token(input), PAGE_SIZE, byAge);
      return { StackSummaries: page.map((record) => summariseStack(record, stacks)), NextToken };
    },

    DescribeStackEvents(input, caller) {
      const records = recordsOf(caller);
      const record = stackIn(input, records);
      const { page, NextToken } = pageOf(records.events(record.id), token(input), PAGE_SIZE, ({ id }) => id);
      return { StackEvents: page.map((event) => describeEvent(record, event)), NextToken };
    },

    /** Change sets have no events in the emulator, because validation errors are returned immediately. */
    DescribeEvents(input, caller) {
      if (textAt(input, 'StackName') === '') return { OperationEvents: [] };
      const records = recordsOf(caller);
      const record = stackIn(input, records);
      const isFailed = ({ status }: { readonly status: string }): boolean => status.endsWith('_FAILED');
      const events = records.events(record.id);
      const matches =
        textAt(ownProperty(input, 'Filters'), 'FailedEvents') === 'true' ? events.filter(isFailed) : events;
      const { page, NextToken } = pageOf(matches, token(input), PAGE_SIZE, ({ id }) => id);
      const described = page.map((event) => ({ ...describeEvent(record, event), EventType: 'STACK_EVENT' }));
      return { OperationEvents: described, NextToken };
    },

    DescribeStackResources: (input, caller) => ({ StackResources: resourcesIn(input, caller) }),
    ListStackResources: (input, caller) => ({ StackResourceSummaries: resourcesIn(input, caller) }),
    DescribeStackResource(input, caller) {
      const [resource] = resourcesIn(input, caller);
      const { name, stack } = stackIn(input, recordsOf(caller));
      const logicalId = textAt(input, 'LogicalResourceId');
      if (!resource) throw validationError(`Resource ${logicalId} does not exist for stack ${name}`);
      const { [TEMPLATE_METADATA_KEY]: _, ...metadata } =
        resourceOf(stack?.resources ?? [], logicalId)?.definition.metadata ?? {};
      return { StackResourceDetail: { ...resource, Metadata: JSON.stringify(metadata) } };
    },

    GetTemplateSummary: summaryOf,
    async ValidateTemplate(input, caller) {
      const summary = await summaryOf(input, caller);
      const unresolved = unresolvedIn((await templateIn(input, undefined, fetch)).template.text);
      if (unresolved.length === 0) return summary;
      const names = unresolved.join(', ');
      throw validationError(
        `Template format error: Unresolved resource dependencies [${names}] in the Resources block of the template`,
      );
    },

    ListExports(input, caller) {
      const stackExports = exportsIn(recordsOf(caller).list());
      const { page, NextToken } = pageOf(stackExports, token(input), PAGE_SIZE, ({ name }) => name);
      const described = page.map(({ name: Name, value: Value, exporter }) => ({
        ExportingStackId: exporter.id,
        Name,
        Value,
      }));
      return { Exports: described, NextToken };
    },
    ListImports(input, caller) {
      const name = textAt(input, 'ExportName');
      const Imports = importersOf(name, recordsOf(caller).list());
      if (Imports.length === 0) throw validationError(`Export '${name}' is not imported by any stack.`);
      return { Imports };
    },
  };
}
