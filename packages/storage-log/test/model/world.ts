// The state of a model-based test run: a real log on a simulated disk, and the contents it should have.
import { assert } from '@streambus/base'
import { MemoryDisk } from '../../../testkit/src/memory-disk.ts'
import type { CompactionResult } from '../../src/compaction/compact-log.ts'
import type { SegmentMetadata } from '../../src/compaction/plan.ts'
import { type LogFileKind, parseLogFileName } from '../../src/file-names.ts'
import { type CleanedGroup, LOG_CONFIG_DEFAULTS, type Log, type LogConfig, OpenFiles } from '../../src/index.ts'
import { must } from '../crash/contents.ts'
import { type OpenedDisk, openDisk } from '../crash/open-disk.ts'
import { DIRECTORY, readAll } from '../helpers.ts'
import type { CompactionRule } from './compaction-rule.ts'
import { decodeStored, lastStableOffset, type OracleBatch, type OracleProducer, producersOf } from './oracle.ts'
import type { Run } from './step.ts'

const START_MS = 1_700_000_000_000

/** A compaction round whose cleaned segments are not yet swapped in. */
export interface PendingRound {
  readonly groups: CleanedGroup[]
  readonly generation: number
  readonly result: CompactionResult
  readonly segments: readonly SegmentMetadata[]
  readonly rule: CompactionRule
  /** Whether the log was truncated since the round began, so that its swaps must fail. */
  isStale: boolean
  areAllIn: boolean
}

/** A log on a simulated disk, with a plain model of its expected and acknowledged contents. */
export class World {
  readonly config: LogConfig
  readonly disk = new MemoryDisk({ syncs: 'manual' })
  readonly #openFilesMax: number
  opened: OpenedDisk
  /** The batches in offset order. Those below the log start are kept until the log is rewritten. */
  batches: OracleBatch[] = []
  start = 0
  end = 0
  /** All records below this offset were acknowledged as durable. */
  durable = 0
  /** The high watermark, which never exceeds the durable end offset. */
  highWatermark = 0
  /** The latest epoch that was assigned, and where. */
  epoch = -1
  epochStart = 0
  leaderEpoch = 0
  nowMs = START_MS
  round: PendingRound | null = null
  /** The current id of each simulated producer. An id that the log may have forgotten is not reused. */
  readonly producerIds = [0, 1, 2, 3]
  /** The bounds of the last activity time that the log may have recorded, by producer id. */
  readonly activity = new Map<number, { earliestMs: number; latestMs: number }>()
  /** Producers some of whose batches compaction has removed. */
  readonly thinned = new Set<number>()
  /** Whether a truncation followed a compaction, so that a producer snapshot may refer to removed batches. */
  isCutThinned = false

  constructor({ config, openFiles }: Pick<Run, 'config' | 'openFiles'>) {
    this.config = { ...LOG_CONFIG_DEFAULTS, ...config }
    this.#openFilesMax = openFiles
    this.opened = this.#open()
  }

  get log(): Log {
    return this.opened.log
  }

  /** The batches that end at or above the log start. */
  get visible(): OracleBatch[] {
    return this.batches.filter(batch => batch.lastOffset >= this.start)
  }

  get producers(): Map<number, OracleProducer> {
    return producersOf(this.batches)
  }

  get lastStableOffset(): number {
    return lastStableOffset(this.batches, this.highWatermark)
  }

  /** Any offset from the log start to the log end. */
  offsetAt(choice: number): number {
    return this.start + (choice % (this.end - this.start + 1))
  }

  /** Not every segment can stay open. */
  get hasFewFiles(): boolean {
    return this.#openFilesMax < this.log.segmentCount
  }

  /** Names of the log's files of one kind, ascending. */
  files(kind: LogFileKind): string[] {
    const names = this.disk.list(DIRECTORY).map(({ name }) => name)
    return names.filter(name => parseLogFileName(name)?.kind === kind)
  }

  pass(ms: number): void {
    this.nowMs += ms
    this.opened.clock.nowMs = this.nowMs
  }

  /** Adds an appended batch to the model. `bytes` is the batch as stored. */
  appended(bytes: Buffer): void {
    const [batch] = decodeStored(Buffer.from(bytes)) as [OracleBatch]
    must(batch.baseOffset === this.end, () => `a batch went to ${batch.baseOffset}, not to ${this.end}`)
    if (batch.leaderEpoch > this.epoch) {
      this.epochAssigned(batch.leaderEpoch)
      // Only the batch records this epoch, so the epoch is lost with the batch.
      this.epochStart = batch.baseOffset + 1
    }
    this.batches.push(batch)
    this.end = batch.lastOffset + 1
    if (batch.producerId >= 0) this.activity.set(batch.producerId, { earliestMs: this.nowMs, latestMs: this.nowMs })
  }

  epochAssigned(epoch: number): void {
    this.epoch = epoch
    this.epochStart = this.end
  }

  syncCompleted(): void {
    this.disk.completeSyncs()
    const { durableEndOffset } = this.log
    must(durableEndOffset >= this.durable, () => `the durable end went back to ${durableEndOffset}`)
    this.durable = durableEndOffset
  }

  /** Records from `offset` on are gone, for whatever reason; what is left may have become durable. */
  cutAt(offset: number): void {
    const isCut = offset < this.end
    this.batches = this.batches.filter(batch => batch.lastOffset < offset)
    this.end = offset
    this.start = Math.min(this.start, offset)
    const { durableEndOffset } = this.log
    must(durableEndOffset >= Math.min(this.durable, offset) && durableEndOffset <= offset, () => {
      return `durable up to ${durableEndOffset} after a cut at ${offset} below ${this.durable}`
    })
    this.durable = durableEndOffset
    this.highWatermark = Math.max(this.start, Math.min(this.highWatermark, durableEndOffset))
    if (!isCut) return
    // A snapshot may know of batches that compaction has removed.
    if (this.thinned.size > 0) this.isCutThinned = true
    for (const producerId of this.thinned) this.retire(producerId)
    this.stateReloaded()
  }

  /** Called after producer state was reloaded. A snapshot is exact to a second; a replay counts as a write. */
  stateReloaded(): void {
    for (const [producerId, { earliestMs }] of this.activity)
      this.activity.set(producerId, { earliestMs: earliestMs - 1_000, latestMs: this.nowMs })
  }

  /** Stops using a producer id whose state the log may or may not have. */
  retire(producerId: number): void {
    const slot = this.producerIds.indexOf(producerId)
    if (slot >= 0) this.producerIds[slot] = producerId + this.producerIds.length
  }

  /** The start has moved up: producers all of whose batches are gone may be forgotten. */
  startMoved(start: number): void {
    this.start = start
    this.highWatermark = Math.max(this.highWatermark, start)
    this.forgetLostProducers()
  }

  forgetLostProducers(): void {
    const { producers } = this
    for (const producerId of this.activity.keys()) {
      const { kept = [], lastOffset = -1 } = producers.get(producerId) ?? {}
      // Without the epoch's last batch, the producer's sequence is unknown.
      if ((kept.at(-1)?.lastOffset ?? lastOffset) < this.start) this.retire(producerId)
    }
  }

  /** Opens again after a clean shutdown, kill or power loss. */
  reopen(): void {
    this.round = null
    this.opened = this.#open()
  }

  #open(): OpenedDisk {
    const { config, nowMs } = this
    return openDisk(this.disk, { config, nowMs, openFiles: new OpenFiles(this.#openFilesMax) })
  }

  /** Checks the invariants that hold after every step. */
  check(): void {
    const { log, start, end } = this
    must(log.logStartOffset === start && log.logEndOffset === end, () => {
      return `the log has ${log.logStartOffset} … ${log.logEndOffset}, not ${start} … ${end}`
    })
    const { durableEndOffset } = log
    must(durableEndOffset === this.durable, () => `durable up to ${durableEndOffset}, not ${this.durable}`)
    must(this.opened.fatal.length === 0, () => `the disk is said to have failed: ${this.opened.fatal[0]?.message}`)
    const found = readAll(log)
    const wanted = Buffer.concat(this.visible.map(batch => batch.bytes))
    must(found.equals(wanted), () => `there are ${bases(found)}, not ${bases(wanted)}`)
    must(log.latestEpoch === this.epoch, () => `the latest epoch is ${log.latestEpoch}, not ${this.epoch}`)
    this.#checkUndecided()
    this.#checkIndexFiles()
  }

  /** Checks that the measured size of the index files reflects every change. */
  #checkIndexFiles(): void {
    const { log, disk } = this
    for (const _step of log.indexFiles.measureIndexFiles());
    let bytes = 0
    for (const { name } of disk.list(DIRECTORY)) {
      if (/^\d+\.(index|timeindex|txnindex)$/.test(name)) bytes += disk.sizeOf(`${DIRECTORY}/${name}`) ?? 0
    }
    must(
      log.indexFiles.indexFileBytes === bytes,
      () => `index files of ${log.indexFiles.indexFileBytes} bytes, not ${bytes}`
    )
  }

  #checkUndecided(): void {
    let undecided = -1
    // An open transaction's state depends on snapshots if its first batch was deleted, or was compacted before a
    // truncation reopened the transaction.
    if (this.isCutThinned) return
    for (const { openSince } of this.producers.values()) {
      if (openSince < 0) continue
      if (openSince < this.start) return
      if (undecided < 0 || openSince < undecided) undecided = openSince
    }
    const { firstUndecidedOffset } = this.log
    must(firstUndecidedOffset === undecided, () => `first undecided offset ${firstUndecidedOffset}, not ${undecided}`)
  }
}

function bases(bytes: Buffer): string {
  assert(bytes.length < 10_000_000, 'a model run is small')
  return decodeStored(bytes)
    .map(({ baseOffset, lastOffset, leaderEpoch }) => `${baseOffset}…${lastOffset}(${leaderEpoch})`)
    .join(' ')
}
