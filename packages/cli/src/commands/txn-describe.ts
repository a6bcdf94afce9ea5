// `streambus txn describe`: prints what the coordinator knows of transactional ids.
import { describeTransactions, isOpen, type TransactionDescription, unknownTransaction } from '@streambus/admin'
import { formatDuration, formatTimestamp } from '@streambus/admin/format'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { bold, printFacts, printJson } from '../output/table.ts'
import type { Sink } from '../sink.ts'

/** Throws BrokerError if a transactional id does not exist. */
export async function txnDescribe(call: Call): Promise<number> {
  const { io, args, options } = call
  const ids = [...new Set(args)]
  const described = await withCluster(call, cluster => describeTransactions(cluster, ids))
  const found = ids.map(id => {
    const transaction = described.find(({ transactionalId }) => transactionalId === id)
    if (transaction === undefined) throw unknownTransaction(id)
    return transaction
  })
  if (options.json) printJson(io.stdout, found)
  else for (const each of found) print(io.stdout, each, io.clock.wallMs())
  return ExitCode.ok
}

function print(sink: Sink, transaction: TransactionDescription, nowMs: number): void {
  const { transactionalId, state, producerId, producerEpoch, coordinator, timeoutMs, startedMs, topics } = transaction
  const began = startedMs === null ? 'never' : formatTimestamp(startedMs)
  const age = startedMs !== null && isOpen(transaction) ? `, ${formatDuration(Math.max(0, nowMs - startedMs))} ago` : ''
  sink.line(bold(sink, `Transactional id ${transactionalId}`))
  printFacts(sink, [
    ['state', state],
    ['last transaction', `${began}${age}`],
    ['timeout', formatDuration(timeoutMs)],
    ['partitions', topics.map(({ topic, partitions }) => `${topic}:${partitions.join(',')}`).join(' ') || 'none'],
    ['producer', `${producerId}, epoch ${producerEpoch}`],
    ['coordinator', `broker ${coordinator}`]
  ])
}
