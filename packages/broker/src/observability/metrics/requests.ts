// Metrics of Kafka requests by API: count, latency, size, errors and the waits of delayed requests.
import { assert } from '@streambus/base'
import type { BrokerMetrics, Counter, Gauge, Histogram } from '@streambus/metrics'
import type { FieldSpec } from '@streambus/protocol'
import type { ConfigValues } from '../../config/schema.ts'
import type { ParseErrorReason, RequestReporter, TrackedRequest } from '../../net/pipeline/request-reporter.ts'
import { activeMsOf, completionPhaseOf, type Phase } from '../request-phases.ts'
import { seriesByLabel } from '../telemetry.ts'
import { classifyError, compileErrorWalk, type ErrorClass, type ErrorWalk } from './response-errors.ts'

/** The parts of a Kafka API definition that the metrics need. */
export interface MeasuredApi {
  readonly key: number
  readonly name: string
  readonly accepted: { readonly min: number; readonly max: number }
  readonly response: { readonly fields: readonly FieldSpec[] }
}

/** The latency thresholds for slow requests and SLOs. */
export type RequestLimits = Pick<ConfigValues, 'slow.request.ms' | 'slo.produce.latency.ms' | 'slo.fetch.latency.ms'>

export interface RequestBinding {
  /** The APIs that have a handler. Reporting a request of any other API is a bug. */
  readonly apis: Iterable<MeasuredApi>
  /** The effective settings, dynamic ones included. */
  readonly limits: () => RequestLimits
  /** Receives the wait times of delayed requests. */
  readonly waits: WaitReporter
  /** Called for a response with errors, before any other reporter's `finished`. `serverError` is 0 without one. */
  readonly onError?: (request: TrackedRequest, firstError: number, serverError: number) => void
}

const WAIT_OF_API: Readonly<Record<string, WaitOperation>> = {
  Produce: 'produce',
  Fetch: 'fetch',
  ShareFetch: 'share_fetch',
  JoinGroup: 'join',
  SyncGroup: 'sync'
}
const FETCH_FOLLOWER = 'FetchFollower'

/** The `api` label. As in Kafka, fetches of consumers and of followers have separate series. */
export function apiLabel(name: string, isFollower = false): string {
  if (name !== 'Fetch') return name
  return isFollower ? FETCH_FOLLOWER : 'FetchConsumer'
}

export function isFromBroker({ session }: TrackedRequest): boolean {
  return typeof session.brokerId === 'number'
}

/** The APIs with their own phase histograms, which cost 18 series for each of the six phases. */
const APIS_WITH_PHASE_HISTOGRAMS: ReadonlySet<string> = new Set(['Produce', 'Fetch', 'OffsetCommit'])

const PARSE_ERRORS: Record<ParseErrorReason, string> = {
  malformed: 'malformed',
  'unknown-api': 'unknown_api',
  'unsupported-version': 'unsupported_version'
}

interface SliMetrics {
  /** The broker-wide histogram of produce latency or fetch latency. */
  readonly latency: Histogram
  readonly available: { readonly good: Counter; readonly bad: Counter }
  readonly fast: { readonly good: Counter; readonly bad: Counter }
  readonly thresholdMs: (limits: RequestLimits) => number
}

/** The metrics of one request phase of one API. */
class PhaseMetrics {
  readonly #totalSeconds: Counter
  readonly #histogram: Histogram

  constructor(time: Counter, seconds: Histogram) {
    this.#totalSeconds = time
    this.#histogram = seconds
  }

  spent(ms: number): void {
    const seconds = ms > 0 ? ms / 1000 : 0
    this.#totalSeconds.value += seconds
    this.#histogram.observe(seconds)
  }
}

/** The metrics of one API. Series by version and by error are created on first use, all others in advance. */
class ApiMetrics {
  readonly duration: Histogram
  readonly inFlight: Gauge
  readonly failures: Counter
  readonly slow: Counter
  /** Counts the per-topic, per-partition or per-group results in responses. `bad` means a server error. */
  readonly results: { readonly good: Counter; readonly bad: Counter }
  readonly requestSize: Histogram
  readonly responseSize: Histogram
  readonly completionPhase: Phase
  /** The metrics of each phase. Use literal property names: a computed key costs more than the update itself. */
  readonly phases: Readonly<Record<Phase, PhaseMetrics>>
  readonly waitOperation: WaitOperation | null
  readonly walk: ErrorWalk
  readonly sli: SliMetrics | null
  readonly #name: string
  readonly #cells: BrokerMetrics['cells']
  readonly #versions: (Counter | undefined)[] = []
  readonly #errors = new Map<number, { readonly counter: Counter; readonly errorClass: ErrorClass }>()
  /** The first error code and the first server error code of the last response; 0 if it had none. */
  firstError = 0
  serverError = 0
  /** The last response had a top-level error, so the request was rejected as a whole. */
  isRejected = false
  /** The numbers of good and bad results in the last response. */
  goodCount = 0
  badCount = 0

  readonly #visitErrorCode = (code: number, isNested: boolean): void => {
    if (code !== 0 && this.#countError(code, isNested) === 'server') this.badCount++
    else if (isNested) this.goodCount++
  }

  constructor(cells: BrokerMetrics['cells'], { name, response }: MeasuredApi, label: string) {
    const isFollower = label === FETCH_FOLLOWER
    this.#name = label
    this.#cells = cells
    this.duration = cells.requestDuration.child(label)
    this.inFlight = cells.requestsInFlight.child(label)
    this.failures = cells.requestFailures.child(label)
    this.slow = cells.slowRequests.child(label)
    const { requestResults } = cells
    this.results = { good: requestResults.child(label, 'good'), bad: requestResults.child(label, 'bad') }
    this.requestSize = cells.requestSize.child(label)
    this.responseSize = cells.responseSize.child(label)
    this.completionPhase = completionPhaseOf(name)
    this.waitOperation = isFollower ? null : (WAIT_OF_API[name] ?? null)
    this.walk = compileErrorWalk(response.fields)
    this.sli = isFollower ? null : sliMetricsOf(cells, name)
    const histogramLabel = APIS_WITH_PHASE_HISTOGRAMS.has(name) ? label : 'other'
    const phaseCells = (phaseName: Phase) =>
      new PhaseMetrics(
        cells.requestPhaseTime.child(label, phaseName),
        cells.requestPhase.child(histogramLabel, phaseName)
      )
    this.phases = {
      queue: phaseCells('queue'),
      local: phaseCells('local'),
      commit: phaseCells('commit'),
      remote: phaseCells('remote'),
      response_queue: phaseCells('response_queue'),
      send: phaseCells('send')
    }
  }

  version(version: number): Counter {
    return (this.#versions[version] ??= this.#cells.requestVersions.child(this.#name, String(version)))
  }

  /** Counts the error codes and the results of a response. Returns whether it has an error. */
  countErrors(response: object): boolean {
    this.goodCount = 0
    this.badCount = 0
    this.firstError = 0
    this.serverError = 0
    this.isRejected = false
    this.walk(response, this.#visitErrorCode)
    return this.firstError !== 0
  }

  #countError(code: number, isNested: boolean): ErrorClass {
    const { counter, errorClass } = this.#errors.get(code) ?? this.#createErrorSeries(code)
    counter.value++
    if (this.firstError === 0) this.firstError = code
    if (this.serverError === 0 && errorClass === 'server') this.serverError = code
    if (!isNested) this.isRejected = true
    return errorClass
  }

  #createErrorSeries(code: number): { readonly counter: Counter; readonly errorClass: ErrorClass } {
    const { name, errorClass } = classifyError(code)
    const errorSeries = { counter: this.#cells.requestErrors.child(this.#name, name, errorClass), errorClass }
    this.#errors.set(code, errorSeries)
    return errorSeries
  }
}

/** The metrics of all APIs, indexed by API key so that a request needs no lookup by name. */
class ApiTable {
  readonly #cells: BrokerMetrics['cells']
  readonly #bySlot: ApiMetrics[] = []
  readonly #fetchApi: MeasuredApi | null = null
  readonly #followerSlot: number

  constructor(cells: BrokerMetrics['cells'], apis: Iterable<MeasuredApi>) {
    this.#cells = cells
    for (const api of apis) {
      this.#bySlot[api.key] = new ApiMetrics(cells, api, apiLabel(api.name))
      if (api.name === 'Fetch') this.#fetchApi = api
    }
    this.#followerSlot = this.#bySlot.length
  }

  slotOf(request: TrackedRequest): number {
    const fetchApi = this.#fetchApi
    if (request.apiKey !== fetchApi?.key || !isFromBroker(request)) return request.apiKey
    // Created on first use: a single broker has no followers.
    this.#bySlot[this.#followerSlot] ??= new ApiMetrics(this.#cells, fetchApi, FETCH_FOLLOWER)
    return this.#followerSlot
  }

  at(slot: number): ApiMetrics {
    const api = this.#bySlot[slot]
    assert(api !== undefined, 'a request that reached a handler belongs to a known API')
    return api
  }
}

export function bindRequests(
  metrics: BrokerMetrics,
  { apis, limits, waits, onError }: RequestBinding
): RequestReporter {
  const { cells } = metrics
  const apiTable = new ApiTable(cells, apis)
  const parseErrors = seriesByLabel(Object.values(PARSE_ERRORS), reason => cells.requestParseErrors.child(reason))
  const finishedRows = new MeasurementBuffer(10, (numbers, at) =>
    recordFinished(apiTable.at(numbers[at] as number), numbers, at)
  )
  const sentRows = new MeasurementBuffer(3, (numbers, at) => {
    const { phases } = apiTable.at(numbers[at] as number)
    phases.response_queue.spent(numbers[at + 1] as number)
    phases.send.spent(numbers[at + 2] as number)
  })
  metrics.beforeRender(() => {
    finishedRows.flush()
    sentRows.flush()
  })
  return {
    trailingBytes: ({ api }) => cells.requestSurplus.child(apiLabel(api)).add(1),
    rejected: reason => parseErrors[PARSE_ERRORS[reason]]?.add(1),
    started(request, body) {
      apiTable.at(apiTable.slotOf(request)).inFlight.add(1)
      request.session.client?.requested(request.apiKey, request.clientId, body)
    },
    finished(request, response) {
      const slot = apiTable.slotOf(request)
      const api = apiTable.at(slot)
      api.inFlight.add(-1)
      const hasErrors = api.countErrors(response)
      bufferFinished(api, slot, request, finishedRows)
      recordLatency(api, request, limits())
      if (hasErrors) onError?.(request, api.firstError, api.serverError)
      reportWait(waits, api, request)
      request.session.client?.responded(request.apiKey, response, api.firstError, request)
    },
    failed(request) {
      const api = apiTable.at(apiTable.slotOf(request))
      api.inFlight.add(-1)
      api.failures.add(1)
      api.results.bad.add(1)
      api.sli?.available.bad.add(1)
    },
    sent(request, flushedMs, sentMs) {
      const { numbers } = sentRows
      const rowStart = sentRows.next()
      numbers[rowStart] = apiTable.slotOf(request)
      numbers[rowStart + 1] = flushedMs - request.readyMs
      numbers[rowStart + 2] = sentMs - flushedMs
    }
  }
}

function bufferFinished(api: ApiMetrics, slot: number, request: TrackedRequest, rows: MeasurementBuffer): void {
  const { apiVersion, arrivedMs, receivedMs, handledMs, parkedMs, readyMs } = request
  const { numbers } = rows
  const rowStart = rows.next()
  numbers[rowStart] = slot
  numbers[rowStart + 1] = apiVersion
  numbers[rowStart + 2] = receivedMs - arrivedMs
  numbers[rowStart + 3] = handledMs - receivedMs
  numbers[rowStart + 4] = parkedMs
  numbers[rowStart + 5] = readyMs - handledMs - parkedMs
  numbers[rowStart + 6] = request.requestBytes
  numbers[rowStart + 7] = request.responseBytes
  numbers[rowStart + 8] = api.goodCount
  numbers[rowStart + 9] = api.badCount
}

/** Updates the metrics from one row that `bufferFinished` has written. */
function recordFinished(api: ApiMetrics, numbers: Float64Array, at: number): void {
  const column = (index: number): number => numbers[at + index] as number
  const localMs = column(3)
  const parkedMs = column(4)
  const completionMs = column(5)
  const { phases, completionPhase } = api
  api.version(column(1)).value++
  api.duration.observe((localMs + parkedMs + completionMs) / 1000)
  phases.queue.spent(column(2))
  phases.local.spent(completionPhase === 'local' ? localMs + completionMs : localMs)
  if (completionPhase === 'commit') phases.commit.spent(completionMs)
  else if (completionPhase === 'remote') phases.remote.spent(completionMs)
  if (parkedMs > 0) phases.remote.spent(parkedMs)
  api.requestSize.observe(column(6))
  if (column(7) > 0) api.responseSize.observe(column(7))
  const goodCount = column(8)
  const badCount = column(9)
  api.sli?.available.good.add(goodCount)
  api.sli?.available.bad.add(badCount)
  // A response without nested results counts as one result.
  api.results.good.add(goodCount + badCount === 0 ? 1 : goodCount)
  api.results.bad.add(badCount)
}

function recordLatency(api: ApiMetrics, request: TrackedRequest, limits: RequestLimits): void {
  const activeMs = activeMsOf(request, api.completionPhase)
  if (activeMs > limits['slow.request.ms']) api.slow.add(1)
  if (api.sli === null || isFromBroker(request)) return
  if (!api.isRejected) api.sli.latency.observe(Math.max(0, activeMs) / 1000)
  const { good, bad } = api.sli.fast
  if (activeMs <= api.sli.thresholdMs(limits)) good.add(1)
  else bad.add(1)
}

/** Reports how long a request was delayed. For a long poll, this excludes the read that follows the wait. */
function reportWait(waits: WaitReporter, api: ApiMetrics, request: TrackedRequest): void {
  if (api.waitOperation === null) return
  const { handledMs, parkedMs, readyMs, waitResult } = request
  const waitedMs = readyMs - handledMs
  if (waitResult !== null)
    waits.waited(api.waitOperation, api.waitOperation === 'produce' ? waitedMs : parkedMs, waitResult)
  else if (api.completionPhase === 'remote' && waitedMs > 0) {
    waits.waited(api.waitOperation, waitedMs, api.firstError === 0 ? 'satisfied' : 'expired')
  }
}

function sliMetricsOf(cells: BrokerMetrics['cells'], name: string): SliMetrics | null {
  const isProduce = name === 'Produce' || name === 'AddJobs'
  if (!isProduce && name !== 'Fetch') return null
  const sliPrefix = isProduce ? 'produce' : 'fetch'
  const sliCounters = (sli: string) => seriesByLabel(['good', 'bad'], result => cells.sliEvents.child(sli, result))
  return {
    latency: isProduce ? cells.produceLatency : cells.consumeLatency,
    available: sliCounters(`${sliPrefix}_availability`),
    fast: sliCounters(`${sliPrefix}_latency`),
    thresholdMs: isProduce ? limits => limits['slo.produce.latency.ms'] : limits => limits['slo.fetch.latency.ms']
  }
}

const BUFFERED_ROWS = 256

/**
 * Buffers measurements as rows of numbers, and records them in batches. Updating a dozen metrics per request misses the
 * CPU cache for each of them. Rows are contiguous in memory, and while a batch is flushed, the metrics stay in the
 * cache from one row to the next.
 */
export class MeasurementBuffer {
  /** The buffered rows. `next` returns the index at which to write a row. */
  readonly numbers: Float64Array
  readonly #columnCount: number
  readonly #recordRow: (numbers: Float64Array, at: number) => void
  #usedLength = 0

  constructor(columnCount: number, recordRow: (numbers: Float64Array, at: number) => void) {
    this.numbers = new Float64Array(BUFFERED_ROWS * columnCount)
    this.#columnCount = columnCount
    this.#recordRow = recordRow
  }

  /** Reserves a row and returns its start index. The caller must write every column. */
  next(): number {
    if (this.#usedLength === this.numbers.length) this.flush()
    const rowStart = this.#usedLength
    this.#usedLength += this.#columnCount
    return rowStart
  }

  /** Flushes the buffered rows. Call before the metrics are read. */
  flush(): void {
    for (let at = 0; at < this.#usedLength; at += this.#columnCount) this.#recordRow(this.numbers, at)
    this.#usedLength = 0
  }
}

/** The kinds of delayed requests, which Kafka keeps in its purgatories. */
export type WaitOperation = 'produce' | 'fetch' | 'share_fetch' | 'join' | 'sync'

export interface WaitReporter {
  /** `expired` means that the request timed out before its condition was met. */
  waited(operation: WaitOperation, waitedMs: number, result: 'satisfied' | 'expired'): void
}

export const SILENT_WAIT_REPORTER: WaitReporter = { waited() {} }

/** A request of these APIs that is still in flight between two event loop turns counts as delayed. */
const API_OF_WAIT: Record<WaitOperation, string> = {
  produce: 'Produce',
  fetch: 'FetchConsumer',
  share_fetch: 'ShareFetch',
  join: 'JoinGroup',
  sync: 'SyncGroup'
}
const OPERATIONS = Object.keys(API_OF_WAIT) as WaitOperation[]

type PartitionWaitCounts = { readonly fetch: number; readonly produce: number }

/** Reports delayed requests. `waitCounts` yields the number of requests that wait on each partition. */
export function bindWaits(
  metrics: BrokerMetrics,
  waitCounts: () => Iterable<PartitionWaitCounts> = () => []
): WaitReporter {
  const { cells } = metrics
  const byOperation = seriesByLabel(OPERATIONS, operation => ({
    wait: cells.purgatoryWait.child(operation),
    satisfied: cells.purgatoryCompleted.child(operation, 'satisfied'),
    expired: cells.purgatoryCompleted.child(operation, 'expired')
  }))
  metrics.beforeRender(() => {
    for (const operation of OPERATIONS) {
      cells.purgatorySize.child(operation).set(cells.requestsInFlight.child(API_OF_WAIT[operation]).value)
    }
    collectWatchKeys(metrics, waitCounts())
  })
  return {
    waited(operation, waitedMs, result) {
      const { wait, [result]: counter } = byOperation[operation]
      wait.observe(Math.max(0, waitedMs) / 1000)
      counter.add(1)
    }
  }
}

function collectWatchKeys({ cells }: BrokerMetrics, waitCounts: Iterable<PartitionWaitCounts>): void {
  const keys = { fetch: 0, produce: 0 }
  for (const { fetch, produce } of waitCounts) {
    keys.fetch += fetch
    keys.produce += produce
  }
  cells.purgatoryWatchKeys.child('fetch').set(keys.fetch)
  cells.purgatoryWatchKeys.child('produce').set(keys.produce)
}
