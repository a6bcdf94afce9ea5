// The error for a server that is unreachable or speaks an unexpected protocol.
export class UnreachableError extends Error {
  override readonly name = 'UnreachableError'
}
