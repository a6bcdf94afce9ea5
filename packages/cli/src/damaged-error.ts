// The error of a command that has found stored data damaged and cannot go on.
export class DamagedError extends Error {
  override readonly name = 'DamagedError'
}
