import { describe } from 'vitest';
import { awsInfrastructureConformance } from '../conformance/aws-infrastructure-conformance.ts';
import { startAws } from '../support/aws/aws-provider.ts';

/** In CI the product's own region is asked (test/process/local-region.test.ts), which takes a tenth of the time. */
describe.runIf(process.env.SKEP_TEST_LONG === '1')('on moto', () => awsInfrastructureConformance('moto', startAws));
