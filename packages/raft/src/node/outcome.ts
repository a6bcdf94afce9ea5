// How a proposal or a read ended.
import type { Refusal } from '../core/raft.ts'

/**
 * The result of a proposal or read. `unknown` means that this node lost leadership or shut down, so the command may or
 * may not be applied.
 */
export type Outcome<Result> =
  | { readonly isDone: true; readonly result: Result }
  | { readonly isDone: false; readonly why: Refusal | 'unknown' }
