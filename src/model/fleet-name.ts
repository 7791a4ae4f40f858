/** Identifies this fleet to users. */
export interface FleetName {
  /** E.g. `production`. Omitted if the fleet is unnamed. */
  readonly name?: string;
  /** URL of the web UI, with a trailing slash. If omitted, no links are generated. */
  readonly url?: string;
}

export const clusterUrl = ({ url }: FleetName, cluster: string): string | undefined =>
  url && `${url}clusters/${encodeURIComponent(cluster)}`;
