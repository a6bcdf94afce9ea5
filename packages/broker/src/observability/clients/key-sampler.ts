// Finds the most frequent key of busy partitions. It counts the records of every partition, and reads the keys of a
// few batches only where a topic's traffic may be uneven. It keeps hashes of keys, and reports neither keys nor hashes.
import type { ClientIdentity, FrequentKey, TopicWrites } from '@streambus/diagnosis'
import { forEachRecord, murmur2, readRecordCount } from '@streambus/protocol/records'
import { NO_COUNTS, withNewest } from './symptoms.ts'

const TOPICS_MAX = 2_000
/** A partition with fewer records in an interval is not sampled. */
const RECORDS_MIN = 250
/** A partition is sampled only if it has this multiple of the other partitions' mean: 600 records against 300. */
const SKEW_FACTOR = 2
/** The partitions that are sampled in one interval, and the batches and decompressed bytes that are read of each. */
const SAMPLES_MAX = 8
const BATCHES_PER_SAMPLE = 32
const BYTES_PER_SAMPLE = 256 * 1024
/** At most this many samples stay on topics with a frequent key. The others rotate through the remaining topics. */
const CONTINUOUS_SAMPLES_MAX = 6
const KEYS_PER_BATCH = 16
const READ_LIMITS = { decompressedBytesMax: 4 * 1024 * 1024 }
/** A key with a smaller share of its partition is not reported. */
const KEY_SHARE_MIN = 0.25

interface SampledKey {
  readonly hash: number
  /** The sum of the key's shares of the sampled batches. */
  readonly weight: number
  readonly offset: number
  readonly producer: ClientIdentity
}

/** The keys of one partition in one interval. A batch is chosen with a probability proportional to its record count. */
class Sample {
  readonly partition: number
  /** The partition's records in the previous interval. */
  readonly expectedRecords: number
  readonly keys = new Map<number, SampledKey>()
  batchCount = 0
  #bytes = 0
  #recordsToSkip = 0
  #randomState: number

  constructor(partition: number, expectedRecords: number, seed: number) {
    this.partition = partition
    this.expectedRecords = expectedRecords
    this.#randomState = seed
  }

  offer(batch: Buffer, baseOffset: number, producer: ClientIdentity): void {
    const recordCount = readRecordCount(batch, 0)
    this.#recordsToSkip -= recordCount
    if (this.#recordsToSkip > 0 || this.batchCount >= BATCHES_PER_SAMPLE || this.#bytes >= BYTES_PER_SAMPLE) return
    // A random distance of up to twice the mean one spreads BATCHES_PER_SAMPLE batches over the interval.
    this.#recordsToSkip = Math.ceil((2 * this.#random() * this.expectedRecords) / BATCHES_PER_SAMPLE)
    this.batchCount++
    const keyCount = Math.min(recordCount, KEYS_PER_BATCH)
    let index = -1
    let missingKeys = keyCount
    let bytes = 0
    try {
      forEachRecord(batch, READ_LIMITS, record => {
        bytes = record.end
        // Selection sampling: chooses exactly `keyCount` records, each with the same probability.
        if (this.#random() * (recordCount - ++index) >= missingKeys) return
        missingKeys--
        const { key } = record
        if (key === null) return
        const hash = murmur2(key)
        const weight = (this.keys.get(hash)?.weight ?? 0) + 1 / keyCount
        this.keys.set(hash, { hash, weight, offset: baseOffset + index, producer })
      })
    } catch {
      // The batch may be too large, or malformed if validation is off. It is already appended, so its request must
      // succeed whatever the error is.
      bytes = BYTES_PER_SAMPLE
    }
    this.#bytes += bytes
  }

  /** A linear congruential generator. Fixed distances would be biased if the producer cycles through its keys. */
  #random(): number {
    this.#randomState = (Math.imul(this.#randomState, 1_664_525) + 1_013_904_223) | 0
    return (this.#randomState >>> 0) / 2 ** 32
  }
}

class TopicState {
  /** The records of the current interval, by partition. The array is sparse. */
  current: number[] = []
  records = NO_COUNTS
  sample: Sample | null = null
  sampledInterval = 0
  partitionCount = 0
  frequentKey: FrequentKey | null = null
  #keyHash = -1

  /** Returns the busiest partition if it may have a hot key, or else null. */
  endInterval(): { readonly partition: number; readonly records: number } | null {
    const { current } = this
    const counts = Object.values(current)
    const total = counts.reduce((sum, count) => sum + count, 0)
    const records = counts.reduce((max, count) => Math.max(max, count), 0)
    this.records = withNewest(this.records, total)
    this.#updateFrequentKey()
    this.current = []
    this.sample = null
    const othersMean = (total - records) / Math.max(1, counts.length - 1)
    return records >= Math.max(RECORDS_MIN, SKEW_FACTOR * othersMean)
      ? { partition: current.indexOf(records), records }
      : null
  }

  #updateFrequentKey(): void {
    const { sample, frequentKey: previous, partitionCount } = this
    const keys = [...(sample?.keys.values() ?? [])].filter(
      key => key.weight >= KEY_SHARE_MIN * (sample?.batchCount ?? 0)
    )
    const key = keys.find(({ hash }) => hash === this.#keyHash) ?? keys.sort((a, b) => b.weight - a.weight)[0]
    if (sample === null || key === undefined) {
      // Keep the key through a short pause of its producer.
      const isRecent = previous !== null && previous.records.slice(0, 2).some(count => count > 0)
      this.frequentKey = isRecent ? { ...previous, records: withNewest(previous.records, 0) } : null
      return
    }
    const { partition, expectedRecords, batchCount } = sample
    const estimate = (count = 0): number => Math.round((count * key.weight) / batchCount)
    const isSameKey = key.hash === this.#keyHash && previous?.partition === partition
    const earlier = isSameKey ? previous.records : withNewest(NO_COUNTS, estimate(expectedRecords))
    const records = withNewest(earlier, estimate(this.current[partition]))
    this.#keyHash = key.hash
    this.frequentKey = { partition, offset: key.offset, partitionCount, producer: key.producer, records }
  }
}

export class KeySampler {
  readonly #topics = new Map<string, TopicState>()
  #interval = 0

  /** Counts appended records. Returns the sample to offer their batch to, if the partition is being sampled. */
  count(topic: string, partition: number, recordCount: number): Pick<Sample, 'offer'> | null {
    let state = this.#topics.get(topic)
    if (state === undefined) {
      if (this.#topics.size >= TOPICS_MAX) return null
      this.#topics.set(topic, (state = new TopicState()))
    }
    state.current[partition] = (state.current[partition] ?? 0) + recordCount
    return state.sample?.partition === partition ? state.sample : null
  }

  endInterval(partitionCountOf: (topic: string) => number): void {
    this.#interval++
    const candidates = [...this.#topics].flatMap(([topic, state]) => {
      const busiest = state.endInterval()
      state.partitionCount = partitionCountOf(topic)
      if (state.partitionCount === 0 || state.records.every(count => count === 0)) this.#topics.delete(topic)
      return busiest === null || state.partitionCount < 2 ? [] : [{ state, ...busiest }]
    })
    const keyRecords = ({ frequentKey }: TopicState): number => Math.max(0, ...(frequentKey?.records.slice(0, 2) ?? []))
    const continuous = candidates
      .filter(({ state }) => state.frequentKey !== null)
      .sort((a, b) => keyRecords(b.state) - keyRecords(a.state))
      .slice(0, CONTINUOUS_SAMPLES_MAX)
    candidates.sort((a, b) => a.state.sampledInterval - b.state.sampledInterval)
    for (const { state, partition, records } of [...new Set([...continuous, ...candidates])].slice(0, SAMPLES_MAX)) {
      state.sample = new Sample(partition, records, this.#interval)
      state.sampledInterval = this.#interval
    }
  }

  report(broker: number): TopicWrites[] {
    return Array.from(this.#topics, ([topic, { records, frequentKey }]) => ({ topic, broker, records, frequentKey }))
  }
}
