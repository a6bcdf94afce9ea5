// Reports the events of tiered storage and the continuous backup to the metrics, the log and the admin API.
import type { BrokerMetrics } from '@streambus/metrics'
import type { StoreError, StoreRequest } from '@streambus/tiered-storage'
import type { StoreView } from '../../cluster-view/remote-view.ts'
import type { RemoteReporter, ReportedPartition } from '../../tiered/remote-reporter.ts'
import type { Log, LogFields, LogLevel } from '../logs/log.ts'
import type { RepeatedLines } from '../logs/repeated-lines.ts'
import type { Telemetry } from '../telemetry.ts'
import { backendOf } from './remote-gauges.ts'

const OPERATIONS = ['put', 'get', 'list', 'delete'] as const
/**
 * Outcomes that are not errors. A healthy object store returns `exists` for conditional writes, and `not-found` for
 * lookups of the owner file, which identifies the cluster that uses the store.
 */
const EXPECTED_OUTCOMES: ReadonlySet<StoreRequest['outcome']> = new Set(['ok', 'not-found', 'exists'])

/** The log events for the failure and the recovery of each task. A `cut` is a restore point of the backup. */
const TASK_LOG_EVENTS = {
  check: {
    failed: { event: 'remote_store_unusable', message: 'the object store is unusable; uploads and cuts wait for it' },
    resumed: { event: 'remote_store_usable', message: 'the object store is usable again' }
  },
  upload: {
    failed: { event: 'remote_upload_failed', message: 'a segment upload failed' },
    resumed: { event: 'remote_upload_resumed', message: 'uploads have resumed' }
  },
  cut: {
    failed: { event: 'backup_cut_failed', message: 'a cut failed; the previous cut remains the restore point' },
    resumed: { event: 'backup_resumed', message: 'the continuous backup has resumed' }
  },
  collect: {
    failed: { event: 'remote_collect_failed', message: 'object collection failed' },
    resumed: { event: 'remote_collect_resumed', message: 'object collection has resumed' }
  }
} as const
type Task = keyof typeof TASK_LOG_EVENTS

export class RemoteMonitor implements RemoteReporter {
  readonly #url: string
  readonly #backend: string
  readonly #cells: BrokerMetrics['cells']
  readonly #log: Log
  readonly #repeatedLines: RepeatedLines
  readonly #cacheReads: Readonly<Record<'hit' | 'miss', { add(count: number): void }>>
  /** Request counts for the admin API. They are separate from the metrics, which can be disabled. */
  readonly #requestCounts = OPERATIONS.map(operation => ({ operation, count: 0, failed: 0, bytes: 0 }))
  /** The tasks whose failure was logged and that have not recovered, each with the affected partition's name. */
  readonly #failingTasks = new Map<Task, string>()
  /** The error of the last store check. Undefined until the first check completes. */
  #storeError: StoreError | null | undefined

  constructor({ url, metrics: { cells }, log, repeated }: Omit<Telemetry, 'clock'> & { readonly url: string }) {
    this.#url = url
    this.#backend = backendOf(url)
    this.#cells = cells
    this.#log = log.named('remote')
    this.#repeatedLines = repeated
    this.#cacheReads = { hit: cells.remoteCacheReads.child('hit'), miss: cells.remoteCacheReads.child('miss') }
    // Counters start at 0, because increase() misses the first event of a new series.
    for (const task of ['upload', 'download', 'cut', 'collect']) cells.remoteFailures.child(task)
    for (const reason of ['corrupt', 'not-found']) cells.remoteCorruptions.child(reason)
    for (const kind of ['segment', 'cut']) cells.remoteUploadedBytes.child(kind)
    cells.remoteCollectedObjects.child(this.#backend)
    cells.remoteCollectedBytes.child(this.#backend)
  }

  get view(): Omit<StoreView, 'backupIntervalMs' | 'cacheBytes'> {
    const problem = this.#storeError
    return {
      state: problem === undefined ? 'checking' : (problem?.kind ?? 'usable'),
      url: this.#url,
      problem: problem?.message ?? null,
      requests: this.#requestCounts.map(counts => ({ ...counts }))
    }
  }

  requested({ operation, outcome, bytes, durationMs }: StoreRequest): void {
    this.#cells.remoteRequests.child(operation, outcome).add(1)
    this.#cells.remoteRequestDuration.child(operation).observe(durationMs / 1000)
    this.#cells.remoteRequestBytes.child(operation).add(bytes)
    const counts = this.#requestCounts.find(each => each.operation === operation)
    if (counts === undefined) return
    counts.count++
    counts.bytes += bytes
    if (!EXPECTED_OUTCOMES.has(outcome)) counts.failed++
  }

  storeChecked(problem: StoreError | null): void {
    this.#storeError = problem
    if (problem === null) this.#logRecovery('check')
    else this.#logFailure('check', problem)
  }

  uploaded(partition: ReportedPartition, bytes: number): void {
    this.#cells.remoteUploadedBytes.child('segment').add(bytes)
    this.#logRecovery('upload', partition)
  }

  uploadFailed(partition: ReportedPartition, error: Error): void {
    this.#cells.remoteFailures.child('upload').add(1)
    this.#logFailure('upload', error, partition)
  }

  gapCommitted({ topic, index: partition }: ReportedPartition, offset: number, untilOffset: number): void {
    const message = `offsets ${offset} to ${untilOffset - 1} are in neither tier, so consumers skip them`
    this.#log.error(message, { event: 'remote_gap_committed', topic, partition, offset })
  }

  corruptUploaded({ topic, index: partition }: ReportedPartition, offset: number): void {
    const message = `the only replica's batch at offset ${offset} has a CRC mismatch, and was uploaded unchanged`
    const fields = { event: 'remote_corrupt_batch_uploaded', topic, partition, offset }
    this.#logRateLimited(`${topic}-${partition}`, 'error', `${message}; consumers must seek past it`, fields)
  }

  cacheRead(isHit: boolean): void {
    this.#cacheReads[isHit ? 'hit' : 'miss'].add(1)
  }

  downloadFailed({ topic, index: partition }: ReportedPartition, key: string, error: StoreError): void {
    this.#cells.remoteFailures.child('download').add(1)
    const fields = { topic, partition, key, reason: error.kind }
    if (error.kind === 'corrupt' || error.kind === 'not-found') {
      this.#cells.remoteCorruptions.child(error.kind).add(1)
      const message = `a remote segment is corrupt or missing, and its records are not served: ${error.message}`
      this.#logRateLimited(key, 'error', message, { event: 'remote_object_corrupt', ...fields })
    } else {
      const message = `a download failed; consumers retry: ${error.message}`
      this.#logRateLimited('', 'warn', message, { event: 'remote_download_failed', ...fields })
    }
  }

  cutTaken(durationMs: number, bytes: number): void {
    this.#cells.backupCutDuration.child(this.#backend).observe(durationMs / 1000)
    this.#cells.remoteUploadedBytes.child('cut').add(bytes)
    this.#logRecovery('cut')
  }

  cutFailed(error: Error): void {
    this.#cells.remoteFailures.child('cut').add(1)
    this.#logFailure('cut', error)
  }

  collected(count: number, bytes: number): void {
    this.#cells.remoteCollectedObjects.child(this.#backend).add(count)
    this.#cells.remoteCollectedBytes.child(this.#backend).add(bytes)
    this.#logRecovery('collect')
  }

  collectFailed(error: Error): void {
    this.#cells.remoteFailures.child('collect').add(1)
    // Garbage collection checks the retained backups against the store, so it also finds corrupt or missing objects.
    const kind = errorKindOf(error)
    if (kind === 'corrupt' || kind === 'not-found') this.#cells.remoteCorruptions.child(kind).add(1)
    this.#logFailure('collect', error)
  }

  #logFailure(task: Task, error: Error, partition?: ReportedPartition): void {
    const { event, message } = TASK_LOG_EVENTS[task].failed
    const fields = { event, reason: errorKindOf(error), topic: partition?.topic, partition: partition?.index }
    // A recovery is logged only after a logged failure, so a flapping object store causes only two log lines a minute.
    if (this.#logRateLimited(fields.reason ?? '', 'warn', `${message}: ${error.message}`, fields))
      this.#failingTasks.set(task, partitionNameOf(partition))
  }

  /** Logs that a failing task works again. For uploads, the partition that failed must be the one that succeeded. */
  #logRecovery(task: Task, partition?: ReportedPartition): void {
    if (this.#failingTasks.get(task) !== partitionNameOf(partition)) return
    this.#failingTasks.delete(task)
    const { event, message } = TASK_LOG_EVENTS[task].resumed
    this.#log.info(message, { event, topic: partition?.topic, partition: partition?.index })
  }

  #logRateLimited(
    key: string,
    level: LogLevel,
    message: string,
    fields: LogFields & { readonly event: string }
  ): boolean {
    return this.#repeatedLines.remind(`${fields.event} ${key}`, { log: this.#log, level, message, fields })
  }
}

function errorKindOf(error: Error): StoreError['kind'] | undefined {
  return (error as Partial<StoreError>).kind
}

function partitionNameOf(partition: ReportedPartition | undefined): string {
  return partition === undefined ? '' : `${partition.topic}-${partition.index}`
}
