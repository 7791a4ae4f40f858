import type { VolumeStatus } from '../model/status/volume-status.ts';

export const describeUsers = ({ users, lastUser }: VolumeStatus): string =>
  users.length > 0 ? users.join(', ') : lastUser === undefined ? '-' : `(was ${lastUser})`;
