// Adds topics that already have records to a running mirror, whose throttle makes their first copy slow.
import { fillerFor } from '@streambus/storage-log'
import type { Entry, PartitionLedger } from '../../../../../faults/safety/ledger.ts'
import {
  builderOf,
  IdempotentProducer,
  initProducerId,
  type ProducerId,
  produce
} from '../../../../../faults/safety/producers.ts'
import { retrying } from '../../../../../faults/safety/session.ts'
import { shuffled } from '../../../../kit/random.ts'
import type { ClientProcess } from '../../../sim-cluster.ts'
import { createTopic, deleteRecords } from '../events.ts'
import type { Model, TopicModel } from '../model.ts'
import { alter, control, expectStatus, throttle } from '../operator.ts'
import { TRICKLE_BYTES_PER_SECOND } from './lag.ts'
import { leaderOf } from './logs.ts'

const DAY_MS = 86_400_000
/** The longest time for which a large added topic may stop the cuts, according to docs/STANDBY.md. */
const CUT_STALL_MS_MAX = 60_000
/** Two of these gaps exceed what one append may span. */
const GAP_OFFSETS = 2 ** 33 + 1

/** Compaction keeps the header of each producer's last batch, so one producer per record would leave no offset gaps. */
const producers = new WeakMap<PartitionLedger, ProducerId>()

/** The mirror excludes the topic until `beginCopy`. */
async function createExcluded(
  model: Model,
  kind: TopicModel['kind'],
  configs: Record<string, string>
): Promise<readonly [TopicModel, PartitionLedger]> {
  const { primary, random } = model
  const name = `app.added.${primary.nowMs}`
  await alter(model, { excludedTopics: name })
  const assignment = [shuffled(random, primary.ids).slice(0, 3)]
  const topic = await createTopic(model, kind, { name, assignment, configs })
  return [topic, topic.ledgers[0] as PartitionLedger]
}

async function beginCopy(model: Model, topic: TopicModel, ledger: PartitionLedger): Promise<void> {
  model.topics.push(topic)
  await alter(model, { excludedTopics: null, bytesPerSecond: TRICKLE_BYTES_PER_SECOND })
  await model.secondary.until(() => (leaderOf(model.secondary, ledger)?.highWatermark ? null : 'no copy begins'))
}

/**
 * The source removes tombstones whose values the first copy already has: after its `delete.retention.ms` is lowered, or
 * on a follower that then becomes the leader. The topic must fail, or else end with the right value for each key.
 */
export async function purgeDuringFirstCopy(model: Model): Promise<void> {
  const { primary, random } = model
  const configs = { 'cleanup.policy': 'compact,delete', 'min.cleanable.dirty.ratio': '0.01', 'segment.ms': '400' }
  const [topic, ledger] = await createExcluded(model, 'compacted', configs)
  const leader = primary.machine(primary.partition(ledger)?.leader ?? 1)
  const session = primary.session()
  const failsOver = primary.ids.length > 1 && random.chance(0.6)
  const setRetention = (ms: number): Promise<unknown> => primary.admin.setConfig(topic, 'delete.retention.ms', `${ms}`)
  const purge = async (): Promise<void> => {
    await setRetention(100)
    for (let left = 5; left > 0; left--)
      await primary.sleep(600).then(() => write(session, ledger, { key: `${left}`, value: 'roll' }))
  }
  model.count('purges during a first copy', failsOver ? 'on a follower' : 'on the leader')
  topic.causes.add('tombstones')
  leader.isCleanerStalled = true
  for (const key of 'abcdef') await write(session, ledger, { key, value: key.repeat(600) })
  await write(session, ledger, { key: 'a', value: null })
  if (random.chance(0.5)) await write(session, ledger, { key: 'last', value: '' })
  if (failsOver) await purge().then(() => setRetention(DAY_MS))
  await beginCopy(model, topic, ledger)
  await control(model, 'pause')
  if (failsOver) await primary.stop('graceful', leader.id)
  leader.isCleanerStalled = false
  if (failsOver) primary.start(leader.id)
  else await purge()
  await throttle(model, null)
  await control(model, 'resume')
  session.end('kill')
}

/** The copy of an old topic, whose offsets are high, takes minutes. A standby must keep storing cuts of the others. */
export async function addLargeTopic(model: Model): Promise<void> {
  const { primary, secondary } = model
  const [topic, ledger] = await createExcluded(model, 'plain', {})
  const session = primary.session()
  model.count('large added topics')
  await write(session, ledger, { key: 'first', value: '' })
  for (let left = 2; left > 0; left--) {
    const { leader = -1 } = primary.partition(ledger) ?? {}
    const leadership = primary.machine(leader).running?.partitions.leaderById(topic.id, 0)
    if (typeof leadership !== 'object') break
    const endOffset = leadership.replica.log.logEndOffset + GAP_OFFSETS
    leadership.appendImported(fillerFor(endOffset - 1, endOffset, leadership.epoch))
    await write(session, ledger, { key: 'first', value: '' })
  }
  await deleteRecords(model, ledger, ledger.endOffset)
  // Records that were deleted before the copy began are not missed.
  model.missed.possibleTopics.delete(topic.name)
  for (let left = 50; left > 0; left--) await write(session, ledger, { key: 'large', value: 'x'.repeat(2_000) }, DAY_MS)
  await beginCopy(model, topic, ledger)
  if (model.has('standby')) {
    const other = model.topics[0]?.ledgers[0] as PartitionLedger
    await new IdempotentProducer(session, other).write(1)
    const cutOffset = (): number => secondary.image.topicByName(other.topic.name)?.cut?.endOffsets[0] ?? 0
    await secondary.until(() => (cutOffset() < other.endOffset ? 'no cut is stored' : null), CUT_STALL_MS_MAX)
    await expectStatus(model, secondary, `that cuts lack ${topic.name}`, ({ problems }) =>
      problems.some(({ subject }) => subject === topic.name)
    )
  }
  await throttle(model, null)
  session.end('kill')
}

/** Writes one record with a timestamp that is `ageMs` old. */
async function write(
  session: ClientProcess,
  ledger: PartitionLedger,
  { key, value }: Pick<Entry, 'key' | 'value'>,
  ageMs = 0
): Promise<void> {
  const entry = { id: `<${ledger.topic.id} ${ledger.endOffset}>`, key, value, transaction: null, offset: -1 }
  const id = producers.get(ledger) ?? (await initProducerId(session, null))
  producers.set(ledger, id)
  const producer = { ...id, baseSequence: ledger.entries().length }
  ledger.add(entry)
  const request = { records: builderOf([entry], session.clock.wallMs() - ageMs).build(producer), transactionalId: null }
  ledger.acknowledged([entry], (await retrying(session, () => produce(session, ledger, request))).baseOffset)
}
