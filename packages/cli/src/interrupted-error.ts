// The error for work that was interrupted before it was done.
/** A signal interrupted unfinished work. The message describes what is incomplete. */
export class InterruptedError extends Error {
  override readonly name = 'InterruptedError'
}
