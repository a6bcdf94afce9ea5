// Stalls the copy while the source changes its logs. No other client runs, so a partition can also be idle.
import type { PartitionLedger } from '../../../../../faults/safety/ledger.ts'
import { IdempotentProducer, TransactionalProducer } from '../../../../../faults/safety/producers.ts'
import { deleteRecords, electUnclean } from '../events.ts'
import { type Model, partitionIn, type TopicModel } from '../model.ts'
import { redefine, throttle } from '../operator.ts'
import { checkClusterBackup } from './backups.ts'
import { leaderOf } from './logs.ts'

/** At this rate, each Fetch response has about one batch. */
export const TRICKLE_BYTES_PER_SECOND = 1_000
const TOPICS_PER_RUN = 3
/** Longer than the time between two cuts. */
const CUT_WAIT_MS = 2_500

/** A standby keeps taking cuts meanwhile, which the source's changes make impossible to copy. */
export async function lagBehind(model: Model): Promise<void> {
  for (const topic of model.topics.slice(1, 1 + TOPICS_PER_RUN)) {
    await changeDuringStall(model, topic)
    // A slow copy completes the waiting cuts one by one.
    const isSlow = topic.kind === 'unstable' || model.random.chance(0.5)
    await throttle(model, isSlow ? TRICKLE_BYTES_PER_SECOND : null)
    await model.primary.sleep(topic.kind === 'unstable' ? 3 * CUT_WAIT_MS : CUT_WAIT_MS)
  }
  await throttle(model, null)
  if (model.has('backup')) await barelyCatchUp(model, true).then(() => checkClusterBackup(model))
  if (!model.has('redefine')) return
  const ledger = await barelyCatchUp(model, true)
  await Promise.all([redefine(model), model.has('crashes') ? crashLeader(model, ledger) : null])
}

async function crashLeader(model: Model, ledger: PartitionLedger): Promise<void> {
  const { secondary } = model
  const { leader = -1 } = secondary.partition(partitionIn(secondary, ledger)) ?? {}
  if (leader < 0) return
  await model.pause(50)
  await secondary.stop('kill', leader)
  await model.pause(2 * CUT_WAIT_MS)
  secondary.start(leader)
}

/**
 * Ends as soon as the copy has caught up, and a standby has stored that. The secondary has not cleaned up yet. Resolves
 * with the partition that has lagged.
 */
export async function barelyCatchUp(model: Model, untilCut: boolean): Promise<PartitionLedger> {
  const { secondary, sim } = model
  const topic = (model.topics.findLast(({ kind }) => kind === 'compacted') ?? model.topics[1]) as TopicModel
  const ledger = await changeDuringStall(model, topic)
  await throttle(model, null)
  const isBehind = (): boolean => {
    const { cut, mirror } = secondary.image.topicByName(topic.name) ?? {}
    if (mirror?.state !== 'mirroring') return false
    if (!untilCut || cut === undefined) return sim.lagProblem(topic.name, secondary) !== null
    return topic.ledgers.some(({ index, endOffset }) => (cut.endOffsets[index] ?? 0) < endOffset)
  }
  await secondary.until(() => (isBehind() ? `${topic.name} does not catch up` : null), 90_000)
  return ledger
}

async function changeDuringStall(model: Model, topic: TopicModel): Promise<PartitionLedger> {
  const { primary, random } = model
  const ledger = random.pick(topic.ledgers)
  const session = primary.session()
  const producer = new IdempotentProducer(session, ledger)
  const write = async (): Promise<void> => {
    for (let left = random.between(3, 6); left > 0; left--) await producer.write(random.between(1, 4))
  }
  const transactional = new TransactionalProducer(session, 'lagging')
  if (model.has('transactions') && topic.kind !== 'unstable')
    for (const each of [ledger, ...(model.topics[0]?.ledgers ?? [])]) await transactional.write(each, 2)
  model.count('stalled copies', topic.name)
  await throttle(model, 1)
  await write().then(() => model.pause(CUT_WAIT_MS))
  await transactional.end(random.pick(['commit', 'commit', 'abort']))
  if (topic.kind === 'unstable' && model.has('unclean'))
    await electUnclean(model, primary, () => writeLostTail(model, ledger, write))
  if (topic.kind !== 'plain') for (let left = 2; left > 0; left--) await write().then(() => model.pause(CUT_WAIT_MS))
  // A cut may then have the partition's final end offset.
  if (model.has('standby') && random.chance(0.6)) await primary.sleep(CUT_WAIT_MS)
  if (topic.kind !== 'unstable' && model.has('delete-records') && random.chance(0.8))
    await deleteAllBut(model, ledger, random.pick([0, 1, 3]))
  session.end('kill')
  return ledger
}

/** Writes the records that an unclean election will lose. They are in a waiting cut, are copied, or are skipped. */
async function writeLostTail(model: Model, ledger: PartitionLedger, write: () => Promise<void>): Promise<void> {
  const { primary, random } = model
  const fate = random.pick(['cut', 'copied', ...(model.has('delete-records') ? ['skipped'] : [])])
  await write()
  if (fate === 'cut') return primary.sleep(2 * CUT_WAIT_MS)
  await write().then(write)
  if (fate === 'skipped') await deleteAllBut(model, ledger, 0)
  await throttle(model, null)
  await primary.sleep(1_000)
  // The mirror then notices the divergence only after more cuts.
  if (fate === 'copied') await throttle(model, 1).then(write)
}

function deleteAllBut(model: Model, ledger: PartitionLedger, count: number): Promise<void> {
  return deleteRecords(model, ledger, Math.max(0, (leaderOf(model.primary, ledger)?.highWatermark ?? 0) - count))
}
