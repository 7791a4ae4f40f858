/** The `log-opts` of the engines that skep sets up. Docker's default never rotates, and logs share a disk with the volumes. */
export const LOG_ROTATION = { 'max-size': '20m', 'max-file': '5' };

/** An engine that has one of these flags may refuse to start with `LOG_ROTATION` in its daemon.json. */
export const LOG_FLAGS = ['--log-driver', '--log-opt'];

export const LOG_LIMIT = 'five files of 20 MB';
