// `streambus txn list`: lists transactional ids, optionally by state.
import {
  describeTransactions,
  isOpen,
  type ListedTransaction,
  listTransactions,
  offlineNotice,
  TRANSACTION_STATES
} from '@streambus/admin'
import { formatDuration } from '@streambus/admin/format'
import type { ClusterClient } from '@streambus/wire-client'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { type Column, printJson, printTable } from '../output/table.ts'
import { isWatching, printedLines, type WatchOptions, watchCluster } from '../output/watch.ts'
import { UsageError } from '../usage-error.ts'

export interface TxnListOptions extends WatchOptions {
  readonly state?: readonly string[]
  readonly open?: boolean
}

interface Row extends ListedTransaction {
  /** Age of the open transaction; null if none is open. */
  readonly openMs: number | null
  readonly partitions: number
}

export async function txnList(call: Call<TxnListOptions>): Promise<number> {
  const { io, options } = call
  const states = statesOf(options)
  const readRows = async (cluster: ClusterClient): Promise<{ rows: Row[]; notices: string[] }> => {
    const { transactions, offline } = await listTransactions(cluster, { states })
    const listed = transactions.filter(each => options.open !== true || isOpen(each))
    return { rows: await withAges(cluster, listed, io.clock.wallMs()), notices: offlineNotice(offline) }
  }
  if (isWatching(call)) {
    const frame = async (cluster: ClusterClient): Promise<string[]> => {
      const { rows, notices } = await readRows(cluster)
      if (rows.length === 0) return notices.length > 0 ? notices : [noneText(options)]
      return [...notices, ...printedLines(io.stdout, sink => printTable(sink, COLUMNS, rows))]
    }
    await watchCluster(call, { what: 'transactions', frame })
    return ExitCode.ok
  }
  const { rows, notices } = await withCluster(call, readRows)
  for (const notice of notices) io.stderr.line(`streambus: ${notice}`)
  if (options.json) printJson(io.stdout, rows)
  else if (rows.length > 0) printTable(io.stdout, COLUMNS, rows)
  else if (notices.length === 0) io.stderr.line(noneText(options))
  return ExitCode.ok
}

/** Describes only open transactions, because only they have an age. */
async function withAges(cluster: ClusterClient, listed: readonly ListedTransaction[], nowMs: number): Promise<Row[]> {
  const open = listed.filter(isOpen).map(({ transactionalId }) => transactionalId)
  const described = new Map((await describeTransactions(cluster, open)).map(each => [each.transactionalId, each]))
  return listed.map(each => {
    const { startedMs = null, topics = [] } = described.get(each.transactionalId) ?? {}
    const partitions = topics.reduce((count, topic) => count + topic.partitions.length, 0)
    return { ...each, openMs: startedMs === null ? null : Math.max(0, nowMs - startedMs), partitions }
  })
}

const COLUMNS: readonly Column<Row>[] = [
  { title: 'ID', value: row => row.transactionalId, canTruncate: true },
  { title: 'STATE', value: row => row.state },
  { title: 'OPEN FOR', value: row => (row.openMs === null ? '-' : formatDuration(row.openMs)), align: 'right' },
  { title: 'PARTITIONS', value: row => row.partitions, align: 'right' },
  { title: 'PRODUCER', value: row => row.producerId, align: 'right' },
  { title: 'COORDINATOR', value: row => row.coordinator, align: 'right', canOmit: true }
]

function noneText({ state, open }: TxnListOptions): string {
  if (open) return 'no open transactions'
  if (state !== undefined) return 'no transactional ids match; `streambus txn list` lists all of them'
  return 'no transactional ids; one is created when a producer with a transactional.id starts'
}

/** Case-insensitive; values may be comma-separated or repeated. Throws UsageError. */
function statesOf({ state = [] }: TxnListOptions): string[] {
  const names = new Map(TRANSACTION_STATES.map(name => [name.toLowerCase(), name]))
  return state
    .flatMap(text => text.split(','))
    .map(text => {
      const name = names.get(text.trim().toLowerCase())
      if (name !== undefined) return name
      throw new UsageError(`--state is '${text}'; expected one or more of ${TRANSACTION_STATES.join(', ')}`)
    })
}
