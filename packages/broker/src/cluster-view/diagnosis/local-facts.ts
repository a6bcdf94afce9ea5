// Collects the facts about this broker that the diagnosis adds to its findings. Between requests, it only keeps a few
// samples of the past.

import type { Clock } from '@streambus/base'
import { PERIODIC_SLICE_MS, runSliced } from '@streambus/base/scheduling'
import { type BrokerFacts, EXAMPLES_MAX, FAILURE_WINDOW_MS, type StoredTopic, type Vitals } from '@streambus/diagnosis'
import type { Replica } from '../../replica/replica.ts'
import type { BrokerView } from '../broker-view.ts'
import { SampleWindow } from './sample-window.ts'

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
      // A sample is compared only with later rounds, so it may be completed after this turn.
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
    // A quota can fill a directory whose file system has free space.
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
    // A topic below a hundredth of the largest explains nothing, unless it grows fastest.
    const largest = all.filter(({ bytes }) => bytes > (all[0]?.bytes ?? 0) / 100)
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
