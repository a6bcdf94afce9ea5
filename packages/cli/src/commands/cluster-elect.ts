// `streambus cluster elect`: runs a preferred or, with --unclean, an unclean leader election.

import { check } from '@streambus/client'
import { type ElectLeadersResponse, Errors, electLeadersApi, errorByCode } from '@streambus/protocol'
import type { ClusterClient } from '@streambus/wire-client'
import { nameOf, type PartitionState, readClusterState } from '../brokers/cluster-state.ts'
import { findEmptyCandidates } from '../brokers/empty-candidates.ts'
import { counted, lastOnes, listed, wayOutOf } from '../brokers/judge-cluster.ts'
import { readLedCluster } from '../brokers/led-cluster.ts'
import { withCluster } from '../cluster.ts'
import { confirm } from '../confirm.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { printJson, printTable } from '../output/table.ts'

export interface ElectOptions {
  readonly unclean?: boolean
  readonly yes?: boolean
}

interface Elected {
  readonly partition: string
  /** −1: none. */
  readonly leader: number
  /** Null if the election succeeded. */
  readonly problem: string | null
}

const PREFERRED = 0
const UNCLEAN = 1

/** Elects leaders for the named topics, or for all. Exit code 1 if any election failed. */
export async function clusterElect(call: Call<ElectOptions>): Promise<number> {
  const { io, args, options } = call
  return withCluster(call, async cluster => {
    for (const topic of args) await cluster.topic(topic)
    const state = await readLedCluster(call, cluster)
    const isChosen = ({ topic }: { readonly topic: string }): boolean => args.length === 0 || args.includes(topic)
    // These partitions have a live leader, so an election does not apply to them.
    const unreadable = options.unclean ? lastOnes(state).filter(isChosen) : []
    const names = new Set(unreadable.map(nameOf))
    const selected = state.partitions
      .filter(partition => isChosen(partition) && !names.has(nameOf(partition)))
      .filter(({ leader, replicas }) => (options.unclean ? leader < 0 : leader !== replicas[0]))
    const isChecked = options.unclean === true && selected.length > 0
    const problems = isChecked ? await findEmptyCandidates(cluster, state.brokers, selected) : new Map<string, string>()
    const refused = [...problems].map(([partition, problem]): Elected => ({ partition, leader: -1, problem }))
    const due = selected.filter(partition => !problems.has(nameOf(partition)))
    if (due.length > 0 && options.unclean && !(await isWanted(call, due))) {
      io.stderr.line('nothing was changed')
      return ExitCode.failure
    }
    const results = due.length === 0 ? [] : await elect(cluster, due, options.unclean ? UNCLEAN : PREFERRED)
    const elected = [...results, ...refused]
    if (elected.length > 0 || unreadable.length === 0) report(call, elected)
    for (const replica of unreadable) {
      io.stderr.line(`the leader of ${nameOf(replica)} cannot read its log: ${wayOutOf(replica.broker)}`)
    }
    if (unreadable.length > 0) return ExitCode.failure
    return elected.every(({ problem }) => problem === null) ? ExitCode.ok : ExitCode.failure
  })
}

async function isWanted({ io, options }: Call<ElectOptions>, due: readonly PartitionState[]): Promise<boolean> {
  const what = `${counted(due.length, 'partition')} (${listed(due.map(nameOf))})`
  io.stderr.line(`${what} would lose the records that only the offline replicas have. The loss is permanent,`)
  io.stderr.line('even if those brokers return. Consumers may already have read these records.')
  return options.yes === true || confirm(io, 'accept the data loss?')
}

export async function elect(
  cluster: ClusterClient,
  due: readonly { readonly topic: string; readonly index: number }[],
  electionType: typeof PREFERRED | typeof UNCLEAN = UNCLEAN
): Promise<readonly Elected[]> {
  const topics = Map.groupBy(due, ({ topic }) => topic)
  const topicPartitions = [...topics].map(([topic, own]) => ({ topic, partitions: own.map(({ index }) => index) }))
  const answer = await cluster.sendToAny(electLeadersApi, { electionType, topicPartitions })
  check('election', answer)
  cluster.forget()
  const { partitions } = await readClusterState(cluster)
  const leaders = new Map(partitions.map(partition => [nameOf(partition), partition.leader]))
  return answer.replicaElectionResults.flatMap(({ topic, partitionResult }) =>
    partitionResult.map(result => {
      const partition = nameOf({ topic, index: result.partitionId })
      return { partition, leader: leaders.get(partition) ?? -1, problem: problemOf(result) }
    })
  )
}

type Result = ElectLeadersResponse['replicaElectionResults'][number]['partitionResult'][number]

function problemOf({ errorCode, errorMessage }: Result): string | null {
  const isDone = errorCode === Errors.NONE.code || errorCode === Errors.ELECTION_NOT_NEEDED.code
  return isDone ? null : (errorMessage ?? errorByCode(errorCode).message)
}

function report({ io, options }: Call<ElectOptions>, elected: readonly Elected[]): void {
  if (options.json) return printJson(io.stdout, elected)
  if (elected.length === 0) {
    return io.stdout.line(
      options.unclean ? 'every partition has a leader' : 'every partition is led by its preferred leader'
    )
  }
  printTable(
    io.stdout,
    [
      { title: 'PARTITION', value: row => row.partition, cuts: true },
      { title: 'LEADER', value: row => (row.leader < 0 ? 'none' : row.leader), align: 'right' },
      { title: '', value: row => row.problem ?? '', wraps: true }
    ],
    elected
  )
}
