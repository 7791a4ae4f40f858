import { createHmac } from 'node:crypto';

/**
 * A path prefix that only the holder of a token can compute. Browsers send a cookie to every port of a host, but only
 * below the cookie's path, so no other server on that host receives a cookie with this one. The prefix grants nothing.
 */
export const privatePathOf = (token: string): string =>
  `/~${createHmac('sha256', token).update('path').digest('base64url').slice(0, 22)}`;

export const withoutPrivatePath = (path: string): string => path.replace(/^\/~[\w-]{22}\//, '/');
