// Checks a healed cluster: commits take a few round trips, idle followers send few fetches, and requests get the right
// responses. Retries and timeouts would otherwise hide a bug that only makes the cluster slow.
import { listOffsetsApi } from '@streambus/protocol'
import type { PartitionLedger } from '../../../faults/safety/ledger.ts'
import { readReplica } from '../../../faults/safety/read-replica.ts'
import { errorName, labelOf, type Session } from '../../../faults/safety/session.ts'
import { holds } from '../../kit/violation.ts'
import type { Context } from './context.ts'
import { writeLargeBatches } from './large-batches.ts'
import { isProtected } from './protection.ts'
import type { Workload } from './workload.ts'

/** Checks are retried, because backoffs, retransmissions and preferred leader elections continue after a fault. */
const RETRY = { attempts: 12, pauseMs: 500 }
/** Shorter than the maximum wait of a follower's fetch. */
const IDLE_MS = 200

export async function checkService(context: Context, workload: Workload, session: Session): Promise<void> {
  const { cluster, model, count } = context
  const eventually = async (attempt: () => Promise<string | null>): Promise<void> => {
    for (let left = RETRY.attempts; ; left--) {
      const problem = await attempt().catch((error: Error) => error.message)
      if (problem === null) return
      holds(left > 1, 'DEGRADED', () => `without a fault, ${problem}`)
      cluster.trace.add(`SERVICE: ${problem}`)
      session.client.forget()
      await cluster.sleep(RETRY.pauseMs)
    }
  }
  const [ledger] = model.partitions
  if (ledger === undefined) return
  count('service checks')
  await eventually(() => readProblem(context, session, ledger))
  await eventually(() => writeProblem(context, workload))
  if (!ledger.isCompacted && context.has('delete-records')) await eventually(() => deletionProblem(context, ledger))
  if (context.has('push')) await writeLargeBatches(context, session, ledger)
}

async function readProblem({ oracle }: Context, { client }: Session, ledger: PartitionLedger): Promise<string | null> {
  const { topic, index } = ledger
  const { connection, leaderEpoch } = await client.leader(topic.name, index)
  const topics = [{ name: topic.name, partitions: [{ partitionIndex: index, timestamp: -1 }] }]
  const response = await connection.send(listOffsetsApi, { replicaId: -1, topics })
  const { offset, errorCode } = response.topics[0]?.partitions[0] ?? {}
  const { endOffset, label } = oracle.historyOf(ledger)
  if (offset !== endOffset) return `${label} ends at ${endOffset}; ListOffsets has ${offset}, ${errorName(errorCode)}`
  const { problem } = await readReplica(connection, ledger, { fromOffset: endOffset + 1, leaderEpoch })
  return problem === 'OFFSET_OUT_OF_RANGE' ? null : `a fetch beyond the end of ${label} gets ${problem}`
}

async function writeProblem({ cluster, model, oracle, plan }: Context, workload: Workload): Promise<string | null> {
  const { partitions } = model
  const { traffic } = oracle
  const [{ restarts }, epochs] = [traffic, partitions.map(ledger => cluster.partition(ledger)?.partitionEpoch).join()]
  // A new segment takes several fsyncs, and a small response carries one partition.
  const limitMs = 5 + 3 * plan.diskMsMax + (1 + 2 * partitions.length) * plan.delayMsMax
  for (const [round, written] of [partitions.slice(0, 1), partitions.slice(0, 1), partitions].entries()) {
    const pending = new Set(written)
    const { pushes } = traffic
    for (const ledger of written) workload.append(ledger, 1, () => pending.delete(ledger))
    await cluster.sleep(limitMs)
    if (pending.size > 0) return `a write to ${[...pending].map(labelOf).join()} takes more than ${limitMs} ms`
    // The first write starts the push streams.
    if (round !== 1 || plan.version !== null) continue
    const followers = written.flatMap(ledger => oracle.historyOf(ledger).image.replicas.slice(1))
    if (plan.isFetchOnly ? traffic.pushes > 0 : traffic.pushes - pushes < followers.length)
      return `a batch is ${plan.isFetchOnly ? 'pushed' : 'not pushed to each follower'}`
  }
  await cluster.sleep(15 + 2 * plan.delayMsMax)
  for (const history of partitions.map(ledger => oracle.historyOf(ledger))) {
    const { image, endOffset, label } = history
    if (image.replicas.some(id => history.stateOf(id).highWatermark < endOffset))
      return `a follower of ${label} does not learn the high watermark`
    const { isSoleReplica: isAlone, replicatedOffset } = history.stateOf(image.leader).replica ?? {}
    if (!isAlone && replicatedOffset !== endOffset) return `${label} keeps tombstones that every replica has`
  }
  const { fetches } = traffic
  await cluster.sleep(IDLE_MS)
  const links = oracle.histories.flatMap(({ image }) => image.replicas.map(id => `${id}>${image.leader}`))
  if (traffic.fetches - fetches > 2 * new Set(links).size) return 'idle followers keep fetching'
  if (traffic.restarts > restarts) return 'a fetch fails or starts a new session'
  const isStable = partitions.map(ledger => cluster.partition(ledger)?.partitionEpoch).join() === epochs
  return isStable ? null : 'a leader or an ISR changes'
}

/** Checks that DeleteRecords completes promptly, even for a retry that has nothing left to delete. */
async function deletionProblem(context: Context, ledger: PartitionLedger): Promise<string | null> {
  if (isProtected(context, ledger.topic)) return null
  const { cluster, oracle, plan } = context
  const history = oracle.historyOf(ledger)
  const { endOffset, label } = history
  const { restarts } = oracle.traffic
  ledger.deletableBefore = Math.max(ledger.deletableBefore, endOffset)
  history.allowDeletion(endOffset)
  const limitMs = 30 + 20 * (plan.delayMsMax + plan.diskMsMax)
  for (const offset of [-1, endOffset]) {
    const sentMs = cluster.nowMs
    const isDone = (await cluster.admin.deleteRecords(ledger, offset)) && cluster.nowMs - sentMs <= limitMs
    if (!isDone) return `DeleteRecords up to ${offset} of ${label} is not acknowledged within ${limitMs} ms`
  }
  ledger.deletedBefore = history.deletedBefore = endOffset
  ledger.deletedInEpoch = history.image.leaderEpoch
  return oracle.traffic.restarts > restarts ? `a fetch fails during DeleteRecords of ${label}` : null
}
