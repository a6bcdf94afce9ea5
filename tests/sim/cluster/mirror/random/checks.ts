// Reads both clusters as clients do, and compares them with the model and with each other.
import { EARLIEST, fetchCommitted, fetchPartition, listOffsets } from '@streambus/client'
import { isControl, readLastOffset, readProducerId, readRecords, walkBatches } from '@streambus/protocol/records'
import type { PartitionLedger } from '../../../../faults/safety/ledger.ts'
import { type ReplicaView, readReplica } from '../../../../faults/safety/read-replica.ts'
import { labelOf, retrying } from '../../../../faults/safety/session.ts'
import { holds, Violation } from '../../../kit/violation.ts'
import type { ClientProcess } from '../../sim-cluster.ts'
import { type Model, partitionIn, type TopicModel } from './model.ts'

/** The topic setting that the operator changes at the primary cluster. */
export const CHANGED_SETTING = 'max.message.bytes'

/** Reads a random replica of the secondary cluster. For any time, also during faults. */
export async function readMirror(model: Model, session: ClientProcess): Promise<void> {
  const topic = model.random.pick(model.topics)
  const ledger = model.random.pick(topic.ledgers)
  const { cluster } = session
  const replicas = cluster.partition(partitionIn(cluster, ledger))?.replicas
  const isSameTopic = cluster.image.topicByName(topic.name)?.mirror?.sourceTopicId === topic.id
  if (replicas !== undefined && isSameTopic) await readChecked(model, session, ledger, model.random.pick(replicas))
}

/** Null if the broker does not respond. */
async function readChecked(
  model: Model,
  session: ClientProcess,
  ledger: PartitionLedger,
  id: number
): Promise<ReplicaView | null> {
  const { client, cluster } = session
  const partition = partitionIn(cluster, ledger)
  const replica = `broker ${id} of the ${cluster === model.sim.source ? 'source' : 'target'}`
  try {
    const view = await readReplica(await client.node(id), partition)
    cluster.trace.add(`n${id} serves ${labelOf(ledger)} from ${view.startOffset} until ${view.endOffset}`)
    // The model learns of a forced promotion, which aborts transactions, only when all topics are promoted.
    const isPromoted = cluster.image.topicById(partition.topic.id)?.mirror?.state === 'promoted'
    if (isPromoted && cluster === model.secondary) return view
    ledger.checkView(view, replica)
    if (cluster === model.secondary && !ledger.isUnchecked && !ledger.isAbandoned)
      for (const record of view.records) model.served.add(ledger.checkRecord(record, replica))
    return view
  } catch (error) {
    if (error instanceof Violation) await traceLogs(model, ledger)
    if (error instanceof Violation || error instanceof TypeError) throw error
    client.forget()
    return null
  }
}

/** Adds the batch headers of both clusters' leaders to the trace, to explain a violation. */
async function traceLogs({ sim }: Model, { topic: { name: topic }, index: partition }: PartitionLedger): Promise<void> {
  for (const cluster of [sim.source, sim.target]) {
    const lines: string[] = []
    await forEachBatch(cluster.session(), topic, partition, batch => {
      const marker = isControl(batch, 0) ? ` ${['abort', 'commit'][readRecords(batch)[0]?.key?.[3] ?? -1]}` : ''
      lines.push(`..${readLastOffset(batch, 0)} p${readProducerId(batch, 0).toString(16)}${marker}`)
    }).catch((error: Error) => lines.push(error.message))
    cluster.trace.add(`the batches of ${topic}-${partition}: ${lines.join(', ')}`)
  }
}

/** What a replica of an idle cluster lacks, or should no longer serve. */
export async function replicaProblem(
  model: Model,
  session: ClientProcess,
  { ledgers }: TopicModel
): Promise<string | null> {
  const { cluster } = session
  for (const ledger of ledgers.filter(({ isUnchecked }) => !isUnchecked)) {
    const partition = cluster.partition(partitionIn(cluster, ledger))
    if (partition === undefined) return `${labelOf(ledger)} does not exist`
    for (const id of partition.replicas) {
      const view = await readChecked(model, session, ledger, id)
      const problem = view === null ? 'no response' : viewProblem(model, ledger, view)
      if (problem !== null) return `${labelOf(ledger)} on broker ${id}: ${problem}`
    }
  }
  return null
}

function viewProblem(model: Model, ledger: PartitionLedger, view: ReplicaView): string | null {
  if (view.problem !== null) return view.problem
  const missing = ledger.missingAfter(view)
  if (missing !== null) return `it lacks ${missing}`
  if (view.startOffset < ledger.deletedBefore) return `it starts at ${view.startOffset}, not ${ledger.deletedBefore}`
  return model.mayHaveStaleKeys ? null : ledger.resurrectedIn(view)
}

/** Compares what read_uncommitted consumers get, which includes timestamps, aborted records and markers. */
export async function differenceOf(
  primary: ClientProcess,
  secondary: ClientProcess,
  topic: TopicModel
): Promise<string | null> {
  for (const ledger of topic.ledgers) {
    const logs = await Promise.all([readAll(primary, ledger), readAll(secondary, ledger)]).catch(
      (error: Error) => error
    )
    if (logs instanceof Error) return `${labelOf(ledger)} is unreadable: ${logs.message}`
    for (const offset of new Set(logs.flatMap(log => [...log.keys()]))) {
      const [original, copy] = logs.map(log => log.get(offset))
      const mayBeRemoved = ledger.isCompacted || offset < ledger.deletableBefore
      if (original === copy || (mayBeRemoved && (original === undefined || copy === undefined))) continue
      return `offset ${offset} of ${labelOf(ledger)} is ${original}, and its copy is ${copy}`
    }
  }
  const [wanted, copied] = await Promise.all(
    [primary, secondary].map(({ cluster }) => cluster.admin.describeConfig(topic, CHANGED_SETTING))
  )
  return wanted === copied ? null : `${CHANGED_SETTING} of ${topic.name} is ${wanted}, and ${copied} in its copy`
}

async function readAll(session: ClientProcess, { topic, index }: PartitionLedger): Promise<Map<number, string>> {
  const records = new Map<number, string>()
  await forEachBatch(session, topic.name, index, batch => {
    for (const { offset, timestamp, key, value, headers } of readRecords(batch)) {
      const fields = [key, value, ...headers.flatMap(header => [header.key, header.value])]
      records.set(offset, JSON.stringify([timestamp, ...fields.map(field => field?.toString())]))
    }
  })
  return records
}

async function forEachBatch(
  { client }: ClientProcess,
  topic: string,
  partition: number,
  visit: (batch: Buffer) => void
): Promise<void> {
  client.forget()
  const starts = await listOffsets(client, topic, { partitions: [partition], timestampMs: EARLIEST })
  for (let offset = starts.get(partition) ?? 0; ;) {
    const { records } = await fetchPartition(client, { topic, partition, offset })
    if (records === null || records.length === 0) return
    walkBatches(records, position => {
      visit(records.subarray(position))
      offset = readLastOffset(records, position) + 1
    })
  }
}

/** Describes the groups at the secondary cluster, which must have the offset of each group's last commit. */
export async function groupProblem(model: Model, session: ClientProcess): Promise<string | null> {
  for (const { id, commits } of model.groups) {
    const [group] = await retrying(session, () => fetchCommitted(session.client, [id]))
    // A topic that a rejoin has saved under a new name keeps its former offsets.
    const stored = group?.offsets.find(({ topic, partition }) => topic === model.topics[0]?.name && partition === 0)
    const index = Number(stored?.metadata ?? -1)
    const last = commits.findLastIndex(({ transaction }) => transaction.outcome === 'committed')
    const commit = commits[index]
    if (index < last || commit?.transaction.outcome === 'aborted') return `group ${id} has commit ${index}, not ${last}`
    holds(commit?.offset === stored?.offset, 'GROUP_SKIPS', () => `the mirror has ${JSON.stringify(group)}`)
    if (commit !== undefined) model.served.add(commit)
  }
  return null
}
