// Applies the diagnosis rules to what this broker owns, so that only findings travel to the active controller.

import { PERIODIC_SLICE_MS, SharedResult, slicedResult, waitAtMost } from '@streambus/base/scheduling'
import {
  type BrokerFacts,
  type BrokerSignals,
  brokerFindings,
  type CopyRates,
  type DirectorySignals,
  fullInMs,
  limitPerCause,
  type Observation,
  type Subject
} from '@streambus/diagnosis'
import type { BrokerMetrics } from '@streambus/metrics'
import type { ConfigValues } from '../../config/schema.ts'
import { degradedPartitions } from '../../metadata/partition-filters.ts'
import type { Replica } from '../../replica/replica.ts'
import { clientListeners } from '../broker-view.ts'
import type { LocalParts } from '../local-view.ts'
import { LocalFacts, type LocalFactsOptions } from './local-facts.ts'
import { ReaderFindings, type ReaderFindingsOptions, type ReaderParts } from './reader-findings.ts'
import { SampleWindow } from './sample-window.ts'

const WINDOW_MS = 10_000
const FORECAST_WINDOW_MS = 3_600_000
/** Limits the cost of scanning: the next scan waits this long per group and per partition, so 10 s after 5,000 rows. */
const SCAN_PAUSE_MS_PER_ROW = 2
const SCAN_PAUSE_MS_MAX = 30_000
/** A report waits this long for a scan, and then uses the previous one unless that is stale. */
const SCAN_WAIT_MS = 1_000
const SCAN_STALE_MS = 60_000
/** Reading the clock after each replica would take longer than the check. */
const REPLICAS_PER_STEP = 100

export type DiagnosisParts = Pick<LocalParts, 'controller' | 'partitions' | 'quorum' | 'peers' | 'settingsOf'> &
  ReaderParts

export interface FindingsReport {
  readonly findings: readonly Observation[]
  readonly omitted: number
  /** False if the findings of some groups may be missing. */
  readonly isComplete: boolean
}

export interface LocalFindingsOptions extends ReaderFindingsOptions, LocalFactsOptions {
  readonly running: () => DiagnosisParts | null
  readonly metrics: BrokerMetrics
  readonly settings: () => Pick<
    ConfigValues,
    'follower.replication.throttled.rate' | 'max.connections' | 'max.connections.per.ip'
  >
  /** The health checks that do not write to the disk. */
  readonly checks: () => Promise<BrokerSignals['checks']>
  /** Why the latest test write to a log directory failed, or null. */
  readonly writeError: (path: string) => string | null
  /** The findings of subsystems that diagnose themselves. */
  readonly otherFindings?: () => readonly Observation[]
  readonly onError: (error: Error) => void
}

type Counters = Record<
  'fsyncs' | 'fsyncSeconds' | 'ticks' | 'delaySeconds' | 'requests' | 'bytesIn' | 'bytesOut' | 'copied' | Rejections,
  number
>
type Rejections = 'rejected' | 'rejectedPerIp' | 'rejectedForFiles'

export class LocalFindings {
  readonly #options: LocalFindingsOptions
  readonly #counters = new SampleWindow<Counters>(WINDOW_MS)
  readonly #freeBytes = new SampleWindow<readonly (number | null)[]>(FORECAST_WINDOW_MS)
  readonly #copySizes = new SampleWindow<ReadonlyMap<string, { leader: number; own: number }>>(WINDOW_MS)
  readonly #readers: ReaderFindings
  readonly #facts: LocalFacts
  #copyRates: CopyRates | undefined
  readonly #scanning: SharedResult<void>
  #scan = { ...limitPerCause([]), atMs: -Infinity, pauseMs: 0 }

  constructor(options: LocalFindingsOptions) {
    this.#options = options
    this.#readers = new ReaderFindings(options)
    this.#facts = new LocalFacts(options)
    const compute = (): Promise<void> => this.#scanCoordinators().catch(options.onError)
    this.#scanning = new SharedResult({ clock: options.clock, ttlMs: 0, compute })
  }

  facts(): BrokerFacts | null {
    const parts = this.#options.running()
    return parts && this.#facts.report(parts.partitions)
  }

  readerFacts(subjects: readonly Subject[]): string[][] | null {
    const nowMs = this.#options.running()?.peers.clock.wallMs()
    return nowMs === undefined ? null : subjects.map(each => this.#readers.factsOf(each, nowMs))
  }

  async report(): Promise<FindingsReport | null> {
    const { clock, view, checks, running } = this.#options
    const parts = running()
    if (parts === null) return null
    const faults = await slicedResult(clock, faultSteps(parts.partitions.all()), PERIODIC_SLICE_MS)
    const signals = this.#signals(parts, await checks(), faults)
    if (clock.monotonicMs() >= this.#scan.atMs + this.#scan.pauseMs) {
      await waitAtMost(clock, SCAN_WAIT_MS, this.#scanning.get())
    }
    const copyRates = this.#copyRates
    const outpaced = copyRates && { copyRates, stalledCopies: [...replicasBeingAdded(parts, view.brokerId)] }
    const ownFindings = [...brokerFindings({ ...signals, ...outpaced }), ...(this.#options.otherFindings?.() ?? [])]
    const { findings, omitted, atMs } = this.#scan
    if (clock.monotonicMs() - atMs > SCAN_STALE_MS) return { findings: ownFindings, omitted: 0, isComplete: false }
    return { findings: [...ownFindings, ...findings], omitted, isComplete: view.coordinator().loading === 0 }
  }

  async #scanCoordinators(): Promise<void> {
    const { clock } = this.#options
    const [{ findings, rows }] = await Promise.all([this.#readers.scan(), this.#measureCopies()])
    const pauseMs = Math.min(SCAN_PAUSE_MS_MAX, rows * SCAN_PAUSE_MS_PER_ROW)
    this.#scan = { ...limitPerCause(findings), atMs: clock.monotonicMs(), pauseMs }
  }

  /** Compares the growth of the replicas that are being added to this broker with that of their leaders' logs. */
  async #measureCopies(): Promise<void> {
    const { view, clock, running, settings } = this.#options
    const parts = running()
    // Ignore the moves of the balancer, which raises its own throttle until they catch up.
    const copies =
      parts?.controller.image.balance.moves.length === 0 ? [...replicasBeingAdded(parts, view.brokerId)] : []
    const queries = copies.map(({ topic, index }) => ({ topic, partition: index, group: '', committedOffset: -1 }))
    const leaders =
      queries.length > 0 ? await parts?.lag?.backlogs.measure(queries, { withAges: false, budgetMs: 0 }) : []
    const sizes = new Map<string, { leader: number; own: number }>()
    const nowMs = clock.monotonicMs()
    const earlier = this.#copySizes.add(nowMs, sizes)
    const seconds = (nowMs - (earlier?.atMs ?? nowMs)) / 1000
    let written = 0
    let copied = 0
    for (const [position, { topic, index, sizeBytes: own }] of copies.entries()) {
      const key = `${topic}-${index}`
      const leader = leaders?.[position]?.sizeBytes
      if (leader === undefined) continue
      const before = earlier?.value.get(key) ?? { leader, own }
      sizes.set(key, { leader, own })
      written += (leader - before.leader) / seconds
      copied += Math.max(0, own - before.own) / seconds
    }
    this.#copyRates = undefined
    if (!(written > 0)) return
    // Compare with the throttle too, because one large batch lets a throttled replica exceed it for a moment.
    const throttle = settings()['follower.replication.throttled.rate']
    if (written >= Math.min(copied, throttle)) this.#copyRates = { written, copied, throttle }
  }

  #signals(parts: DiagnosisParts, checks: BrokerSignals['checks'], { corrupt, withheld }: Faults): BrokerSignals {
    const { view, clock, metrics } = this.#options
    const copies = [...replicasBeingAdded(parts, view.brokerId)]
    const now: Counters = { ...countersOf(metrics), copied: copies.reduce((sum, { endOffset }) => sum + endOffset, 0) }
    const nowMs = clock.monotonicMs()
    const { value: earlier = now, atMs = nowMs } = this.#counters.add(nowMs, now) ?? {}
    const increase = (name: keyof Counters): number => now[name] - earlier[name]
    const meanMs = (seconds: keyof Counters, count: keyof Counters): number | null =>
      increase(count) === 0 ? null : (1000 * increase(seconds)) / increase(count)
    const fsyncMs = meanMs('fsyncSeconds', 'fsyncs')
    const loopDelayMs = meanMs('delaySeconds', 'ticks')
    if (nowMs > atMs) {
      const rate = (name: keyof Counters) => (metrics.isEnabled ? (1000 * increase(name)) / (nowMs - atMs) : null)
      const rates = {
        requestsPerSecond: rate('requests'),
        bytesInPerSecond: rate('bytesIn'),
        bytesOutPerSecond: rate('bytesOut')
      }
      const connections = metrics.isEnabled ? metrics.cells.brokerConnections.value : null
      this.#facts.record({ ...rates, connections, fsyncMs, loopDelayMs }, parts.partitions)
    }
    const isShort = increase('rejected') > 0 || checks.some(({ name, state }) => name === 'network' && state !== 'ok')
    return {
      id: view.brokerId,
      directories: this.#directories(),
      checks,
      fsyncMs,
      loopDelayMs,
      rejectedConnections: increase('rejected'),
      connectionLimits: isShort ? this.#connectionLimits(increase) : undefined,
      stalledCopies: increase('copied') === 0 ? copies : [],
      hasSoleCorruptReplica: withheld.length > 0,
      corrupt: [...view.offlinePartitions(), ...corrupt, ...withheld].map(({ topic, index }) => {
        const leader = parts.controller.image.topicByName(topic)?.partitions[index]?.leader
        return { topic, index, isLeader: leader === view.brokerId }
      })
    }
  }

  #connectionLimits(increase: (name: Rejections) => number): BrokerSignals['connectionLimits'] {
    const { view, settings } = this.#options
    const { 'max.connections': configured, 'max.connections.per.ip': perIp } = settings()
    const total = Math.min(configured, ...clientListeners(view.listeners()).map(each => each.connectionsMax))
    return {
      total,
      isFromOpenFiles: total < configured || increase('rejectedForFiles') > 0,
      perIp: increase('rejectedPerIp') > increase('rejected') / 2 ? perIp : null
    }
  }

  #directories(): DirectorySignals[] {
    const { view, clock, writeError } = this.#options
    const directories = view.logDirectories()
    const nowMs = clock.monotonicMs()
    const free = directories.map(({ space }) => space?.availableBytes ?? null)
    const earlier = this.#freeBytes.add(nowMs, free)
    return directories.map(({ path, error, refusal, warning, isStalled }, index) => {
      const freeBytes = free[index] ?? null
      return {
        path,
        refusal,
        warning,
        isStalled,
        error: error ?? (isStalled ? null : writeError(path)),
        freeBytes,
        fullInMs:
          earlier && fullInMs({ times: [earlier.atMs, nowMs], values: [earlier.value[index] ?? null, freeBytes] })
      }
    })
  }
}

interface Faults {
  readonly corrupt: Replica[]
  /** The sole replicas that withhold corrupt records. */
  readonly withheld: Replica[]
}

function* faultSteps(replicas: Iterable<Replica>): Generator<void, Faults> {
  const faults: Faults = { corrupt: [], withheld: [] }
  let count = 0
  for (const replica of replicas) {
    const { withheldUntilOffset } = replica
    if (replica.corruption !== null) faults.corrupt.push(replica)
    if (withheldUntilOffset >= 0 && withheldUntilOffset > replica.log.logStartOffset && replica.isSoleReplica)
      faults.withheld.push(replica)
    if (++count % REPLICAS_PER_STEP === 0) yield
  }
  return faults
}

function countersOf({ cells }: BrokerMetrics): Omit<Counters, 'copied'> {
  const rejections = [...cells.connectionsRejected.children()]
  const rejected = (reason?: string): number =>
    rejections.reduce(
      (sum, { labels, cell }) => sum + (reason === undefined || labels['reason'] === reason ? cell.value : 0),
      0
    )
  return {
    fsyncs: cells.logFlush.count,
    fsyncSeconds: cells.logFlush.sum,
    ticks: cells.eventLoopDelay.count,
    delaySeconds: cells.eventLoopDelay.sum,
    requests: cells.networkRequests.value,
    bytesIn: cells.networkBytesIn.value,
    bytesOut: cells.networkBytesOut.value,
    rejected: rejected(),
    rejectedPerIp: rejected('per_ip'),
    rejectedForFiles: rejected('descriptors')
  }
}

function* replicasBeingAdded(
  { controller, partitions }: DiagnosisParts,
  brokerId: number
): Generator<{ topic: string; index: number; endOffset: number; sizeBytes: number }> {
  for (const image of controller.image.topics()) {
    const { name: topic } = image
    for (const { index, adding, isr, leader } of degradedPartitions(image)) {
      if (leader < 0 || adding?.includes(brokerId) !== true || isr.includes(brokerId)) continue
      const log = partitions.find(topic, index)?.log
      yield { topic, index, endOffset: log?.logEndOffset ?? 0, sizeBytes: log?.sizeBytes ?? 0 }
    }
  }
}
