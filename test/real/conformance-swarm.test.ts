import { localSubjects, NEWEST_ENGINE } from '../conformance/local-subject.ts';
import { swarmConformance } from '../conformance/swarm-conformance.ts';
import { taskConformance } from '../conformance/task-conformance.ts';

// Most tests rely on the simulated swarm, which passes these same suites.
const subjects = localSubjects({ ...NEWEST_ENGINE, engine: 'conform-ci' });
swarmConformance(NEWEST_ENGINE.name, subjects);
taskConformance(NEWEST_ENGINE.name, subjects);
