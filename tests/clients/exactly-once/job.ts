// Defines a job that a client must do exactly once, and compares its output with the expected output.
import { historyFaults } from '@streambus/testkit'
import type { ClusterClient } from '@streambus/wire-client'
import type { CommittedRecord } from './committed-reader.ts'

/** Unique values by lane. A lane is a unit of ordering, such as a partition or a key. */
export type Lanes = ReadonlyMap<string, readonly string[]>

/** The topic names and the directory reserved for one run of a client. */
export interface JobResources {
  readonly input: string
  readonly output: string
  /** An empty directory that is removed after the run. */
  readonly directory: string
}

export interface Job {
  /** The partition count of each topic to create. */
  readonly topics: Readonly<Record<string, number>>
  /** The topic that the client writes to. */
  readonly output: string
  /** The topic to which the client's transactions commit its input offsets. */
  readonly offsets: string
  /** The complete expected output. */
  readonly expected: Lanes
  /** The command-line arguments after the bootstrap address, for the client process with this index. */
  arguments(worker: number): readonly string[]
  /** Writes the input before the client starts. */
  prepare(cluster: ClusterClient): Promise<void>
  /** The lane and the value of a record read from `output`. */
  placeOf(record: CommittedRecord): readonly [lane: string, value: string]
  /** Checks state other than the output, once the client has stopped. */
  problems(cluster: ClusterClient): Promise<readonly string[]>
}

const EXAMPLES = 5

/** One message per lane and kind of fault. Empty if every value was read exactly once and in order. */
export function differences(expected: Lanes, seen: Lanes): string[] {
  const lines: string[] = []
  for (const lane of new Set([...expected.keys(), ...seen.keys()])) {
    const sent = expected.get(lane) ?? []
    const faults = historyFaults({ sent, acknowledged: sent, read: seen.get(lane) ?? [] })
    for (const [kind, values] of Object.entries(faults) as [string, readonly string[]][]) {
      if (values.length > 0)
        lines.push(`${lane}: ${values.length} ${kind}, such as ${values.slice(0, EXAMPLES).join()}`)
    }
  }
  return lines
}

export function countValues(lanes: Lanes): number {
  let count = 0
  for (const values of lanes.values()) count += values.length
  return count
}
