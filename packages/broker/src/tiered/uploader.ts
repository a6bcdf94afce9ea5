// Schedules the remote log work of the partitions that this broker leads: uploads, retention, and copying restored
// segments from the old object store.
import { BufferPool } from '@streambus/base'
import { type PeriodicTask, type PeriodicTasks, runSliced, Sleeper } from '@streambus/base/scheduling'
import { type StoreError, segmentKey } from '@streambus/tiered-storage'
import type { ConfigValues } from '../config/schema.ts'
import type { Commands } from '../controller/controller.ts'
import type { RemoteLog, RemoteSegment } from '../metadata/remote-table.ts'
import { expiredRemoteEnd } from '../replica/bounds/enforce.ts'
import type { Leadership } from '../replica/leadership.ts'
import type { Replica } from '../replica/replica.ts'
import type { ReplicaManager } from '../replica/replica-manager.ts'
import type { BulkUploads } from './bulk/bulk-uploads.ts'
import { type LeaderChange, RemoteCommits } from './remote-commits.ts'
import type { RemoteReporter } from './remote-reporter.ts'
import type { SuspectSegment } from './segment-check.ts'
import { copySegment, objectBytesOf, type TransferHost, uploadGap, uploadSegment } from './segment-transfer.ts'
import type { VerifiedStore } from './stores.ts'
import { TransferQueue } from './transfer-queue.ts'
import { dueSegments } from './upload-lag.ts'

const SCAN_MS = 1_000
const TURN_MS = 5
/** The limit on concurrent uploads, each of which holds one object in memory. */
const UPLOADS_MAX = 4
const COPIES_MAX = 2
const IDLE_BYTES_MAX = 128 * 1024 * 1024

export interface UploaderOptions extends TransferHost {
  readonly tasks: PeriodicTasks
  readonly bulk: BulkUploads
  readonly controller: Pick<Commands, 'image' | 'execute' | 'applied'>
  readonly partitions: Pick<ReplicaManager, 'leaderships'>
  readonly reporter: Pick<RemoteReporter, 'uploaded' | 'uploadFailed' | 'gapCommitted' | 'corruptUploaded'>
  readonly suspectSegment: SuspectSegment
  readonly settings: () => ConfigValues
  readonly retentionNowMs: () => number
}

export class Uploader {
  readonly #options: UploaderOptions
  readonly #sleeper: Sleeper
  readonly #commits: RemoteCommits
  /** Copies of restored segments have their own queue, so that an unreachable old store does not delay uploads. */
  readonly #uploadQueue: TransferQueue
  readonly #copyQueue: TransferQueue
  /** The deletion that is being committed for each partition. */
  readonly #pendingDeletions = new Map<Leadership, Promise<unknown>>()
  /** Partitions with no restored segments left to copy, so that a scan need not search their segments. */
  readonly #fullyCopiedPartitions = new WeakSet<Leadership>()
  /** The pool is replaced at each retention check, so that an idle uploader holds no memory. */
  #buffers = new BufferPool(IDLE_BYTES_MAX)
  #lastRetentionCheckMs = Number.NEGATIVE_INFINITY
  /** The monotonic time until which the rate limit blocks new transfers. */
  #throttledUntilMs = 0
  #rate = 0
  #task: PeriodicTask | null = null

  constructor(options: UploaderOptions) {
    const { clock, reporter } = options
    this.#options = options
    this.#sleeper = new Sleeper(clock)
    this.#commits = new RemoteCommits(options.controller, this.#sleeper)
    const queueOptions = {
      clock,
      isAdmitted: () => this.#isWithinRateLimit(),
      onFailed: ({ replica }: Leadership, error: Error) => reporter.uploadFailed(replica, error)
    }
    this.#uploadQueue = new TransferQueue({
      ...queueOptions,
      slots: UPLOADS_MAX,
      transfer: (...args) => this.#upload(...args)
    })
    this.#copyQueue = new TransferQueue({
      ...queueOptions,
      slots: COPIES_MAX,
      transfer: (...args) => this.#copy(...args)
    })
  }

  start(): void {
    const { tasks, settings } = this.#options
    const intervalMs = (): number => Math.min(SCAN_MS, settings()['remote.log.manager.task.interval.ms'])
    this.#task = tasks.repeat({ name: 'remote_uploads', isCritical: true, intervalMs, firstDelayMs: 'now' }, () =>
      this.#scanPeriodically()
    )
  }

  stop(): void {
    this.#task?.stop()
    this.#sleeper.stop()
    this.#uploadQueue.stop()
    this.#copyQueue.stop()
  }

  /** Uploads the due segments, then applies remote retention. Called after a test has advanced broker time. */
  async catchUp(): Promise<void> {
    for (const isRetentionDue of [false, true]) {
      await runSliced(this.#options.clock, this.#scan(isRetentionDue), TURN_MS)
      await Promise.all([this.#uploadQueue.settled(), ...this.#pendingDeletions.values()])
    }
  }

  async #scanPeriodically(): Promise<void> {
    const { clock, settings } = this.#options
    const intervalMs = settings()['remote.log.manager.task.interval.ms']
    // An interval of up to SCAN_MS is also that of the scans. Each scan is due then, even if it starts slightly early.
    const isRetentionDue = intervalMs <= SCAN_MS || clock.monotonicMs() - this.#lastRetentionCheckMs >= intervalMs
    if (isRetentionDue) {
      this.#lastRetentionCheckMs = clock.monotonicMs()
      this.#buffers = new BufferPool(IDLE_BYTES_MAX)
    }
    await runSliced(clock, this.#scan(isRetentionDue), TURN_MS)
  }

  *#scan(isRetentionDue: boolean): Generator<void, void> {
    const { partitions, retentionNowMs } = this.#options
    const nowMs = retentionNowMs()
    for (const leadership of partitions.leaderships()) {
      const { replica } = leadership
      if (replica.remote === null && replica.settings.tiering === null) continue
      if (this.#sleeper.isStopped) return
      if (deletionOnDisable(replica) !== null || (isRetentionDue && deletionByRetention(replica, nowMs) !== null))
        this.#commitDeletion(leadership)
      if (replica.remoteGap !== null || dueSegments(replica, nowMs).next().done !== true)
        this.#uploadQueue.add(leadership)
      if (this.#firstWithOrigin(leadership, replica.remote) !== undefined) this.#copyQueue.add(leadership)
      yield
    }
    this.#uploadQueue.pump()
    this.#copyQueue.pump()
  }

  /** Commits the deletion of remote segments, without a store request. The range is computed again for each attempt. */
  #commitDeletion(leadership: Leadership): void {
    if (this.#pendingDeletions.has(leadership)) return
    const { retentionNowMs } = this.#options
    const { replica } = leadership
    const commitResult = this.#commits.commit(
      leadership,
      () => deletionOnDisable(replica) ?? deletionByRetention(replica, retentionNowMs())
    )
    this.#pendingDeletions.set(
      leadership,
      commitResult.then(() => this.#pendingDeletions.delete(leadership))
    )
  }

  async #upload(leadership: Leadership, onStored: () => void): Promise<boolean> {
    const { stores, reporter } = this.#options
    const { replica } = leadership
    const store = await stores.own()
    if (leadership.endedBy !== null || deletionOnDisable(replica) !== null) return false
    // Fill an offset gap between the remote and the local log even if uploads are disabled, because the backup needs
    // the two to be contiguous.
    const gap = replica.remoteGap
    const segment = await (gap === null
      ? this.#uploadDue(store, leadership)
      : uploadGap(this.#options, store, replica, gap))
    if (segment === null) return false
    onStored()
    const append = { kind: 'append', storeId: store.storeId, segment } as const
    const shouldCommit = (): boolean =>
      gap === null ? replica.settings.tiering !== null : !replica.settings.deletesRemote
    await this.#commits.commit(leadership, () => (shouldCommit() ? append : null))
    // Check the remote log, because a commit may have succeeded even though it reported an error.
    const lastSegment = replica.remote?.segments.at(-1)
    if (lastSegment?.sequence !== segment.sequence || lastSegment.nonce !== segment.nonce) return false
    reporter.uploaded(replica, segment.sizeBytes)
    if (gap !== null) reporter.gapCommitted(replica, segment.baseOffset, segment.endOffset)
    return true
  }

  async #uploadDue(store: VerifiedStore, leadership: Leadership): Promise<RemoteSegment | null> {
    const [dueSegment] = dueSegments(leadership.replica, this.#options.retentionNowMs())
    if (dueSegment === undefined) return null
    this.#chargeRateLimit(objectBytesOf(leadership.replica, dueSegment))
    return uploadSegment({ ...this.#options, buffers: this.#buffers }, store, leadership, dueSegment)
  }

  async #copy(leadership: Leadership, onStored: () => void): Promise<boolean> {
    const { stores, reporter } = this.#options
    const { replica } = leadership
    const store = await stores.own()
    const segment = this.#firstWithOrigin(leadership, replica.remote)
    if (segment === undefined || leadership.endedBy !== null) return false
    this.#chargeRateLimit(segment.sizeBytes)
    await copySegment(this.#options, store, replica, segment).catch((error: StoreError) => {
      this.#options.suspectSegment(segmentKey(replica, segment), error.kind)
      throw error
    })
    onStored()
    const change = { kind: 'copied', storeId: store.storeId, offset: segment.baseOffset + 1 } as const
    if ((await this.#commits.commit(leadership, () => change)) !== 'NONE') return false
    reporter.uploaded(replica, segment.sizeBytes)
    return true
  }

  /** The first restored segment still in the old store. Only a restore adds those, so a negative result is cached. */
  #firstWithOrigin(leadership: Leadership, remote: RemoteLog | null): RemoteSegment | undefined {
    if (this.#fullyCopiedPartitions.has(leadership)) return undefined
    const segment = remote?.segments.find(({ origin }) => origin !== undefined)
    if (segment === undefined) this.#fullyCopiedPartitions.add(leadership)
    return segment
  }

  #isWithinRateLimit(): boolean {
    const rate = this.#options.settings()['remote.log.manager.copy.max.bytes.per.second']
    // A changed rate limit applies at once.
    if (rate !== this.#rate) this.#throttledUntilMs = 0
    this.#rate = rate
    return this.#throttledUntilMs <= this.#options.clock.monotonicMs()
  }

  /** Allows a burst of up to one scan interval of unused quota, because throttled transfers start only on a scan. */
  #chargeRateLimit(bytes: number): void {
    const fromMs = Math.max(this.#throttledUntilMs, this.#options.clock.monotonicMs() - SCAN_MS)
    this.#throttledUntilMs = fromMs + (bytes * 1_000) / this.#rate
  }
}

/** The change that deletes all remote segments if the topic has disabled tiering; otherwise null. */
function deletionOnDisable({ remote, settings }: Replica): LeaderChange | null {
  return settings.deletesRemote && remote !== null && remote.segments.length > 0 ? { kind: 'clear' } : null
}

function deletionByRetention(replica: Replica, nowMs: number): LeaderChange | null {
  const offset = expiredRemoteEnd(replica, nowMs)
  return offset === null ? null : { kind: 'trim', offset }
}
