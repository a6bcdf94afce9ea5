// A topic that the earlier release deletes, and that the working tree must undelete.
import assert from 'node:assert/strict'
import { eventually } from '../../../tools/wait.ts'
import { Admin } from '../../faults/safety/admin.ts'
import { commitOffset, offsetsOf } from '../../faults/safety/deleted-topics.ts'
import { PartitionLedger } from '../../faults/safety/ledger.ts'
import { TransactionalProducer } from '../../faults/safety/producers.ts'
import type { Session } from '../../faults/safety/session.ts'
import { verifyReplica } from '../../faults/safety/verify-replica.ts'
import { WAIT_MS_MAX } from './record-load.ts'
import { runCommand, WORKING_TREE } from './release.ts'

const [NAME, GROUP, GROUP_OFFSET] = ['deleted', 'deleted-readers', 7]
const REPLICAS = [5, 3, 1]
const CONFIGS = { 'segment.bytes': '8192', 'retention.ms': '123456789' }
const RECORDS_PER_TRANSACTION = 50

/** Writes several segments with committed and aborted records, commits a group offset, and deletes the topic. */
export async function leaveDeletedTopic(session: Session): Promise<PartitionLedger> {
  const admin = new Admin(session)
  const topic = await admin.createTopic({ name: NAME, assignment: [REPLICAS], configs: CONFIGS })
  const ledger = new PartitionLedger({ topic, index: 0 }, false)
  const producer = new TransactionalProducer(session, NAME)
  for (const end of ['commit', 'abort', 'commit'] as const) {
    await producer.write(ledger, RECORDS_PER_TRANSACTION)
    await producer.end(end)
  }
  assert.equal(ledger.committed().length, 2 * RECORDS_PER_TRANSACTION)
  assert.equal(await commitOffset(session, GROUP, NAME, GROUP_OFFSET), 'NONE')
  assert.equal(await admin.deleteTopic(topic), 'NONE')
  await eventually(async () => assert.deepEqual(await offsetsOf(session, GROUP), []), WAIT_MS_MAX)
  return ledger
}

/** Undeletes the topic, and checks the records of every replica, the settings and the group offset. */
export async function verifyUndelete(session: Session, bootstrap: string, ledger: PartitionLedger): Promise<void> {
  await runCommand(WORKING_TREE, 'topic', 'undelete', NAME, '-b', bootstrap)
  await eventually(async () => {
    for (const id of REPLICAS) assert.ifError(await verifyReplica(session, ledger, id))
    for (const [name, value] of Object.entries(CONFIGS))
      assert.equal(await new Admin(session).describeConfig(ledger.topic, name), value)
    assert.deepEqual(await offsetsOf(session, GROUP), [`${NAME}=${GROUP_OFFSET}`])
  }, WAIT_MS_MAX)
}
