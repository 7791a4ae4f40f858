import { LABEL } from '../model/swarm/labels.ts';
import { parseSource } from './project/source.ts';

/** Finds everything of the Compose Specification that `docker stack` rejects. Docker reports one per run, at random. Pure. */

/** Besides those for which `readCompose` has an alternative. */
const UNSUPPORTED_KEYS = new Set(
  `annotations attach blkio_config cgroup cpu_count cpu_percent cpu_period cpu_rt_period cpu_rt_runtime cpus develop
  device_cgroup_rules dns_opt gpus group_add label_file mem_reservation mem_swappiness models oom_kill_disable pids_limit
  platform post_start pre_start pre_stop profiles provider pull_policy pull_refresh_after runtime scale storage_opt
  umask use_api_socket uts`.split(/\s+/),
);

/** One error for each kind, at its first occurrence. */
export function unsupportedSyntaxIn(text: string, shown: string): readonly string[] {
  const found = new Map<string, { readonly location: string; readonly subjects: string[] }>();
  function add(problem: string, location: string, subject: string): void {
    const entry = found.get(problem) ?? { location, subjects: [] };
    found.set(problem, entry);
    entry.subjects.push(subject);
  }
  const [root] = parseSource(text, shown).documents;
  for (const [key, { location }] of root?.entries ?? [])
    if (key === 'name' || key === 'include') add(`docker stack does not support ${key}`, location, 'top level');
  for (const [name, service] of root?.entries?.get('services')?.entries ?? [])
    for (const [key, { location, entries }] of service.entries ?? []) {
      if (UNSUPPORTED_KEYS.has(key)) add(`docker stack does not support ${key}`, location, name);
      if (key === 'depends_on' && entries)
        add(
          `depends_on must be a list, and a service that must complete needs the label ${LABEL.oneShot}`,
          location,
          name,
        );
      for (const [variable, value] of key === 'environment' ? (entries ?? []) : [])
        if (typeof value.scalar === 'boolean')
          add('true and false must be quoted', value.location, `${variable} of ${name}`);
    }
  return [...found].map(([problem, { location, subjects }]) => `${location}: ${problem} (${subjects.join(', ')})`);
}
