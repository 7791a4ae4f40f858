import { infrastructureConformance } from '../conformance/infrastructure-conformance.ts';
import { localSubjects, NEWEST_ENGINE, OLDEST_ENGINE } from '../conformance/local-subject.ts';
import { recordsConformance } from '../conformance/records-conformance.ts';
import { swarmConformance } from '../conformance/swarm-conformance.ts';
import { taskConformance } from '../conformance/task-conformance.ts';

const oldest = localSubjects(OLDEST_ENGINE);
infrastructureConformance(OLDEST_ENGINE.name, oldest);
recordsConformance(OLDEST_ENGINE.name, oldest);
swarmConformance(OLDEST_ENGINE.name, oldest);
taskConformance(OLDEST_ENGINE.name, oldest);

// test/real/conformance-swarm.test.ts runs the other suites on this engine.
const newest = localSubjects(NEWEST_ENGINE);
infrastructureConformance(NEWEST_ENGINE.name, newest);
recordsConformance(NEWEST_ENGINE.name, newest);
