// Released names of exports that have been renamed.

export {
  /** @deprecated Use `DECOMPRESSED_BYTES_MAX`. */
  DECOMPRESSED_BYTES_MAX as UNPACKED_BYTES_MAX
} from './compression/codec.ts'
export {
  /** @deprecated Use `DecompressionLimitError`. */
  DecompressionLimitError as UnpacksTooLarge,
  /** @deprecated Use `InvalidRecordError`. */
  InvalidRecordError as BatchRefused
} from './records/invalid-record-error.ts'
