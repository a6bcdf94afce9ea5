// The error for a batch that must not be appended, with Kafka's error code and the records at fault.
import { type CodecName, decompress } from '../compression/codec.ts'
import { CorruptCompressedData, DecompressedTooLarge } from '../compression/compression-error.ts'
import { type ErrorCode, Errors } from '../errors.ts'
import { MalformedRecords } from './record-cursor.ts'

export interface RecordError {
  /** Position of the record in its batch. */
  readonly index: number
  readonly message: string
}

/** A batch that must not be appended, with the protocol's error for it. Nothing of the batch was changed. */
export class InvalidRecordError extends Error {
  // Differs from the class name, because callers may match on the name that earlier releases used.
  override readonly name = 'BatchRefused'
  readonly error: ErrorCode
  /** The individual invalid records, if any. The whole batch is rejected regardless (KIP-467). */
  readonly recordErrors: readonly RecordError[]

  constructor(error: ErrorCode, message: string, recordErrors: readonly RecordError[] = []) {
    super(message)
    this.error = error
    this.recordErrors = recordErrors
  }
}

/**
 * The decompressed records exceed `decompressedBytesMax`. If that was only the limit for synchronous validation, the
 * broker continues with `checkLargeBatch`.
 */
export class DecompressionLimitError extends InvalidRecordError {}

/** Maps a decoding or decompression error to the producer's error. Any other error is a bug, and is returned as is. */
export function asInvalidRecordError(error: unknown): unknown {
  if (error instanceof MalformedRecords) {
    const recordErrors = error.index < 0 ? [] : [{ index: error.index, message: error.message }]
    return new InvalidRecordError(Errors.INVALID_RECORD, error.message, recordErrors)
  }
  if (error instanceof DecompressedTooLarge) return new DecompressionLimitError(Errors.MESSAGE_TOO_LARGE, error.message)
  if (error instanceof CorruptCompressedData) return new InvalidRecordError(Errors.CORRUPT_MESSAGE, error.message)
  return error
}

export function decompressOrReject(codec: CodecName, bytes: Buffer, outputBytesMax: number): Buffer {
  try {
    return decompress(codec, bytes, outputBytesMax)
  } catch (error) {
    throw asInvalidRecordError(error)
  }
}
