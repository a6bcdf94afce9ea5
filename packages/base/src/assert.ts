// Assertions that stay on in production: a failed one is a bug in the broker and crashes the process.
/** Never caused by a client and never caught, because a crash is safer than continuing with corrupt state. */
export class AssertionError extends Error {
  override readonly name = 'AssertionError'
}

export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new AssertionError(message)
}

/** For the default branch of an exhaustive switch. */
export function unreachable(value: never): never {
  throw new AssertionError(`unreachable: ${String(value)}`)
}
