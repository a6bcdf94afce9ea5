// Checks a restored cluster against what the clients of the lost one had seen.
import { isDeepStrictEqual } from 'node:util'
import type { ClusterClient } from '@streambus/wire-client'
import { holds } from '../../sim/kit/violation.ts'
import {
  type Acknowledgement,
  COMPACTED,
  type Entry,
  groupOffset,
  INPUT,
  keyOf,
  PARTITIONS,
  PLAIN,
  readCommitted,
  TIERED
} from './pipeline.ts'

const LOST_MS_MAX = 60_000

export interface Contents {
  /** The committed records, by `topic-partition`. */
  readonly logs: ReadonlyMap<string, readonly Entry[]>
  /** The group's offsets, by partition. */
  readonly offsets: readonly number[]
}

export interface Loss {
  /** The time from the first lost acknowledged commit to the kill. */
  readonly lostMs: number
  readonly lostTransactions: number
}

export async function readContents(client: ClusterClient): Promise<Contents> {
  const logs = new Map<string, readonly Entry[]>()
  for (const topic of [INPUT, TIERED, PLAIN, COMPACTED])
    for (const partition of PARTITIONS) logs.set(`${topic}-${partition}`, await readCommitted(client, topic, partition))
  return { logs, offsets: await Promise.all(PARTITIONS.map(partition => groupOffset(client, partition))) }
}

/** Each output has exactly the inputs below the group's offset, once and in order. Throws Violation. */
export function checkWhole({ logs, offsets }: Contents): void {
  for (const [partition, offset] of offsets.entries()) {
    const entriesOf = (topic: string): readonly Entry[] => logs.get(`${topic}-${partition}`) ?? []
    const consumed = entriesOf(INPUT).filter(entry => entry.offset < offset)
    const isAfterInput = offset === (consumed.at(-1)?.offset ?? -1) + 1
    holds(isAfterInput, 'GROUP_OFFSET', () => `offset ${offset} does not follow a record of ${INPUT}-${partition}`)
    for (const topic of [TIERED, PLAIN, COMPACTED]) {
      const view = topic === COMPACTED ? latestByKey : valuesOf
      const message = (): string => `${topic}-${partition} differs from the input below the group's offset ${offset}`
      holds(isDeepStrictEqual(view(entriesOf(topic)), view(consumed)), 'TORN', message)
    }
  }
}

/** Every record that a consumer had received, and that is restored, has its old offset. Throws Violation. */
export function checkOffsets({ logs }: Contents, received: Contents['logs']): void {
  for (const [name, before] of received) {
    const restored = logs.get(name) ?? []
    const offsets = new Map(restored.map(({ value, offset }) => [value, offset]))
    const endOffset = restored.at(-1)?.offset ?? -1
    for (const { value, offset } of before) {
      const found = offsets.get(value)
      const mayBeMissing = offset > endOffset || name.startsWith(COMPACTED)
      const message = (): string => `${name}: ${value} had offset ${offset}, and now has ${found ?? 'none'}`
      holds(found === offset || (found === undefined && mayBeMissing), 'OFFSETS', message)
    }
  }
}

/** Nothing that an earlier restore had is lost by a later one. Throws Violation. */
export function checkKept(contents: Contents, earlier: Contents): void {
  checkOffsets(contents, earlier.logs)
  for (const [name, entries] of earlier.logs) {
    const isKept = (contents.logs.get(name)?.at(-1)?.offset ?? -1) >= (entries.at(-1)?.offset ?? -1)
    holds(isKept, 'BEFORE_CUT', () => `${name} ends before its end in the previous restore`)
  }
}

/** Throws Violation. */
export function checkLoss(
  { logs }: Contents,
  acknowledged: readonly Acknowledgement[],
  at: { cutMs: number; killMs: number }
): Loss {
  const values = new Map(Array.from(logs, ([name, entries]) => [name, new Set(valuesOf(entries))]))
  const lost = acknowledged.filter(({ topic, partition, value }) => !values.get(`${topic}-${partition}`)?.has(value))
  const firstMs = lost[0]?.atMs ?? at.killMs
  holds(firstMs >= at.cutMs, 'BEFORE_CUT', () => `acknowledged before the cut, and missing: ${JSON.stringify(lost[0])}`)
  const lostMs = Math.max(at.killMs - firstMs, 0)
  holds(lostMs <= LOST_MS_MAX, 'TOO_OLD', () => `the writes of ${lostMs} ms are missing`)
  return { lostMs, lostTransactions: lost.length }
}

function valuesOf(entries: readonly Entry[]): number[] {
  return entries.map(({ value }) => value)
}

function latestByKey(entries: readonly Entry[]): Map<string, number> {
  return new Map(entries.map(({ value }) => [keyOf(value), value]))
}
