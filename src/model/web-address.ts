export interface WebAddress {
  readonly host: string;
  /** 0 selects any free port. */
  readonly port: number;
}
