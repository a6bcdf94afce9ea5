// Interface for bytes of known length that are read piece by piece, for example from a file.
/**
 * Bytes that are still somewhere else, in a file say: how many is known, and they are read piece by piece when somebody
 * can take them.
 */
export interface ByteSource {
  /** Total length of all pieces. */
  readonly length: number
  /** Only this source keeps the space of its file: the file has been deleted. */
  readonly isLastUser: boolean
  /**
   * The next bytes, never none before the end; valid until the next call or the release. Throws when they cannot be had
   * any more.
   */
  next(): Buffer
  /** Gives the memory back; only after every I/O that uses a piece has ended. More than once does nothing. */
  release(): void
}
