// `streambus cluster reassign`: changes the replication factor or replica placement, after showing the plan.
import { Errors } from '@streambus/protocol'
import { BrokerError, type ClusterClient } from '@streambus/wire-client'
import { type BrokerState, type ClusterState, nameOf, type PartitionState } from '../brokers/cluster-state.ts'
import { counted } from '../brokers/judge-cluster.ts'
import { readLedCluster } from '../brokers/led-cluster.ts'
import { parseRate, setMoveRate } from '../brokers/move-rate.ts'
import { beginMoves, fewerCopies, type Plan, planMoves, printPlan, untilMoved } from '../brokers/moves.ts'
import { withCluster } from '../cluster.ts'
import { confirm } from '../confirm.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { printJson } from '../output/table.ts'
import { UsageError } from '../usage-error.ts'

export interface ReassignOptions {
  readonly all?: boolean
  readonly replicas?: number
  readonly brokers?: string
  readonly cancel?: boolean
  readonly throttle?: string
  readonly dryRun?: boolean
  readonly yes?: boolean
  readonly watch?: boolean
}

/** Without --replicas and --brokers, partitions are spread evenly over all brokers. */
export async function clusterReassign(call: Call<ReassignOptions>): Promise<number> {
  const { args, options } = call
  const { all = false, cancel = false, throttle } = options
  const isOnlyThrottle = throttle !== undefined && args.length === 0 && !all
  if (all && args.length > 0) throw new UsageError('topic names and --all are mutually exclusive')
  if (args.length === 0 && !all && !isOnlyThrottle) throw new UsageError('specify topics, or --all')
  if (cancel && (options.replicas ?? options.brokers) !== undefined) {
    throw new UsageError('--cancel cannot be combined with --replicas or --brokers')
  }
  if (throttle !== undefined) parseRate(throttle)
  return withCluster(call, async cluster => {
    if (isOnlyThrottle) {
      await readLedCluster(call, cluster)
      await limitMoves(call, cluster)
      return ExitCode.ok
    }
    const state = await readLedCluster(call, cluster)
    for (const topic of args) if (!state.partitions.some(each => each.topic === topic)) await cluster.topic(topic)
    return cancel ? cancelMoves(call, cluster, state) : reassign(call, cluster, state)
  })
}

/** Called only after the rest of the command is validated, because the throttle persists. */
async function limitMoves(call: Call<ReassignOptions>, cluster: ClusterClient): Promise<void> {
  const { throttle, dryRun = false } = call.options
  if (throttle !== undefined && !dryRun) await setMoveRate(call, cluster, throttle)
}

async function reassign(call: Call<ReassignOptions>, cluster: ClusterClient, state: ClusterState): Promise<number> {
  const { io, args, options } = call
  const onto = brokersFor(state, options.brokers)
  const isChosen = ({ topic }: { readonly topic: string }): boolean => args.length === 0 || args.includes(topic)
  if (options.brokers === undefined) refuseWhileAway(state, isChosen)
  const { replicas: replicationFactor = null } = options
  if (replicationFactor !== null && replicationFactor > onto.length) {
    const many = counted(onto.length, 'broker')
    throw new UsageError(`--replicas ${replicationFactor}: each replica needs its own broker, and there are ${many}`)
  }
  const plan = await planMoves(cluster, state, {
    onto,
    isChosen,
    replicationFactor,
    isSpread: replicationFactor === null && options.brokers === undefined
  })
  const isBegun = plan.moves.length > 0 && (await mayBegin(call, plan))
  if (isBegun || plan.moves.length === 0) await limitMoves(call, cluster)
  if (isBegun) await beginMoves(cluster, plan.moves)
  if (isBegun && options.watch) await untilMoved(call, cluster, plan.moves)
  if (options.json) printJson(io.stdout, { ...plan, isBegun })
  else if (plan.moves.length === 0) io.stdout.line('nothing to reassign: the current assignment already matches')
  else if (isBegun) {
    const what = counted(plan.moves.length, 'partition')
    io.stdout.line(
      options.watch
        ? `${what} reassigned`
        : `started reassigning ${what}; \`streambus cluster status\` shows the progress`
    )
  }
  return isBegun || options.dryRun || plan.moves.length === 0 ? ExitCode.ok : ExitCode.failure
}

/** Prevents moving replicas off a broker that is only restarting. Throws BrokerError. */
function refuseWhileAway(
  { brokers, partitions }: ClusterState,
  isChosen: (partition: PartitionState) => boolean
): void {
  const holders = new Set(partitions.filter(isChosen).flatMap(({ replicas }) => replicas))
  const away = brokers.find(({ id, isThere }) => !isThere && holders.has(id))
  if (away === undefined) return
  const wayOut = `start it first; if it will not return, \`streambus cluster leave ${away.id}\` replaces its replicas`
  throw new BrokerError(
    Errors.REPLICA_NOT_AVAILABLE,
    `broker ${away.id}`,
    `it is down and has replicas of these topics: ${wayOut}`
  )
}

/** Prints the plan and prompts for confirmation. */
async function mayBegin({ io, options }: Call<ReassignOptions>, plan: Plan): Promise<boolean> {
  if (!options.json) printPlan(io.stdout, plan)
  const fewer = fewerCopies(plan)
  if (fewer !== null && options.replicas === undefined) io.stderr.line(`${fewer}: each replica needs its own broker`)
  if (options.dryRun) return false
  if (options.yes || (await confirm(io, 'start the reassignment?'))) return true
  io.stderr.line('nothing was changed')
  return false
}

/** The brokers in --brokers, or all live brokers. */
function brokersFor({ brokers }: ClusterState, text: string | undefined): readonly BrokerState[] {
  const there = brokers.filter(({ isThere }) => isThere)
  if (text === undefined) return there
  const ids = text.split(',').map(id => id.trim())
  const twice = ids.find((id, i) => ids.indexOf(id) !== i)
  if (twice !== undefined) throw new UsageError(`--brokers lists ${twice} twice`)
  const unknown = ids.find(id => !there.some(broker => String(broker.id) === id))
  if (unknown === undefined) return there.filter(({ id }) => ids.includes(String(id)))
  const names = there.map(({ id }) => id).join(', ')
  throw new UsageError(`--brokers: '${unknown}' is not a live broker; live brokers: ${names}`)
}

async function cancelMoves(
  call: Call<ReassignOptions>,
  cluster: ClusterClient,
  { moves }: ClusterState
): Promise<number> {
  const { io, args, options } = call
  await limitMoves(call, cluster)
  const ours = moves.filter(({ topic }) => args.length === 0 || args.includes(topic))
  if (!options.dryRun)
    await beginMoves(
      cluster,
      ours.map(move => ({ ...move, target: null }))
    )
  if (options.json) printJson(io.stdout, { cancelled: ours.map(nameOf), isDone: options.dryRun !== true })
  else if (ours.length === 0) io.stdout.line('no reassignment is in progress')
  else
    io.stdout.line(
      `reassignment of ${counted(ours.length, 'partition')} ${options.dryRun ? 'would be cancelled' : 'cancelled'}`
    )
  return ExitCode.ok
}
