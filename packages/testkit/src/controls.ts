// The test controls that all testkit brokers and clusters share: records, time, faults and reset.

import { advanceTime } from './advance-time.ts'
import { rejectExtraArguments } from './check-options.ts'
import { committedOffsets, waitForLag } from './direct/groups.ts'
import { produce } from './direct/produce.ts'
import { records, waitForRecords } from './direct/records.ts'
import { reset } from './direct/reset.ts'
import type * as Data from './direct/types.ts'
import { createFaults, readRequests } from './faults/faults.ts'
import type { Faults, RequestFilter, RequestLog } from './faults/types.ts'
import type { Rig } from './rig/rig.ts'

/** The controls of a test broker or cluster. Members need no `this`, so they can be spread and destructured. */
export class Controls {
  /** @internal */
  readonly rig: Rig
  /**
   * Makes all stored records, offsets and transactions older by a duration (`'7d'`, `'1h 30m'`, or milliseconds).
   * Resolves when retention, compaction, expiry and transaction timeouts have run. Session timeouts and record
   * timestamps still follow the real clock.
   */
  readonly advanceTime = (duration: string | number): Promise<void> => advanceTime(this.rig, duration)

  /** Writes records with acks=all, encoded by the topic's schema. Resolves with the position of each. */
  readonly produce = (
    topic: string,
    input: Data.Producible | readonly Data.Producible[],
    ...extra: never[]
  ): Promise<Data.ProducedRecord[]> =>
    rejectExtraArguments('produce(topic, { key, value, … })', extra, () => produce(this.rig, topic, input))

  /** The topic's records, by partition and offset. Rejects for an unknown topic or an offline partition. */
  readonly records = <Value = unknown>(
    topic: string,
    options?: Data.RecordsOptions<Value>,
    ...extra: never[]
  ): Promise<Data.TopicRecord<Value>[]> =>
    rejectExtraArguments('records(topic, options)', extra, () => records(this.rig, topic, options))

  /** Waits for at least `count` records, and returns them like `records`. A timeout error lists those found. */
  readonly waitForRecords = <Value = unknown>(
    topic: string,
    countOrOptions?: number | Data.WaitForRecordsOptions<Value>,
    ...extra: never[]
  ): Promise<Data.TopicRecord<Value>[]> =>
    rejectExtraArguments('waitForRecords(topic, { count, … })', extra, () =>
      waitForRecords(this.rig, topic, countOrOptions)
    )

  /** Resolves once the group's lag is known and at most `max`, by default 0. A timeout lists the lag and members. */
  readonly waitForLag = (
    group: string,
    maxOrOptions?: number | Data.WaitForLagOptions,
    ...extra: never[]
  ): Promise<void> =>
    rejectExtraArguments('waitForLag(group, { max, … })', extra, () => waitForLag(this.rig, group, maxOrOptions))

  /** The group's committed offsets by topic and partition; empty if the group does not exist. */
  readonly committedOffsets = (group: string, ...extra: never[]): Promise<Data.CommittedOffsets> =>
    rejectExtraArguments('committedOffsets(group)', extra, () => committedOffsets(this.rig, group))

  /**
   * Restores the initial state: deletes all records, groups and transactions, and the topics, schemas and settings
   * added since startup.
   */
  readonly reset = (): Promise<void> => reset(this.rig)

  readonly faults: Faults

  /** Returns the clients' requests, oldest first. `dropped` and `missingBrokers` report any that are missing. */
  readonly requests = (filter: RequestFilter = {}): Promise<RequestLog> => readRequests(this.rig, filter)

  /** @internal */
  constructor(rig: Rig) {
    this.rig = rig
    this.faults = createFaults(rig)
  }
}
