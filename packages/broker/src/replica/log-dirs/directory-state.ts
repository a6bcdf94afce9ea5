// The current state of one log directory: whether it accepts writes, and if not, why.
import { DiskError } from '@streambus/base'
import type { Ballast } from '@streambus/storage-log'

/** The disk monitors write this state, and partitions read it. */
export class DirectoryState {
  readonly path: string
  #stallRefusal: string | null = null
  #spaceRefusal: string | null = null
  #stallWarning: string | null = null
  #spaceWarning: string | null = null
  #fullRefusal: string | null = null
  #failing: string | null = null
  #failedWriteCount = 0
  readonly #ballast: Ballast

  constructor(path: string, ballast: Ballast) {
    this.path = path
    this.#ballast = ballast
  }

  /**
   * Releases the ballast (the reserve file), for an operation that frees space or must not fail. False if it is already
   * released.
   */
  releaseBallast(): boolean {
    return this.#ballast.release()
  }

  /** Why producers are rejected, as a message for them and the operator; null while they are accepted. */
  get refusal(): string | null {
    return this.#stallRefusal ?? this.#fullRefusal ?? this.#spaceRefusal
  }

  /** A warning for the operator, or null. */
  get warning(): string | null {
    return this.#stallWarning ?? this.#spaceWarning
  }

  /** An fsync is overdue, so a synchronous fsync here would block the event loop just as long. */
  get isStalled(): boolean {
    return this.#stallWarning !== null || this.#stallRefusal !== null
  }

  /** The disk is full and the ballast is released. Optional writes must not use its space. */
  get isFull(): boolean {
    return this.#fullRefusal !== null
  }

  /** Producers are rejected for lack of disk space, or their writes fail for that reason. */
  get isOutOfSpace(): boolean {
    return (this.#fullRefusal ?? this.#spaceRefusal ?? this.#failing) !== null
  }

  /** Throws DiskError while an fsync is overdue. For callers that must not block on another one. */
  checkSyncs(): void {
    if (!this.isStalled) return
    const message = this.#stallRefusal ?? this.#stallWarning ?? ''
    throw new DiskError({ code: 'ETIMEDOUT', operation: 'fdatasync', path: this.path, message })
  }

  /** How many produce requests failed for lack of space although no limit had rejected them. */
  get failedWriteCount(): number {
    return this.#failedWriteCount
  }

  writeFailed(): void {
    this.#failedWriteCount++
  }

  /** A message while writes fail for lack of space although no limit rejects them; otherwise null. */
  get failing(): string | null {
    return this.#failing
  }

  setFailing(failing: string | null): void {
    this.#failing = failing
  }

  setStall(warning: string | null, refusal: string | null): void {
    this.#stallWarning = warning
    this.#stallRefusal = refusal
  }

  setFull(refusal: string | null): void {
    this.#fullRefusal = refusal
  }

  setSpace(warning: string | null, refusal: string | null): void {
    this.#spaceWarning = warning
    this.#spaceRefusal = refusal
  }
}
