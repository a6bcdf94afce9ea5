// Loads node:zlib when the first batch needs it, because loading takes 2 ms.
import type * as zlibModule from 'node:zlib'

type Zlib = typeof zlibModule

let loaded: Zlib | undefined

/** Loads node:zlib on first use, because loading takes 2 ms. */
export function zlib(): Zlib {
  loaded ??= process.getBuiltinModule('node:zlib')
  return loaded
}

/** The result of a synchronous zlib call with `info`. `bytesWritten` is the input consumed. */
export interface Outcome {
  readonly buffer: Buffer
  readonly engine: { readonly bytesWritten: number }
}

/** Sizes zlib's output chunks: large ones need less concatenation, and small ones waste less on a small batch. */
export function outputChunkBytes(inputBytes: number, outputBytesMax: number): number {
  return Math.min(Math.max(inputBytes * 4, 4096), Math.max(outputBytesMax, 4096), 1024 * 1024)
}
