// Runs the test load, and compares the metrics in Prometheus with independent counts.

import { isDeepStrictEqual } from 'node:util'
import { eventually } from '../../../../tools/wait.ts'
import type { AdminProxy } from './admin-proxy.ts'
import { clientProblems, driveLoad } from './drive-load.ts'
import { describe, differences, exprOf, type LabelledValue, type Labels } from './expectation.ts'
import { expectations } from './expectations.ts'
import type { StageOptions } from './load-stage.ts'

/** How long the broker caches consumer lag. */
const LAG_CACHE_MS = 1_000
const SCRAPE_MS_MAX = 30_000
const SCRAPE_ROUNDS_MAX = 5

export interface CheckedLoad extends Omit<StageOptions, 'seed'> {
  readonly prometheus: { query(expr: string): Promise<readonly LabelledValue[]> }
  /** The proxy through which every scrape must go. */
  readonly admin: AdminProxy
  /** Returns the number of segment fsyncs. Without it, that number is not compared. */
  readonly syncs?: () => number
  /** Labels that select the broker if Prometheus scrapes several. */
  readonly labels?: Labels
  readonly seed?: number
  /** Whether to run the full load with all clients. Default: true. */
  readonly isFull?: boolean
}

/**
 * Runs the load, and compares the scraped metrics with the test's own counts. All traffic since the broker's start must
 * have gone through the proxy. Returns one message per problem.
 */
export async function checkLoad(options: CheckedLoad): Promise<readonly string[]> {
  const { say, prometheus, admin, labels = {}, seed = 1, isFull = true } = options
  const stage = await driveLoad({ ...options, seed, isFull })
  for (const reason of stage.skipped) say(`SKIPPED ${reason}`)
  const { proxy, disk } = stage
  // The broker also writes without a request, for example some time after a topic deletion.
  for (let files = null, round = 0; !isDeepStrictEqual(files, disk.read()); round++) {
    admin.release()
    if (round === SCRAPE_ROUNDS_MAX) return [`the broker's logs changed during each of ${round} scrapes after the load`]
    files = disk.read()
    await untilScraped(prometheus, labels, LAG_CACHE_MS)
    await admin.hold()
    // Prometheus may still have an older page than the frozen one.
    await untilScraped(prometheus, labels, 0)
  }
  const tally = { wire: proxy.tally, disk, admin: admin.requests, syncs: options.syncs?.() ?? null }
  const expected = expectations(tally)
  const different = await differences(expected, expr => prometheus.query(expr), labels)
  admin.release()
  say(`${expected.length} numbers compared, ${different.length} differ`)
  return [...clientProblems(stage), ...proxy.tally.problems, ...different.map(describe)]
}

/** Waits for a scrape that is at least `waitMs` from now and shows no unflushed records. */
async function untilScraped(prometheus: CheckedLoad['prometheus'], labels: Labels, waitMs: number): Promise<void> {
  const sinceMs = Date.now() + waitMs
  const unflushed = exprOf({ name: 'streambus_log_unflushed_messages', labels: {}, of: 'one' }, labels)
  await eventually(async () => {
    const [time] = await prometheus.query(`timestamp(${unflushed})`)
    if ((time?.value ?? 0) * 1000 < sinceMs) throw new Error('Prometheus has not scraped the broker since the load')
    const [records] = await prometheus.query(unflushed)
    if (records?.value !== 0) throw new Error(`${records?.value} records still wait for their sync`)
  }, SCRAPE_MS_MAX)
}
