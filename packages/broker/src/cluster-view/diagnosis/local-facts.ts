// Collects the facts about this broker that the diagnosis adds to its findings. Between requests, it only keeps a few
// samples of the past.

import type { Clock } from '@streambus/base'
import { PERIODIC_SLICE_MS, runSliced } from '@streambus/base/scheduling'
import { type BrokerFacts, EXAMPLES_MAX, FAILURE_WINDOW_MS, type StoredTopic, type Vitals } from '@streambus/diagnosis'
import type { Replica } from '../../replica/replica.ts'
import type { BrokerView } from '../broker-view.ts'
import { SampleWindow } from './sample-window.ts'

/** A topic that is this many times smaller than the largest does not explain a full disk, unless it grows fastest. */
const MINOR_TOPIC_FACTOR = 100

export interface LocalFactsOptions {
  readonly view: BrokerView
  readonly clock: Clock
  readonly lastError: () => BrokerFacts['lastError']
  readonly contributors: () => BrokerFacts['contributors']
}

interface Replicas {
  all(): Iterable<Pick<Replica, 'topic' | 'directory' | 'log' | 'settings'>>
}

/** The bytes by log directory and topic. */
type Sizes = ReadonlyMap<string, ReadonlyMap<string, number>>

export class LocalFacts {
  readonly #options: LocalFactsOptions
  readonly #samples = new SampleWindow<{ readonly vitals: Vitals; readonly sizes: Sizes }>(FAILURE_WINDOW_MS)
  #vitals: Vitals | null = null
  #oldest: { readonly atMs: number; readonly value: { readonly vitals: Vitals; readonly sizes: Sizes } } | null = null

  constructor(options: LocalFactsOptions) {
    this.#options = options
  }

  /** Call once per round. */
  record(vitals: Vitals, replicas: Replicas): void {
    this.#vitals = vitals
    const { clock } = this.#options
    this.#oldest = this.#samples.sample(clock.monotonicMs(), () => {
      // The sizes are first read in a later round, so they can be filled in after this returns.
      const sizes = new Map<string, Map<string, number>>()
      void runSliced(clock, addSizes(sizes, replicas), PERIODIC_SLICE_MS)
      return { vitals, sizes }
    })
  }

  /** Null before the first round. */
  report(replicas: Replicas): BrokerFacts | null {
    const { view, clock, lastError, contributors } = this.#options
    if (this.#vitals === null) return null
    const nowMs = clock.monotonicMs()
    return {
      uptimeMs: nowMs - view.startedMonotonicMs,
      vitals: this.#vitals,
      past: this.#oldest && { ageMs: nowMs - this.#oldest.atMs, vitals: this.#oldest.value.vitals },
      lastError: lastError(),
      topics: this.#storedTopics(replicas),
      contributors: contributors()
    }
  }

  #storedTopics(replicas: Replicas): StoredTopic[] {
    // A directory that rejects writes ranks first, because a quota can fill it although its file system has space.
    const ranked = this.#options.view.logDirectories().map(({ path, refusal, space }) => {
      return { path, freeBytes: refusal === null ? (space?.availableBytes ?? Number.MAX_VALUE) : -1 }
    })
    const { path = '' } = ranked.sort((a, b) => a.freeBytes - b.freeBytes)[0] ?? {}
    const earlier = this.#oldest?.value.sizes
    const all = Array.from(sizesOf(replicas).get(path) ?? [], ([topic, bytes]) => {
      return { topic, bytes, grownBytes: earlier === undefined ? null : bytes - (earlier.get(path)?.get(topic) ?? 0) }
    })
    const fastest = all.toSorted((a, b) => (b.grownBytes ?? 0) - (a.grownBytes ?? 0)).slice(0, 1)
    all.sort((a, b) => b.bytes - a.bytes)
    const largest = all.filter(({ bytes }) => bytes > (all[0]?.bytes ?? 0) / MINOR_TOPIC_FACTOR)
    const growing = fastest.filter(({ grownBytes }) => (grownBytes ?? 0) > 0)
    const chosen = [...new Set([...largest.slice(0, 1), ...growing, ...largest])].slice(0, EXAMPLES_MAX)
    const settingsByTopic = new Map(Array.from(replicas.all(), ({ topic, settings }) => [topic, settings]))
    return chosen.map(each => {
      const { log, tiering, isCompacted } = settingsByTopic.get(each.topic) as Replica['settings']
      const { retentionMs, retentionBytes } = tiering?.local ?? log
      return { ...each, retentionMs, retentionBytes, isCompacted }
    })
  }
}

function sizesOf(replicas: Replicas): Sizes {
  const sizes = new Map<string, Map<string, number>>()
  Array.from(addSizes(sizes, replicas))
  return sizes
}

function* addSizes(sizes: Map<string, Map<string, number>>, replicas: Replicas): Generator<void, void> {
  for (const { topic, directory, log } of replicas.all()) {
    const byTopic = sizes.get(directory.path) ?? new Map<string, number>()
    sizes.set(directory.path, byTopic.set(topic, (byTopic.get(topic) ?? 0) + log.sizeBytes))
    yield
  }
}
