// Released names of exports that have been renamed.
export type {
  /** @deprecated Use `ResponseSource`. */
  ResponseSource as AnswerSource
} from './connection.ts'
