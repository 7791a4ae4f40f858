/** The description of Docker contexts that point into a cluster. skep never creates nodes on them. */
export const CONTEXT_OF_A_CLUSTER = 'Made by skep connect; gone when it ends';
