import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describeError } from '../../base/events.ts';
import { badInput } from '../../base/exit.ts';
import {
  FILE_SET_PATHS,
  INSTALLED_VARIABLE,
  type InstalledConfig,
  type InstalledLayout,
  installedConfigSchema,
  installedLayout,
} from '../../model/installed/layout.ts';

export interface Installation {
  readonly layout: InstalledLayout;
  readonly config: InstalledConfig;
}

export function readInstallation(home: string): Installation {
  const layout = installedLayout(home);
  try {
    return { layout, config: installedConfigSchema.parse(JSON.parse(readFileSync(layout.config, 'utf8'))) };
  } catch (error) {
    throw badInput(`${INSTALLED_VARIABLE} is set, but ${layout.config} cannot be read: ${describeError(error)}`);
  }
}

/** The variables that point the controller, commands, docker and sops at an installed copy's files. */
export function environmentOf({ layout, config }: Installation): Readonly<Record<string, string>> {
  const current = (...path: readonly string[]): string => join(layout.currentFiles, ...path);
  return {
    SKEP_SPECS: current(FILE_SET_PATHS.project, config.specs),
    SKEP_STATUS: layout.status,
    SKEP_STATE: layout.state,
    SKEP_OWNER: config.owner,
    SKEP_NOTIFY_FILE: current(FILE_SET_PATHS.notify),
    SOPS_AGE_KEY_FILE: current(FILE_SET_PATHS.sopsKey),
    DOCKER_CONFIG: current(FILE_SET_PATHS.dockerConfig),
  };
}
