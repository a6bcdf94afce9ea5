// Errors for bytes that cannot be decoded and values that cannot be encoded, with the path of the field.
/** The received bytes violate the protocol. Only the connection that sent them is closed. */
export class DecodeError extends Error {
  override readonly name = 'DecodeError'
  /** Position in the buffer at which reading failed. */
  readonly offset: number
  readonly #reason: string
  #path = ''

  constructor(reason: string, offset: number) {
    super(`${reason} (byte ${offset})`)
    this.#reason = reason
    this.offset = offset
  }

  /** The field's path, such as `topics[3].partitions[0].fetchOffset`; empty outside a message codec. */
  get path(): string {
    return this.#path
  }

  /** Prepends a segment to the path before the error is rethrown. */
  within(step: string): this {
    this.#path = joinPath(step, this.#path)
    this.message = `${this.#path}: ${this.#reason} (byte ${this.offset})`
    return this
  }
}

/** A value cannot be encoded. This is always a bug in the caller, never a peer's fault. */
export class EncodeError extends Error {
  override readonly name = 'EncodeError'
  readonly #reason: string
  #path = ''

  constructor(reason: string) {
    super(reason)
    this.#reason = reason
  }

  get path(): string {
    return this.#path
  }

  within(step: string): this {
    this.#path = joinPath(step, this.#path)
    this.message = `${this.#path}: ${this.#reason}`
    return this
  }
}

/** Adds `step` to the path of a codec error; anything else passes through unchanged. */
export function withFieldPath(error: unknown, step: string): unknown {
  if (error instanceof DecodeError || error instanceof EncodeError) return error.within(step)
  return error
}

function joinPath(step: string, rest: string): string {
  if (rest === '') return step
  return rest.startsWith('[') ? `${step}${rest}` : `${step}.${rest}`
}
