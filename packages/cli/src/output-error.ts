// The error for output that could not be written, for example because the disk is full.
/** A write failure such as a full disk. A reader that closes the pipe is not an error. */
export class OutputError extends Error {
  override readonly name = 'OutputError'
}
