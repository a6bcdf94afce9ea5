// The list of topics with what they hold, what arrives, and who reads them.
import type { BrokerFacts, GroupFacts, PartitionFacts, SettingFacts, TopicFacts } from './broker-facts.ts'
import { bootstrapOf } from './cluster.ts'
import { ROWS_MAX } from './groups.ts'
import { type ScanHost, turnsOf } from './turns.ts'

export interface TopicReader {
  readonly id: string
  readonly lag: number
  readonly lagSeconds: number | null
}

export interface TopicRow {
  readonly name: string
  readonly isInternal: boolean
  readonly partitions: number
  /** Partitions without a log that can be used here. */
  readonly offline: number
  readonly size: number
  /** Between the first and the last offset: compaction may have removed some. */
  readonly records: number
  /** Records per second since the last look, and bytes by which it has grown; null at the first. */
  readonly rate: number | null
  readonly growth: number | null
  readonly lastAppendMs: number
  readonly groups: readonly TopicReader[]
}

export interface TopicPage extends TopicRow {
  /** Where clients find the broker: host:port. */
  readonly bootstrap: string
  readonly logs: readonly {
    readonly partition: number
    readonly leader: number
    readonly replicas: readonly number[]
    readonly isr: readonly number[]
    /** Only other brokers have it. */
    readonly isElsewhere: boolean
    /** Null: its log is elsewhere, or cannot be used. */
    readonly log: {
      readonly start: number
      readonly end: number
      readonly size: number
      readonly lastAppendMs: number
    } | null
  }[]
  readonly settings: readonly {
    readonly name: string
    readonly value: string | null
    /** The topic has a value of its own. */
    readonly isOwn: boolean
    /** What it would be, or is, without; under the name that gives it, which may count in another unit. */
    readonly inherited: { readonly name: string; readonly value: string | null } | null
    readonly text: string
  }[]
}

export interface TopicList {
  readonly topics: readonly TopicRow[]
  readonly found: number
  readonly total: number
  /** Of all topics together. */
  readonly size: number
}

export const TOPIC_ORDERS = ['name', 'size', 'rate', 'records'] as const
export type TopicOrder = (typeof TOPIC_ORDERS)[number]

/** A rate over less time jumps. */
const RATE_SPAN_MS_MIN = 2_000

/** Of all partitions together. */
interface Extent {
  readonly end: number
  readonly size: number
}

type Rates = Pick<TopicRow, 'rate' | 'growth'>
const NO_RATES: Rates = { rate: null, growth: null }

/** What arrived in each topic between two looks. Costs nothing while nobody looks. */
class TopicRates {
  #extents: ReadonlyMap<string, Extent> = new Map()
  #atMs = Number.NEGATIVE_INFINITY
  #rates: ReadonlyMap<string, Rates> = new Map()

  look(nowMs: number, extents: ReadonlyMap<string, Extent>): ReadonlyMap<string, Rates> {
    const spanMs = nowMs - this.#atMs
    if (spanMs < RATE_SPAN_MS_MIN) return this.#rates
    const before = this.#extents
    const perSecond = (now: number, then: number): number => (Math.max(0, now - then) / spanMs) * 1000
    this.#rates = new Map(
      [...extents].flatMap(([name, { end, size }]) => {
        const last = before.get(name)
        return last === undefined
          ? []
          : [[name, { rate: perSecond(end, last.end), growth: perSecond(size, last.size) }] as const]
      })
    )
    this.#extents = extents
    this.#atMs = nowMs
    return this.#rates
  }
}

export interface TopicSources extends ScanHost {
  readonly facts: BrokerFacts
  /** All settings of a topic with these of its own. */
  readonly topicSettings: (own: ReadonlyMap<string, string>, topic: string) => readonly SettingFacts[]
}

export class Topics {
  readonly #facts: BrokerFacts
  readonly #host: ScanHost
  readonly #settings: (own: ReadonlyMap<string, string>, topic: string) => readonly SettingFacts[]
  readonly #rates = new TopicRates()

  constructor(sources: TopicSources) {
    this.#facts = sources.facts
    this.#host = sources
    this.#settings = sources.topicSettings
  }

  async list({ find, order }: { readonly find: string; readonly order: TopicOrder }): Promise<TopicList> {
    const readers = readersOf(await this.#facts.groups())
    const all: TopicFacts[] = []
    const rest = turnsOf(this.#host)
    for (const name of this.#facts.topicNames()) {
      const topic = this.#facts.topic(name)
      if (topic !== null) all.push(topic)
      await rest()
    }
    const rates = this.#rates.look(this.#host.monotonicMs(), new Map(all.map(topic => [topic.name, extentOf(topic)])))
    const wanted = find.toLowerCase()
    const rows: TopicRow[] = []
    let size = 0
    for (const topic of all) {
      const { name } = topic
      size += extentOf(topic).size
      if (name.toLowerCase().includes(wanted))
        rows.push(this.#row(topic, rates.get(name) ?? NO_RATES, readers.get(name) ?? []))
      await rest()
    }
    return { topics: rows.toSorted(by(order)).slice(0, ROWS_MAX), found: rows.length, total: all.length, size }
  }

  async page(name: string): Promise<TopicPage | null> {
    const topic = this.#facts.topic(name)
    if (topic === null) return null
    const readers = readersOf(await this.#facts.groups()).get(name) ?? []
    const settings = this.#settings(topic.configs, name).map(({ name: setting, value, documentation, synonyms }) => {
      const isOwn = topic.configs.has(setting)
      return {
        name: setting,
        value,
        isOwn,
        inherited: synonyms[isOwn ? 1 : 0] ?? null,
        text: documentation ?? ''
      }
    })
    const bootstrap = bootstrapOf(this.#facts)
    const logs = topic.partitions.map(partition => logOf(partition, this.#facts.brokerId))
    return { ...this.#row(topic, NO_RATES, readers), bootstrap, logs, settings }
  }

  #row({ name, isInternal, partitions }: TopicFacts, rates: Rates, groups: TopicReader[]): TopicRow {
    const row = { offline: 0, size: 0, records: 0, lastAppendMs: 0 }
    for (const partition of partitions) {
      const { local } = partition
      if (local === null && !isElsewhere(partition, this.#facts.brokerId)) row.offline++
      row.size += local?.sizeBytes ?? 0
      row.records += local === null ? 0 : local.highWatermark - local.logStartOffset
      row.lastAppendMs = Math.max(row.lastAppendMs, local?.lastAppendMs ?? 0)
    }
    return { name, isInternal, partitions: partitions.length, ...row, ...rates, groups }
  }
}

function by(order: TopicOrder): (a: TopicRow, b: TopicRow) => number {
  // Whoever looks for a topic looks for one of their own. Programs begin the names of theirs with a line.
  const isOwn = ({ isInternal, name }: TopicRow): boolean => !isInternal && !name.startsWith('_')
  const byName = (a: TopicRow, b: TopicRow): number => Number(isOwn(b)) - Number(isOwn(a)) || (a.name < b.name ? -1 : 1)
  return order === 'name' ? byName : (a, b) => (b[order] ?? 0) - (a[order] ?? 0) || byName(a, b)
}

function isElsewhere({ replicas }: PartitionFacts, brokerId: number): boolean {
  return !replicas.includes(brokerId)
}

function logOf(partition: PartitionFacts, brokerId: number): TopicPage['logs'][number] {
  const { index, leader, replicas, isr, local } = partition
  const log = local && {
    start: local.logStartOffset,
    end: local.highWatermark,
    size: local.sizeBytes,
    lastAppendMs: local.lastAppendMs
  }
  return { partition: index, leader, replicas, isr, isElsewhere: isElsewhere(partition, brokerId), log }
}

function extentOf({ partitions }: TopicFacts): Extent {
  const extent = { end: 0, size: 0 }
  for (const { local } of partitions) {
    extent.end += local?.highWatermark ?? 0
    extent.size += local?.sizeBytes ?? 0
  }
  return extent
}

/** By topic, the groups that have committed offsets of it, the furthest behind first. */
function readersOf(groups: readonly GroupFacts[]): Map<string, TopicReader[]> {
  const readers = new Map<string, TopicReader[]>()
  for (const { group, partitions } of groups) {
    for (const [topic, its] of Map.groupBy(partitions, partition => partition.topic)) {
      const seconds = its.map(({ lagSeconds }) => lagSeconds)
      const reader = {
        id: group.groupId,
        lag: its.reduce((sum, { lag }) => sum + lag, 0),
        lagSeconds: seconds.includes(null) ? null : Math.max(...seconds.map(Number))
      }
      readers.set(topic, [...(readers.get(topic) ?? []), reader])
    }
  }
  for (const of of readers.values()) of.sort((a, b) => b.lag - a.lag)
  return readers
}
