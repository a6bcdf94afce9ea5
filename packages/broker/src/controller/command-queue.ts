// Executes the active controller's commands, one at a time.
import type { Clock } from '@streambus/base'
import { type ErrorName, Errors } from '@streambus/protocol'
import type { TopicImage } from '../metadata/image.ts'
import type { MinInSyncSetting } from '../metadata/min-in-sync.ts'
import { type MetadataRecord, versionNeededBy } from '../metadata/records.ts'
import { metadataLevelOf } from '../rpc/table.ts'
import { type ControllerEvent, type ControllerReporter, SILENT_CONTROLLER_REPORTER } from './controller-reporter.ts'
import { CommandHandovers, type HandoverOptions } from './handovers.ts'
import { findViolation, type Violation } from './partition-invariants.ts'
import type { MetadataStore } from './quorum/metadata-store.ts'
import { type LeaderChangeListener, type MetadataStream, ProposalRefused } from './quorum/metadata-stream.ts'

/** A command's result: Kafka's error code, which is NONE for success, and a message. */
export interface ApiError {
  readonly errorCode: number
  readonly errorMessage: string
}

export function apiError(error: ErrorName, errorMessage: string): ApiError {
  return { errorCode: Errors[error].code, errorMessage }
}

export const NO_ERROR = apiError('NONE', '')

/**
 * A controller command. It reads the committed metadata image, and returns the records to commit and a function that
 * builds the response after the commit. A command that replaces a live leader waits for that handover outside the
 * queue, and is called again if the image has changed meanwhile.
 */
export type ControllerOperation<T> = () => { readonly records: readonly MetadataRecord[]; readonly respond: () => T }

export interface CommandQueueOptions {
  readonly stream: MetadataStream
  readonly store: MetadataStore
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly reporter?: ControllerReporter
  /** A topic's min.insync.replicas, for the partition invariants. Default: not set for any topic. */
  readonly minInSync?: (topic: TopicImage) => MinInSyncSetting
  readonly onViolation?: (event: ControllerEvent, violation: Violation) => void
  /** Lets live leaders prepare for their replacement. Default: they are replaced at once. */
  readonly handovers?: HandoverOptions
}

interface Command<T> {
  readonly event: ControllerEvent
  readonly decide: ControllerOperation<T>
  readonly onRejected: ((rejection: ApiError) => T) | undefined
  readonly handovers: CommandHandovers | undefined
}

/** A command has either finished, or has changed nothing and is queued again once its handovers are `prepared`. */
type Outcome<T> = { readonly response: T; readonly committedMs?: number } | { readonly prepared: Promise<unknown> }

/**
 * Thrown if a command would break a partition invariant. It is sent to other brokers as KAFKA_STORAGE_ERROR, which
 * every release handles as "nothing has changed".
 */
class UnsafeChange extends ProposalRefused {
  constructor({ topic, partition, reason }: Violation) {
    super('KAFKA_STORAGE_ERROR', `the controller rejected a change of partition ${topic}-${partition}: ${reason}`)
  }
}

/**
 * Executes each command in four steps: decide on the committed image, propose one batch, wait until it is committed,
 * and respond once it is applied locally. The next command starts after the commit, so that creating or deleting this
 * broker's files delays no failover. Every broker has a queue, but only the active controller's executes commands;
 * the others reject them with NOT_CONTROLLER.
 */
export class CommandQueue implements LeaderChangeListener {
  readonly #options: CommandQueueOptions
  readonly #reporter: ControllerReporter
  #isActive = false
  #lastCommand: Promise<unknown> = Promise.resolve()

  constructor(options: CommandQueueOptions) {
    this.#options = options
    this.#reporter = options.reporter ?? SILENT_CONTROLLER_REPORTER
  }

  get isActive(): boolean {
    return this.#isActive
  }

  onLeading(): void {
    this.#isActive = true
  }

  onDeposed(): void {
    this.#isActive = false
  }

  /** Resolves when all queued commands have finished. */
  async settled(): Promise<void> {
    await this.#lastCommand
    await this.#options.store.applied().catch(() => {})
  }

  /**
   * `onRejected` builds the response if this broker is not the active controller, the metadata log is full, or the
   * records break a partition invariant. Without it, the promise rejects.
   */
  async run<T>(
    event: ControllerEvent,
    decide: ControllerOperation<T>,
    onRejected?: (rejection: ApiError) => T
  ): Promise<T> {
    const { clock, store, handovers: handoverOptions } = this.#options
    const handovers = handoverOptions && new CommandHandovers(store, handoverOptions)
    const command = { event, decide: oncePerImage(store, decide), onRejected, handovers }
    let outcome = await this.#enqueue(command)
    while ('prepared' in outcome) {
      await outcome.prepared
      outcome = await this.#enqueue(command)
    }
    const { response, committedMs } = outcome
    await store.reached(store.knownIndex)
    if (committedMs !== undefined) this.#reporter.applied(clock.monotonicMs() - committedMs)
    return response
  }

  #enqueue<T>(command: Command<T>): Promise<Outcome<T>> {
    const { clock } = this.#options
    const queuedMs = clock.monotonicMs()
    this.#reporter.queued()
    const result = this.#lastCommand.then(async () => {
      const startMs = clock.monotonicMs()
      this.#reporter.began(command.event, startMs - queuedMs)
      try {
        return await this.#execute(command)
      } finally {
        this.#reporter.ended(command.event, clock.monotonicMs() - startMs)
      }
    })
    this.#lastCommand = result.catch(() => {})
    return result
  }

  async #execute<T>({ event, decide, onRejected, handovers }: Command<T>): Promise<Outcome<T>> {
    const { store, clock } = this.#options
    try {
      if (!this.#isActive) throw new ProposalRefused('NOT_CONTROLLER', 'this broker is not the active controller')
      const { records, respond } = decide()
      if (records.length === 0) return { response: respond() }
      requireVersion(records, store.image.protocolVersion)
      this.#checkInvariants(event, records)
      const prepared = handovers?.prepare(records)
      if (prepared != null) return { prepared }
      await this.#propose(records)
      return { response: respond(), committedMs: clock.monotonicMs() }
    } catch (error) {
      if (!(error instanceof ProposalRefused) || onRejected === undefined) throw error
      const errorName = error instanceof UnsafeChange ? 'POLICY_VIOLATION' : error.errorName
      return { response: onRejected(apiError(errorName, error.message)) }
    }
  }

  #checkInvariants(event: ControllerEvent, records: readonly MetadataRecord[]): void {
    const { store, minInSync = () => null, onViolation } = this.#options
    const violation = findViolation(store.image, { event, records }, minInSync)
    if (violation === null) return
    onViolation?.(event, violation)
    throw new UnsafeChange(violation)
  }

  async #propose(records: readonly MetadataRecord[]): Promise<void> {
    const { stream, clock } = this.#options
    const decidedMs = clock.monotonicMs()
    try {
      await stream.propose(records)
    } catch (error) {
      this.#reporter.failed(error instanceof ProposalRefused && error.errorName === 'NOT_CONTROLLER')
      throw error
    }
    this.#reporter.committed(clock.monotonicMs() - decidedMs)
  }
}

/** Reuses a command's decision until the metadata changes. */
function oncePerImage<T>(store: MetadataStore, decide: ControllerOperation<T>): ControllerOperation<T> {
  let last: { readonly index: number; readonly decision: ReturnType<ControllerOperation<T>> } | null = null
  return () => {
    if (last === null || last.index !== store.knownIndex) last = { index: store.knownIndex, decision: decide() }
    return last.decision
  }
}

/** Rejects records that need a newer protocol version, because they would halt older brokers and prevent a rollback. */
function requireVersion(records: readonly MetadataRecord[], protocolVersion: number): void {
  let version = protocolVersion
  for (const record of records) {
    if (record.type === 'protocol-version') version = record.version
    const requiredVersion = versionNeededBy(record)
    if (requiredVersion <= version) continue
    const level = metadataLevelOf(requiredVersion)
    const remedy = `upgrade all brokers, then run \`streambus feature set metadata.version=${level}\``
    throw new ProposalRefused('UNSUPPORTED_VERSION', `metadata.version is too low for this change: ${remedy}`)
  }
}
