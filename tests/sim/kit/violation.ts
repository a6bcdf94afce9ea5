// The error that a simulation throws when an invariant is broken.
export class Violation extends Error {
  /** The id of the broken invariant, such as R16 or R17. */
  readonly invariant: string

  constructor(invariant: string, message: string) {
    super(`${invariant}: ${message}`)
    this.name = 'Violation'
    this.invariant = invariant
  }
}

/** Throws a Violation unless `condition` is true. */
export function holds(condition: boolean, invariant: string, message: () => string): asserts condition {
  if (!condition) throw new Violation(invariant, message())
}
