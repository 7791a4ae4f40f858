import type { MachineId } from '../ids.ts';
import type { ImagePull, PulledImages } from '../stack.ts';

/** The check that the destination of a move can run the images of its services. */
export interface ImageCheck {
  /** Changes with the move, and with its images. */
  readonly id: string;
  readonly pulls: readonly (ImagePull & {
    /** True: the node pulls with the controller's registry login, as the service's stack does. */
    readonly hasLogin: boolean;
  })[];
  /** The node that runs the services now. */
  readonly source: MachineId;
}

/** This controller's last check in a cluster. */
export interface ObservedImageCheck {
  readonly id: string;
  /** Null while it is running. */
  readonly failures: PulledImages['failures'] | null;
}
