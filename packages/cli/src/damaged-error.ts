// The error of a command that stops because stored data is corrupt.
export class DamagedError extends Error {
  override readonly name = 'DamagedError'
}
