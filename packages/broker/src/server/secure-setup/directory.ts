// The directory of the keys and passwords that `streambus start --secure` generates.

/** The directory is inside the first log directory, so that it persists with the data. */
export const SECURE_DIRECTORY = '.secure'
