import { awsInfrastructureConformance } from '../conformance/aws-infrastructure-conformance.ts';
import { startAws } from '../support/aws/aws-provider.ts';
import { startRegion } from '../support/aws/region.ts';

awsInfrastructureConformance('a region of this machine', () => startAws(startRegion));
