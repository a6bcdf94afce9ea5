// Collects the metric values that a broker must report, according to what the load test has counted.
import type { Counts } from './counts.ts'
import type { DiskTally } from './disk-tally.ts'
import { expectAdmin } from './expect-admin.ts'
import { expectDisk } from './expect-disk.ts'
import { expectGroups } from './expect-groups.ts'
import { expectRequests } from './expect-requests.ts'
import { expectTopics } from './expect-topics.ts'
import { expectTraffic } from './expect-traffic.ts'
import { expectUntouched } from './expect-untouched.ts'
import { type Expectation, Expectations } from './expectation.ts'
import type { WireTally } from './wire-tally.ts'

/** The counts taken outside the broker since its start. Read them only when every connection is closed. */
export interface Tally {
  readonly wire: WireTally
  readonly disk: DiskTally
  /** The admin requests before the compared scrape, by method, path and status. */
  readonly admin: Counts
  /** The number of segment fsyncs. By default it is not compared. */
  readonly syncs?: number | null
}

export function expectations({ wire, disk, admin, syncs = null }: Tally): readonly Expectation[] {
  const expected = new Expectations()
  const partitions = disk.read()
  expectTraffic(expected, wire)
  expectRequests(expected, wire)
  expectTopics(expected, wire, partitions)
  expectGroups(expected, wire)
  expectDisk(expected, wire, { partitions, gone: disk.gone, syncs })
  expectAdmin(expected, admin)
  expectUntouched(expected)
  return expected.all
}
