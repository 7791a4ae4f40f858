import type { Clock } from '../../base/clock.ts';
import type { Random } from '../../base/random.ts';
import type { RegionClient } from '../../local-aws/client/region.ts';
import type { TemplateListing } from '../../local-aws/client/template-catalog.ts';

/** What the pages of `skep cloudformation serve` need. They have no client that could reach AWS. */
export interface LocalStacksDependencies {
  readonly region: RegionClient;
  /** Such as `us-east-1`. */
  readonly regionName: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly signal: AbortSignal;
  listTemplates(): Promise<TemplateListing>;
}
