// Reads partitions and commits offsets for a simulated member of the consumer protocol.
import { offsetCommitApi, offsetFetchApi } from '@streambus/protocol'
import { errorNameOf } from '../facts.ts'
import { Violation } from '../kit/violation.ts'
import { splitPartition } from '../topics.ts'
import type { Process } from './process.ts'

const TIMEOUT_MS = 5_000
const BACKOFF_MS = 100
const RETRIABLE_ERRORS: ReadonlySet<string> = new Set([
  'COORDINATOR_LOAD_IN_PROGRESS',
  'COORDINATOR_NOT_AVAILABLE',
  'NOT_COORDINATOR'
])
/** Errors that mean that the client is no longer a member of the group. */
const FENCING_ERRORS: ReadonlySet<string> = new Set([
  'UNKNOWN_MEMBER_ID',
  'FENCED_MEMBER_EPOCH',
  'FENCED_INSTANCE_ID',
  'GROUP_ID_NOT_FOUND'
])

export function isRetriable(error: string): boolean {
  return RETRIABLE_ERRORS.has(error)
}

export interface Membership {
  readonly memberId: string
  readonly epoch: number
}

export interface CommitterOptions {
  readonly process: Process
  readonly groupId: string
  readonly instanceId: string | null
  readonly membership: () => Membership
  /** Called when the coordinator no longer recognizes the member. */
  readonly onOut: (error: string) => void
}

export class Committer {
  readonly #options: CommitterOptions
  /** The position in each partition. Null until the committed offset has been fetched. */
  readonly #positions = new Map<string, number | null>()
  /** Partitions that are no longer consumed. */
  readonly #paused = new Set<string>()
  #commitCount = 0
  isReading = true

  constructor(options: CommitterOptions) {
    this.#options = options
  }

  begin(): void {
    this.#scheduleConsume()
  }

  take(partitions: Iterable<string>): void {
    const added = [...partitions]
    for (const partition of added) this.#positions.set(partition, null)
    this.#fetchOffsets(added)
  }

  pause(partitions: Iterable<string>): void {
    for (const partition of partitions) this.#paused.add(partition)
  }

  drop(partitions: Iterable<string>): void {
    for (const partition of partitions) {
      this.#positions.delete(partition)
      this.#paused.delete(partition)
    }
  }

  /** Commits all positions, retrying until `untilMs`. Calls `done` once, whether or not the commit succeeded. */
  commitAll(untilMs: number, done: () => void): void {
    const { process } = this.#options
    this.#commit([...this.#positions.keys()], error => {
      const mayRetry = error === 'none' || error === 'STALE_MEMBER_EPOCH' || isRetriable(error)
      if (!mayRetry || process.nowMs >= untilMs) return done()
      process.later(BACKOFF_MS, () => this.commitAll(untilMs, done))
    })
  }

  /** Commits without a member id, as an application does that has not noticed that it left the group. */
  commitAsStranger(): void {
    this.#commit([...this.#positions.keys()], () => {}, { memberId: '', epoch: -1 })
  }

  #scheduleConsume(): void {
    const { process } = this.#options
    process.later(process.random.between(200, 3_000), () => this.#consume())
  }

  #consume(): void {
    const { random } = this.#options.process
    const partitions = [...this.#positions]
      .filter(([partition, position]) => position !== null && !this.#paused.has(partition) && random.chance(0.7))
      .map(([partition]) => partition)
    const isMember = this.#options.membership().epoch > 0
    if (!this.isReading || !isMember || partitions.length === 0) return this.#scheduleConsume()
    for (const partition of partitions) {
      this.#positions.set(partition, (this.#positions.get(partition) ?? 0) + random.between(1, 50))
    }
    this.#commit(partitions, () => this.#scheduleConsume())
  }

  /** `done` receives 'NONE' on success, an error name, or lowercase 'none' if there was no response. */
  #commit(wanted: readonly string[], done: (error: string) => void, member = this.#options.membership()): void {
    const { process, groupId, instanceId, membership, onOut } = this.#options
    const byTopic = new Map<string, { partitionIndex: number; committedOffset: number; committedMetadata: string }[]>()
    const committedMetadata = `${process.name}/${++this.#commitCount}`
    for (const partition of wanted) {
      const { topic, index: partitionIndex } = splitPartition(partition)
      const committedOffset = this.#positions.get(partition) ?? null
      if (committedOffset === null) continue
      const list = byTopic.get(topic) ?? []
      byTopic.set(topic, list)
      list.push({ partitionIndex, committedOffset, committedMetadata })
    }
    if (byTopic.size === 0) return done('NONE')
    const { memberId, epoch } = member
    const body = {
      groupId,
      memberId,
      generationIdOrMemberEpoch: epoch,
      groupInstanceId: epoch < 0 ? null : instanceId,
      topics: [...byTopic].map(([name, partitions]) => ({ name, partitions }))
    }
    process.ask({
      api: offsetCommitApi,
      version: 9,
      body,
      timeoutMs: TIMEOUT_MS,
      done: response => {
        const error = response === null ? 'none' : errorNameOf(response.topics[0]?.partitions[0]?.errorCode ?? 0)
        const isCurrentEpoch = membership().epoch === epoch && epoch > 0
        if (FENCING_ERRORS.has(error) && isCurrentEpoch) onOut(error)
        else if (error !== 'none' && !EXPECTED.has(error) && !FENCING_ERRORS.has(error))
          throw unexpected(process.name, error)
        done(error)
      }
    })
  }

  #fetchOffsets(wanted: readonly string[]): void {
    const { process, groupId, membership, onOut } = this.#options
    const missing = wanted.filter(partition => this.#positions.get(partition) === null)
    if (missing.length === 0) return
    const byTopic = new Map<string, number[]>()
    for (const { topic, index } of missing.map(splitPartition)) {
      byTopic.set(topic, [...(byTopic.get(topic) ?? []), index])
    }
    const { memberId, epoch: memberEpoch } = membership()
    const topics = [...byTopic].map(([name, partitionIndexes]) => ({ name, partitionIndexes }))
    const body = { groups: [{ groupId, memberId, memberEpoch, topics }] }
    process.ask({
      api: offsetFetchApi,
      version: 9,
      body,
      timeoutMs: TIMEOUT_MS,
      done: response => {
        const group = response?.groups[0]
        const error = group === undefined ? 'none' : errorNameOf(group.errorCode)
        if (error === 'NONE') return this.#onOffsetsFetched(group?.topics ?? [])
        if (FENCING_ERRORS.has(error) && membership().epoch === memberEpoch) return onOut(error)
        if (error !== 'none' && !EXPECTED.has(error) && !FENCING_ERRORS.has(error))
          throw unexpected(process.name, error)
        process.later(BACKOFF_MS, () => this.#fetchOffsets(missing))
      }
    })
  }

  #onOffsetsFetched(
    topics: readonly {
      readonly name: string
      readonly partitions: readonly { readonly partitionIndex: number; readonly committedOffset: bigint | number }[]
    }[]
  ): void {
    for (const { name, partitions } of topics) {
      for (const { partitionIndex, committedOffset } of partitions) {
        const partition = `${name}-${partitionIndex}`
        if (this.#positions.get(partition) !== null) continue
        this.#positions.set(partition, Math.max(0, Number(committedOffset)))
      }
    }
  }
}

const EXPECTED: ReadonlySet<string> = new Set([...RETRIABLE_ERRORS, 'NONE', 'STALE_MEMBER_EPOCH'])

function unexpected(name: string, error: string): Violation {
  return new Violation('answer', `${name} was told ${error}, which nothing here should lead to`)
}
