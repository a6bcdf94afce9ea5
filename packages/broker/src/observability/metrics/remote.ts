// Reports the work of tiered storage and the continuous backup to the metrics, the log and the broker's view.
import type { BrokerMetrics } from '@streambus/metrics'
import type { StoreError, StoreRequest } from '@streambus/tiered-storage'
import type { StoreView } from '../../cluster-view/remote-view.ts'
import type { ProbedPartition, RemoteProbe } from '../../tiered/remote-probe.ts'
import type { Log, LogFields, LogLevel } from '../logs/log.ts'
import type { RepeatedLines } from '../logs/repeated-lines.ts'
import type { Telemetry } from '../telemetry.ts'
import { backendOf } from './remote-gauges.ts'

const OPERATIONS = ['put', 'get', 'list', 'delete'] as const
/** Conditional writes and lookups of the owner file have these outcomes on a healthy store. */
const EXPECTED_OUTCOMES: ReadonlySet<StoreRequest['outcome']> = new Set(['ok', 'not-found', 'exists'])

/** For each task: the lines for a failure and for the recovery. */
const TASKS = {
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
type Task = keyof typeof TASKS

export class RemoteMonitor implements RemoteProbe {
  readonly #url: string
  readonly #backend: string
  readonly #cells: BrokerMetrics['cells']
  readonly #log: Log
  readonly #repeated: RepeatedLines
  readonly #cacheReads: Readonly<Record<'hit' | 'miss', { add(count: number): void }>>
  /** Request counts for the admin API. They are separate from the metrics, which can be disabled. */
  readonly #requests = OPERATIONS.map(operation => ({ operation, count: 0, failed: 0, bytes: 0 }))
  /** The tasks whose last logged line is a failure, each with the partition that it was about. */
  readonly #failing = new Map<Task, string>()
  /** The error of the last store check. Undefined until the first check completes. */
  #problem: StoreError | null | undefined

  constructor({ url, metrics: { cells }, log, repeated }: Omit<Telemetry, 'clock'> & { readonly url: string }) {
    this.#url = url
    this.#backend = backendOf(url)
    this.#cells = cells
    this.#log = log.named('remote')
    this.#repeated = repeated
    this.#cacheReads = { hit: cells.remoteCacheReads.child('hit'), miss: cells.remoteCacheReads.child('miss') }
    // Counters start at 0, because increase() misses the first event of a new series.
    for (const task of ['upload', 'download', 'cut', 'collect']) cells.remoteFailures.child(task)
    for (const reason of ['corrupt', 'not-found']) cells.remoteCorruptions.child(reason)
    for (const kind of ['segment', 'cut']) cells.remoteUploadedBytes.child(kind)
    cells.remoteCollectedObjects.child(this.#backend)
    cells.remoteCollectedBytes.child(this.#backend)
  }

  get view(): Omit<StoreView, 'backupIntervalMs' | 'cacheBytes'> {
    const problem = this.#problem
    return {
      state: problem === undefined ? 'checking' : (problem?.kind ?? 'usable'),
      url: this.#url,
      problem: problem?.message ?? null,
      requests: this.#requests.map(counts => ({ ...counts }))
    }
  }

  requested({ operation, outcome, bytes, durationMs }: StoreRequest): void {
    this.#cells.remoteRequests.child(operation, outcome).add(1)
    this.#cells.remoteRequestDuration.child(operation).observe(durationMs / 1000)
    this.#cells.remoteRequestBytes.child(operation).add(bytes)
    const counts = this.#requests.find(each => each.operation === operation)
    if (counts === undefined) return
    counts.count++
    counts.bytes += bytes
    if (!EXPECTED_OUTCOMES.has(outcome)) counts.failed++
  }

  storeChecked(problem: StoreError | null): void {
    this.#problem = problem
    if (problem === null) this.#succeeded('check')
    else this.#failed('check', problem)
  }

  uploaded(partition: ProbedPartition, bytes: number): void {
    this.#cells.remoteUploadedBytes.child('segment').add(bytes)
    this.#succeeded('upload', partition)
  }

  uploadFailed(partition: ProbedPartition, error: Error): void {
    this.#cells.remoteFailures.child('upload').add(1)
    this.#failed('upload', error, partition)
  }

  gapCommitted({ topic, index: partition }: ProbedPartition, offset: number, untilOffset: number): void {
    const message = `offsets ${offset} to ${untilOffset - 1} are in neither tier, so consumers skip them`
    this.#log.error(message, { event: 'remote_gap_committed', topic, partition, offset })
  }

  corruptUploaded({ topic, index: partition }: ProbedPartition, offset: number): void {
    const message = `the only replica's batch at offset ${offset} has a CRC mismatch, and was uploaded unchanged`
    const fields = { event: 'remote_corrupt_batch_uploaded', topic, partition, offset }
    this.#remind(`${topic}-${partition}`, 'error', `${message}; consumers must seek past it`, fields)
  }

  cacheRead(isHit: boolean): void {
    this.#cacheReads[isHit ? 'hit' : 'miss'].add(1)
  }

  downloadFailed({ topic, index: partition }: ProbedPartition, key: string, error: StoreError): void {
    this.#cells.remoteFailures.child('download').add(1)
    const fields = { topic, partition, key, reason: error.kind }
    if (error.kind === 'corrupt' || error.kind === 'not-found') {
      this.#cells.remoteCorruptions.child(error.kind).add(1)
      const message = `a remote segment is corrupt or missing, and its records are not served: ${error.message}`
      this.#remind(key, 'error', message, { event: 'remote_object_corrupt', ...fields })
    } else {
      const message = `a download failed; consumers retry: ${error.message}`
      this.#remind('', 'warn', message, { event: 'remote_download_failed', ...fields })
    }
  }

  cutTaken(durationMs: number, bytes: number): void {
    this.#cells.backupCutDuration.child(this.#backend).observe(durationMs / 1000)
    this.#cells.remoteUploadedBytes.child('cut').add(bytes)
    this.#succeeded('cut')
  }

  cutFailed(error: Error): void {
    this.#cells.remoteFailures.child('cut').add(1)
    this.#failed('cut', error)
  }

  collected(count: number, bytes: number): void {
    this.#cells.remoteCollectedObjects.child(this.#backend).add(count)
    this.#cells.remoteCollectedBytes.child(this.#backend).add(bytes)
    this.#succeeded('collect')
  }

  collectFailed(error: Error): void {
    this.#cells.remoteFailures.child('collect').add(1)
    // The collector compares the retained cuts with the store, so it finds corrupt cuts and missing packs.
    const kind = kindOf(error)
    if (kind === 'corrupt' || kind === 'not-found') this.#cells.remoteCorruptions.child(kind).add(1)
    this.#failed('collect', error)
  }

  #failed(task: Task, error: Error, partition?: ProbedPartition): void {
    const { event, message } = TASKS[task].failed
    const fields = { event, reason: kindOf(error), topic: partition?.topic, partition: partition?.index }
    // A recovery is logged only after a logged failure, so a flapping store writes two lines a minute.
    if (this.#remind(fields.reason ?? '', 'warn', `${message}: ${error.message}`, fields))
      this.#failing.set(task, nameOf(partition))
  }

  /** Logs a recovery. An upload counts only if it belongs to the partition that failed. */
  #succeeded(task: Task, partition?: ProbedPartition): void {
    if (this.#failing.get(task) !== nameOf(partition)) return
    this.#failing.delete(task)
    const { event, message } = TASKS[task].resumed
    this.#log.info(message, { event, topic: partition?.topic, partition: partition?.index })
  }

  #remind(key: string, level: LogLevel, message: string, fields: LogFields & { readonly event: string }): boolean {
    return this.#repeated.remind(`${fields.event} ${key}`, { log: this.#log, level, message, fields })
  }
}

function kindOf(error: Error): StoreError['kind'] | undefined {
  return (error as Partial<StoreError>).kind
}

function nameOf(partition: ProbedPartition | undefined): string {
  return partition === undefined ? '' : `${partition.topic}-${partition.index}`
}
