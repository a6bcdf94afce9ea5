// Writes batches at the size limit of a pushed message, which the workload never reaches. The push rules check them.
import type { PartitionLedger } from '../../../faults/safety/ledger.ts'
import { builderOf, initProducerId, produce } from '../../../faults/safety/producers.ts'
import type { Session } from '../../../faults/safety/session.ts'
import { PUSH_BYTES_MAX } from '../parts.ts'
import type { Context } from './context.ts'

/** Long enough for a healthy cluster to apply a config change, or to start a push stream. */
const SETTLE_MS = 200
/** The first batch starts the push streams, the second is pushed, and the third must be fetched. */
const BATCH_BYTES = [1_000, PUSH_BYTES_MAX, PUSH_BYTES_MAX + 1]

/** Call this last, on a healed cluster: a slow or throttled follower would need minutes to copy the batches. */
export async function writeLargeBatches(context: Context, session: Session, ledger: PartitionLedger): Promise<void> {
  const { cluster, has, count } = context
  if (ledger.isCompacted || has('balance') || has('restore')) return
  count('large batches')
  await cluster.admin.setConfig(ledger.topic, 'segment.bytes', String(4 * PUSH_BYTES_MAX))
  const random = cluster.random.fork('large batches')
  for (const bytes of BATCH_BYTES) {
    await cluster.sleep(SETTLE_MS)
    const producer = { ...(await initProducerId(session, null)), baseSequence: 0 }
    const entry = ledger.newEntry(random, null, bytes)
    const build = (): Buffer => builderOf([entry], session.clock.wallMs()).build(producer)
    const overheadBytes = build().length - bytes
    Object.assign(entry, { value: entry.value?.slice(0, -overheadBytes) })
    // A preferred leader election can still fail the request.
    const response = await produce(session, ledger, { records: build(), transactionalId: null }).catch(() => null)
    if (response?.error === 'NONE') ledger.acknowledged([entry], response.baseOffset)
  }
}
