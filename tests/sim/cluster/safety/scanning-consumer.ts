// Part of the feature `compaction`: a consumer scans one replica again and again. Any record that one scan returns
// could be where a slower consumer pauses, so the scans that follow must still show what became of that record.
import {
  isControl,
  isTransactional,
  readBaseOffset,
  readProducerId,
  readRecordCount
} from '@streambus/protocol/records'
import { type ReplicaView, readReplica } from '../../../faults/safety/read-replica.ts'
import { labelOf, type Session } from '../../../faults/safety/session.ts'
import { holds } from '../../kit/violation.ts'
import { nameOf } from '../machine.ts'
import { drawVictim, type Scene, type Step } from './scene.ts'

const SCAN = { durationMs: 1_200, pauseMs: 25 }
/** Compaction runs only on a log with new records. */
const WRITE_INTERVAL_MS = 300
/** A little more than `log.cleaner.backoff.ms`. */
const ROUND_MS = 350
/** The share of `delete.retention.ms` that is checked. */
const RETENTION_SHARE = 0.75

interface Scan extends ReplicaView {
  readonly startMs: number
  /** `delete.retention.ms` counts from the start of the scan, or of the compaction round that was running then. */
  readonly retainedFromMs: number
  /** For each transaction marker, the offset of its transaction's first batch, or null if the scan had none. */
  readonly markers: ReadonlyMap<number, number | null>
}

export function scanStep(scene: Scene): Step {
  return [3, 'compaction', () => scanAfterOutage(scene)]
}

/** The replica has usually been down, while keys were deleted and transactions ended. */
async function scanAfterOutage(scene: Scene): Promise<void> {
  const { cluster, random, processes, workload, ledger, has, count } = scene
  const id = drawVictim(scene)
  const others = [...cluster.machines.values()].filter(each => each.id !== id && !each.isCleanerStalled)
  if (!ledger.isCompacted) return
  if (random.chance(0.8)) {
    workload.append(ledger, 3)
    if (has('transactions')) workload.transact(ledger)
    await cluster.sleep(200)
    await processes.stop([id])
    await cluster.sleep(random.pick([0, 1_000, 1_000, 1_000]))
    workload.endTransaction()
    for (let left = random.pick([1, 1, 2]); left > 0; left--) {
      workload.append(ledger, 10)
      await cluster.sleep(ROUND_MS)
    }
    // The replica would have to resync if the leader removed the tombstones.
    for (const machine of others) machine.isCleanerStalled = true
    await cluster.sleep(random.pick([0, ROUND_MS]))
    processes.start(id)
  }
  count('repeated scans')
  workload.tasks.start('a scanning consumer', () => scanRepeatedly(scene, id))
  for (let leftMs = SCAN.durationMs; leftMs > 0; leftMs -= WRITE_INTERVAL_MS) {
    await cluster.sleep(WRITE_INTERVAL_MS)
    workload.append(ledger, 3)
  }
  for (const machine of others) machine.isCleanerStalled = false
}

async function scanRepeatedly(scene: Scene, id: number): Promise<void> {
  const { cluster, oracle, topic, ledger } = scene
  const session = cluster.session()
  const retentionMs = RETENTION_SHARE * Number(topic.configs['delete.retention.ms'])
  const state = oracle.historyOf(ledger).stateOf(id)
  let scans: Scan[] = []
  let log = { replica: state.replica, truncationCount: -1 }
  for (const endMs = cluster.nowMs + SCAN.durationMs; cluster.nowMs < endMs; await cluster.sleep(SCAN.pauseMs)) {
    const scan = await scanOnce(scene, session, id)
    // A log that has been copied again is as good as another replica's, and those compact at their own times.
    const { replica } = state
    const isSameLog = replica === log.replica && replica?.truncationCount === log.truncationCount
    log = { replica, truncationCount: replica?.truncationCount ?? -1 }
    if (!isSameLog || oracle.faultyId >= 0 || ledger.isAbandoned || ledger.isUnchecked) scans = []
    else if (scan !== null) {
      scans = scans.filter(({ retainedFromMs }) => cluster.nowMs - retainedFromMs < retentionMs)
      for (const earlier of scans) compare(earlier, scan, `${labelOf(ledger)} on ${nameOf(id)}`)
      scans.push(scan)
    }
  }
}

/** Null unless the scan reaches the end of the log. */
async function scanOnce({ cluster, ledger }: Scene, { client }: Session, id: number): Promise<Scan | null> {
  const startMs = cluster.nowMs
  const retainedFromMs = cluster.machines.get(id)?.compactionStartMs ?? startMs
  const markers = new Map<number, number | null>()
  const firstOffsets = new Map<number, number>()
  const onBatch = (batch: Buffer): void => {
    if (!isTransactional(batch, 0) || readRecordCount(batch, 0) === 0) return
    const [producerId, offset] = [readProducerId(batch, 0), readBaseOffset(batch, 0)]
    if (!isControl(batch, 0)) return void firstOffsets.set(producerId, firstOffsets.get(producerId) ?? offset)
    markers.set(offset, firstOffsets.get(producerId) ?? null)
    firstOffsets.delete(producerId)
  }
  try {
    const view = await readReplica(await client.node(id), ledger, { onBatch })
    return view.problem === null ? { ...view, startMs, retainedFromMs, markers } : null
  } catch {
    // Other consumers check what a single read returns.
    client.forget()
    return null
  }
}

function compare(earlier: Scan, later: Scan, where: string): void {
  if (later.endOffset < earlier.endOffset) return
  const elapsed = `${later.startMs - earlier.startMs} ms later`
  const lastOffsets = new Map(later.records.map(({ key, offset }) => [key, offset]))
  for (const { key, value, offset } of earlier.records) {
    const isResolved = value === null || offset < later.startOffset || (lastOffsets.get(key) ?? -1) >= offset
    holds(isResolved, 'MISSED_DELETION', () => `${where} serves ${key} at ${offset}, and no tombstone ${elapsed}`)
  }
  for (const [offset, firstOffset] of earlier.markers) {
    const isResolved = firstOffset === null || firstOffset < later.startOffset || later.markers.has(offset)
    const what = `${where} serves a transaction at ${firstOffset}, and not its marker at ${offset} ${elapsed}`
    holds(isResolved, 'MISSED_MARKER', () => what)
  }
}
