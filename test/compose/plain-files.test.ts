import { describe, expect, it } from 'vitest';
import { projectOf } from './support/project.ts';

function labelledOf(services: object, plainFiles: Record<string, boolean>): readonly string[] {
  const { file } = projectOf({ 'compose.yaml': { services, volumes: { uploads: {}, data: {} } } }, { plainFiles });
  return Object.keys(file.services).filter(
    (key) => file.services[key]?.deploy?.labels?.['skep.plain-files'] === 'true',
  );
}
const writing = (...volumes: string[]) => ({ image: 'app', volumes });

describe("an entry's plainFiles", () => {
  it('labels each service whose writable mounts are all true', () => {
    const services = {
      web: writing('uploads:/uploads', 'data:/data:ro', '/etc/localtime:/etc/localtime:ro'),
      both: writing('uploads:/uploads', 'data:/data'),
      host: writing('uploads:/uploads', '/srv/files:/files'),
      stateless: writing(),
    };
    expect(labelledOf(services, { uploads: true })).toEqual(['web']);
    expect(labelledOf(services, { uploads: true, data: false, '/srv/files': true })).toEqual(['web', 'host']);
    expect(labelledOf(services, { uploads: false })).toEqual([]);
  });

  it('labels no job, no database, and no service whose file sets the label', () => {
    const app = writing('uploads:/uploads');
    const services = {
      migrate: app,
      cache: { ...app, image: 'redis:7' },
      web: {
        ...app,
        depends_on: { migrate: { condition: 'service_completed_successfully' } },
        deploy: { labels: { 'skep.plain-files': 'false' } },
      },
    };
    expect(labelledOf(services, { uploads: true })).toEqual([]);
  });
});
