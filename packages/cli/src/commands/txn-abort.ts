// `streambus txn abort`: aborts open transactions after confirmation.
import { abortHanging, describeTransactions, fenceProducer, requireOngoing } from '@streambus/admin'
import { printable } from '@streambus/admin/format'
import type { ClusterClient } from '@streambus/wire-client'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { printJson, printTable } from '../output/table.ts'
import { confirm } from '../prompt.ts'
import { UsageError } from '../usage-error.ts'
import { HANGING_COLUMNS, type HangingOptions, hangingOf } from './txn-find-hanging.ts'

export interface TxnAbortOptions extends HangingOptions {
  readonly hanging?: boolean
  readonly yes?: boolean
}

/** Aborts the transactions of the named ids, or with --hanging all hanging ones. Prompts unless --yes is given. */
export async function txnAbort(call: Call<TxnAbortOptions>): Promise<number> {
  const { args, options } = call
  if (options.hanging && args.length > 0) throw new UsageError('transactional ids and --hanging are mutually exclusive')
  if (!options.hanging && args.length === 0) throw new UsageError('specify transactional ids, or --hanging')
  if (!options.hanging && options.topic !== undefined) throw new UsageError('--topic requires --hanging')
  return withCluster(call, cluster => (options.hanging ? abortAllHanging(call, cluster) : abortNamed(call, cluster)))
}

async function abortNamed({ io, args, options }: Call<TxnAbortOptions>, cluster: ClusterClient): Promise<number> {
  const ids = [...new Set(args)]
  const described = await describeTransactions(cluster, ids)
  const open = ids.map(id => requireOngoing(id, described))
  const question = `abort the transaction of ${printable(ids.join(', '))} and fence its producer? This cannot be undone`
  if (!options.yes && !(await confirm(io, question))) return nothingDone(io)
  for (const transaction of open) {
    await fenceProducer(cluster, transaction)
    if (!options.json) io.stdout.line(`transaction of ${printable(transaction.transactionalId)} aborted`)
  }
  if (options.json) {
    printJson(
      io.stdout,
      ids.map(transactionalId => ({ transactionalId, aborted: true }))
    )
  }
  return ExitCode.ok
}

async function abortAllHanging(call: Call<TxnAbortOptions>, cluster: ClusterClient): Promise<number> {
  const { io, options } = call
  const { hanging, offline } = await hangingOf(call, cluster)
  if (hanging.length > 0 && !options.yes) {
    printTable(io.stderr, HANGING_COLUMNS, hanging)
    const what = hanging.length === 1 ? 'this transaction' : `these ${hanging.length} transactions`
    if (!(await confirm(io, `abort ${what}? This cannot be undone`))) return nothingDone(io)
  }
  for (const transaction of hanging) {
    await abortHanging(cluster, transaction)
    const { topic, partition, startOffset } = transaction
    if (!options.json)
      io.stdout.line(`transaction at offset ${startOffset} of ${printable(topic)}:${partition} aborted`)
  }
  if (options.json) {
    printJson(
      io.stdout,
      hanging.map(each => ({ ...each, aborted: true }))
    )
  } else if (hanging.length + offline.length === 0) io.stderr.line('no hanging transactions')
  return ExitCode.ok
}

function nothingDone(io: Call['io']): number {
  io.stderr.line('nothing was aborted')
  return ExitCode.failure
}
