// Manages a coordinator's shards (the state of one internal topic partition each), and maps keys to them.
import { runSliced } from '@streambus/base/scheduling'
import type { ErrorName } from '@streambus/protocol'
import type { EndMarker } from '@streambus/protocol/records'
import type { Log } from '@streambus/storage-log'
import type { Leadership } from '../../replica/leadership.ts'
import { CoordinatorError } from '../../rpc/coordinator-error.ts'
import type { CoordinatorResult, CoordinatorShard } from './shard.ts'
import { ShardHost, type ShardHostOptions } from './shard-host.ts'

export interface RuntimeOptions<S extends CoordinatorShard<R>, R>
  extends Omit<ShardHostOptions<S, R>, 'leadership' | 'reload'> {
  /** The internal topic, one shard for each partition. */
  readonly topic: string
  /** The internal topic's partition count; 0 if it does not exist. */
  readonly partitionCount: () => number
  /** The leadership of a partition of the coordinator's topic, or an error name if this broker is not its leader. */
  readonly leader: (index: number) => Leadership | ErrorName
  readonly pendingLeadership?: PendingLeadership | undefined
}

/**
 * Called for a request whose partition is not open here; `index` is −1 if the topic is unknown. Resolves when this
 * broker has applied the metadata that may make it the leader. Returns null if another broker is the leader.
 */
export type PendingLeadership = (topic: string, index: number) => Promise<unknown> | null

/**
 * Keeps a ShardHost for each partition of the internal topic that this broker leads. Keys, such as group ids, map to
 * partitions as in Kafka.
 */
export class CoordinatorRuntime<S extends CoordinatorShard<R>, R> {
  readonly #options: RuntimeOptions<S, R>
  readonly #hosts = new Map<number, ShardHost<S, R>>()
  #isClosed = false

  constructor(options: RuntimeOptions<S, R>) {
    this.#options = options
  }

  /** The partition that a key belongs to; −1 when the internal topic does not exist. */
  partitionOf(key: string): number {
    return partitionFor(key, this.#options.partitionCount())
  }

  /** Loads the shards of the partitions that this broker now leads, and unloads the others. */
  onLeadershipChange(): void {
    const count = this.#options.partitionCount()
    for (let index = 0; index < count; index++) this.#hostOf(index)
    for (const index of this.#hosts.keys()) if (index >= count) this.#unloadShard(index)
  }

  /** Runs an operation on the key's shard. Rejects with CoordinatorError, or with the error that `run` throws. */
  execute<T>(key: string, run: (shard: S, nowMs: number) => CoordinatorResult<R, T>): Promise<T> {
    const host = this.#hostOfKey(key)
    if (host !== undefined) return host.execute(run)
    // FindCoordinator may have named this broker before it has learned of the new topic, or opened the partition.
    const leadershipChange = this.#isClosed
      ? null
      : this.#options.pendingLeadership?.(this.#options.topic, this.partitionOf(key))
    const retry = (): Promise<T> => this.#hostOfKey(key)?.execute(run) ?? Promise.reject(this.#notCoordinatorError())
    return leadershipChange?.then(retry, retry) ?? Promise.reject(this.#notCoordinatorError())
  }

  /** Runs an operation on every active shard. `isLoading` reports whether a loading shard was skipped. */
  async executeAll<T>(
    run: (shard: S, nowMs: number) => CoordinatorResult<R, T>
  ): Promise<{ responses: T[]; isLoading: boolean }> {
    if (this.#isClosed) throw this.#notCoordinatorError()
    const hosts = [...this.#hosts.values()]
    const activeHosts = hosts.filter(({ shard }) => shard !== null)
    return {
      responses: await Promise.all(activeHosts.map(host => host.execute(run))),
      isLoading: hosts.some(host => host.isLoading)
    }
  }

  /** Runs an operation on every shard, and returns the partitions of those that respond with true. */
  async partitionsWhere(run: (shard: S, nowMs: number) => CoordinatorResult<R, boolean>): Promise<number[]> {
    const results = Array.from(this.#hosts, async ([index, host]) => {
      try {
        return (await host.execute(run)) ? [index] : []
      } catch (error) {
        if (!(error instanceof CoordinatorError)) throw error
        return []
      }
    })
    return (await Promise.all(results)).flat()
  }

  /** Runs the timers that are due after a test has advanced broker time. A shard that failed to load has no timers. */
  async catchUp(): Promise<void> {
    await Promise.all([...this.#hosts.values()].filter(host => !host.isFailed).map(host => host.catchUp()))
  }

  /** The producer's transaction state in the key's partition; null if this broker is not its leader. */
  transactionOf(key: string, producerId: number): ReturnType<Log['transactionOf']> | null {
    const host = this.#hosts.get(this.partitionOf(key))
    return host?.leadership.replica.log.transactionOf(producerId) ?? null
  }

  /** Appends a transaction marker to the partition; see `ShardHost.endTransaction`. */
  async endTransaction(partition: number, marker: EndMarker): Promise<void> {
    const host = this.#hostOf(partition)
    if (host === undefined) throw this.#notCoordinatorError()
    await host.endTransaction(marker)
  }

  /** Runs an operation on every shard without waiting for it; see ShardHost.schedule. */
  scheduleAll(run: (shard: S, nowMs: number) => CoordinatorResult<R, void>): void {
    for (const host of this.#hosts.values()) host.schedule(run)
  }

  /** The key's shard, for read-only use; null unless it is active on this broker. */
  shardOf(key: string): S | null {
    return this.#hosts.get(this.partitionOf(key))?.shard ?? null
  }

  /** The active shards, for read-only use. */
  *shards(): IterableIterator<S> {
    for (const { shard } of this.#hosts.values()) if (shard !== null) yield shard
  }

  /** Partitions of the internal topic whose shards are active. */
  activePartitions(): number[] {
    return [...this.#hosts].filter(([, { shard }]) => shard !== null).map(([index]) => index)
  }

  /** Counts this broker's shards: all, loading and failed. */
  counts(): { readonly shards: number; readonly loading: number; readonly failed: number } {
    let loading = 0
    let failed = 0
    for (const host of this.#hosts.values()) {
      if (host.isLoading) loading++
      if (host.isFailed) failed++
    }
    return { shards: this.#hosts.size, loading, failed }
  }

  /** Fails pending requests with `error`, which should be retriable. */
  close(error: ErrorName): void {
    this.#isClosed = true
    for (const host of this.#hosts.values()) host.close(error)
    this.#hosts.clear()
  }

  #hostOfKey(key: string): ShardHost<S, R> | undefined {
    const index = this.partitionOf(key)
    return index < 0 ? undefined : this.#hostOf(index)
  }

  /**
   * Returns the partition's ShardHost. After a leadership change, creates one and starts loading its shard in steps.
   */
  #hostOf(index: number): ShardHost<S, R> | undefined {
    const existingHost = this.#hosts.get(index)
    const leadership = this.#isClosed ? 'NOT_COORDINATOR' : this.#options.leader(index)
    if (existingHost !== undefined && existingHost.leadership === leadership) return existingHost
    if (existingHost !== undefined) this.#unloadShard(index)
    if (typeof leadership === 'string') return undefined
    const reload = (): void => {
      this.#unloadShard(index)
      this.#hostOf(index)
    }
    const host = new ShardHost({ ...this.#options, leadership, reload })
    this.#hosts.set(index, host)
    runSliced(this.#options.clock, host.load())?.catch((error: unknown) => this.#options.reporter.bug(error))
    return host
  }

  #unloadShard(index: number): void {
    this.#hosts.get(index)?.close('NOT_COORDINATOR')
    this.#hosts.delete(index)
  }

  #notCoordinatorError(): CoordinatorError {
    // NOT_COORDINATOR makes clients send FindCoordinator again.
    if (this.#isClosed) return new CoordinatorError('NOT_COORDINATOR', 'the broker is stopping')
    const { topic, partitionCount } = this.#options
    // The client's next FindCoordinator request creates the topic.
    if (partitionCount() === 0) return new CoordinatorError('NOT_COORDINATOR', `${topic} does not exist yet`)
    return new CoordinatorError(
      'NOT_COORDINATOR',
      "this broker is not the coordinator, or the coordinator's partition is offline"
    )
  }
}

/** Maps a key to a partition of an internal topic as Kafka does; −1 if the topic has no partitions. */
export function partitionFor(key: string, partitionCount: number): number {
  return partitionCount === 0 ? -1 : (hashCode(key) & 0x7fff_ffff) % partitionCount
}

/** Java's String.hashCode: 31-based, over UTF-16 units, as a signed 32-bit integer. */
export function hashCode(text: string): number {
  let hash = 0
  for (let i = 0; i < text.length; i++) hash = (Math.imul(hash, 31) + text.charCodeAt(i)) | 0
  return hash
}
