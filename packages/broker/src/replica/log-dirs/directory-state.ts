// The current state of one log directory: whether it accepts writes, and if not, why.
import { type Clock, type Disk, DiskError } from '@streambus/base'
import type { Ballast } from '@streambus/storage-log'
import type { DiskLimits } from '../../config/settings/disk.ts'

/** The shared dependencies of the disk monitors. `Reporter` is the interface through which a monitor reports. */
export interface MonitorContext<Reporter> {
  readonly clock: Clock
  readonly disk: Disk
  readonly limits: () => DiskLimits
  readonly reporter: Reporter
}

/**
 * The free space that other writers must leave, as a fraction of what producers must. A queue frees space only while
 * its jobs can finish, so the coordinators stop last.
 */
const FREE_FRACTIONS_MIN = { 'queue-follower': 0.75, 'dead-letters': 0.5, coordinator: 0.25 }
type ReserveWriter = keyof typeof FREE_FRACTIONS_MIN

/** The disk monitors write this state, and partitions read it. */
export class DirectoryState {
  readonly path: string
  #stallRejection: string | null = null
  #spaceRejection: string | null = null
  #stallWarning: string | null = null
  #spaceWarning: string | null = null
  #fullRejection: string | null = null
  #writeFailure: string | null = null
  #failedWriteCount = 0
  #freeFraction = 0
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
  get rejection(): string | null {
    return this.#stallRejection ?? this.#fullRejection ?? this.#spaceRejection
  }

  /** Like `rejection`, for a writer that may use part of the space that producers must leave free. */
  rejectionOf(writer: ReserveWriter): string | null {
    return this.lacksSpaceFor(writer) ? this.rejection : (this.#stallRejection ?? this.#fullRejection)
  }

  lacksSpaceFor(writer: ReserveWriter): boolean {
    return this.#spaceRejection !== null && this.#freeFraction < FREE_FRACTIONS_MIN[writer]
  }

  /** A warning for the operator, or null. */
  get warning(): string | null {
    return this.#stallWarning ?? this.#spaceWarning
  }

  /** An fsync is overdue, so a synchronous fsync here would block the event loop just as long. */
  get isStalled(): boolean {
    return this.#stallWarning !== null || this.#stallRejection !== null
  }

  /** The disk is full and the reserve file is released. Optional writes must not use the freed space. */
  get isFull(): boolean {
    return this.#fullRejection !== null
  }

  /** Producers are rejected for lack of disk space, or their writes fail for that reason. */
  get isOutOfSpace(): boolean {
    return (this.#fullRejection ?? this.#spaceRejection ?? this.#writeFailure) !== null
  }

  /** Throws DiskError while an fsync is stalled, so that the caller does not block on a further fsync. */
  checkSyncs(): void {
    if (!this.isStalled) return
    const message = this.#stallRejection ?? this.#stallWarning ?? ''
    throw new DiskError({ code: 'ETIMEDOUT', operation: 'fdatasync', path: this.path, message })
  }

  /** How many appends, as leader or follower, have failed for lack of disk space. */
  get failedWriteCount(): number {
    return this.#failedWriteCount
  }

  writeFailed(): void {
    this.#failedWriteCount++
  }

  /** The error message while writes pass the free-space limits but fail for lack of space; otherwise null. */
  get failing(): string | null {
    return this.#writeFailure
  }

  setFailing(message: string | null): void {
    this.#writeFailure = message
  }

  setStall(warning: string | null, rejection: string | null): void {
    this.#stallWarning = warning
    this.#stallRejection = rejection
  }

  setFull(rejection: string | null): void {
    this.#fullRejection = rejection
  }

  /** `freeFraction` is the free space as a fraction of what producers must leave. */
  setSpace(warning: string | null, rejection: string | null, freeFraction = 0): void {
    this.#freeFraction = freeFraction
    this.#spaceWarning = warning
    this.#spaceRejection = rejection
  }
}
