// The directory with keys and passwords that `streambus start --secure` makes.

/** Inside the first log directory, so that it persists with the data. */
export const SECURE_DIRECTORY = '.secure'
