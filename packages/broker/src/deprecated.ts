// Released names of exports that have been renamed.
export type {
  /** @deprecated Use `HandlerResponse`. */
  HandlerResponse as Answer
} from './handlers/handler.ts'
export {
  /** @deprecated Use `EncodedResponse`. */
  EncodedResponse as Encoded,
  /** @deprecated Use `NoResponse`. */
  NoResponse as Unanswered
} from './handlers/handler.ts'
