// `streambus cluster reassign`: changes the replication factor or replica placement, after showing the plan.
import {
  alterConfigs,
  awaitReassignments,
  type ClusterState,
  leavingIdsOf,
  partitionName,
  planAssignment,
  type ReassignmentPlan,
  readBalance,
  readStateForChange,
  submitReassignments,
  throttleUpdate,
  unchangedTargets,
  withBytesToCopy
} from '@streambus/admin'
import type { PlannedMove } from '@streambus/admin/replica-plan'
import { counted, formatBytes } from '@streambus/base/format'
import { Errors } from '@streambus/protocol'
import { BrokerError, type ClusterClient } from '@streambus/wire-client'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { parseByteRate } from '../options/settings.ts'
import { fewerReplicasWarning, printPlan } from '../output/reassignment-plan.ts'
import { printJson } from '../output/table.ts'
import { confirmChange } from '../prompt.ts'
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
  const needsTopics = cancel || (options.replicas ?? options.brokers) !== undefined
  const isOnlyThrottle = throttle !== undefined && args.length === 0 && !all && !needsTopics
  if (all && args.length > 0) throw new UsageError('topic names and --all are mutually exclusive')
  if (args.length === 0 && !all && !isOnlyThrottle) throw new UsageError('specify topics, or --all')
  if (cancel && (options.replicas ?? options.brokers) !== undefined) {
    throw new UsageError('--cancel cannot be combined with --replicas or --brokers')
  }
  if (throttle !== undefined) parseRate(throttle)
  return withCluster(call, async cluster => {
    const state = await readStateForChange(cluster, options.dryRun, message => call.io.stderr.line(message))
    if (isOnlyThrottle) {
      await applyThrottle(call, cluster)
      return ExitCode.ok
    }
    for (const topic of args) if (!state.partitions.some(each => each.topic === topic)) await cluster.topic(topic)
    return cancel ? cancelReassignments(call, cluster, state) : reassign(call, cluster, state)
  })
}

/** Called only after the rest of the command is validated, because the throttle persists. */
async function applyThrottle(call: Call<ReassignOptions>, cluster: ClusterClient): Promise<void> {
  const { throttle, dryRun = false } = call.options
  if (throttle === undefined || dryRun) return
  const rate = parseRate(throttle)
  await alterConfigs(cluster, throttleUpdate(rate), false)
  const result =
    rate === null ? 'removed' : `set to ${formatBytes(rate)} per second per broker; --throttle none removes it`
  call.io.stderr.line(`replication throttle ${result}`)
}

async function reassign(call: Call<ReassignOptions>, cluster: ClusterClient, state: ClusterState): Promise<number> {
  const { io, options } = call
  const balance = await readBalance(cluster, state)
  const plan = await withBytesToCopy(cluster, state, plannedMoves(call, state, leavingIdsOf(balance)))
  const isBegun = plan.moves.length > 0 && (await confirmPlan(call, plan))
  const isAccepted = isBegun || plan.moves.length === 0
  if (isAccepted) await applyThrottle(call, cluster)
  if (isBegun) await submitReassignments(cluster, plan.moves, { isPlanned: options.brokers === undefined })
  if (isAccepted && !options.dryRun && options.brokers !== undefined && balance !== null) {
    await submitReassignments(cluster, unchangedTargets(state, call.args, plan.moves))
    if (!options.json)
      io.stderr.line('the partitions are pinned: balancing skips them until `streambus cluster balance unpin`')
  }
  if (isBegun && options.watch) await awaitReassignments(cluster, plan.moves, message => io.stderr.line(message))
  if (options.json) printJson(io.stdout, { ...plan, isBegun })
  else if (plan.moves.length === 0) io.stdout.line('nothing to reassign: the current assignment already matches')
  else if (isBegun) {
    const partitionsText = counted(plan.moves.length, 'partition')
    io.stdout.line(
      options.watch
        ? `${partitionsText} reassigned`
        : `started reassigning ${partitionsText}; \`streambus cluster status\` shows the progress`
    )
  }
  return isAccepted || options.dryRun ? ExitCode.ok : ExitCode.failure
}

/** Throws UsageError or BrokerError if the reassignment is not possible. */
function plannedMoves(
  { args: topics, options }: Call<ReassignOptions>,
  state: ClusterState,
  leavingIds: readonly number[]
): readonly PlannedMove[] {
  const ids = options.brokers?.split(',').map(id => id.trim())
  const duplicateId = ids?.find((id, i) => ids.indexOf(id) !== i)
  if (duplicateId !== undefined) throw new UsageError(`--brokers lists ${duplicateId} twice`)
  const brokers = ids?.map(id => (String(Number(id)) === id ? Number(id) : Number.NaN)) ?? null
  const outcome = planAssignment(
    { ...state, leavingIds },
    { topics, brokers, replicationFactor: options.replicas ?? null }
  )
  switch (outcome.kind) {
    case 'planned':
      return outcome.moves
    case 'target-not-live': {
      const liveIdsText = outcome.liveIds.join(', ')
      throw new UsageError(`--brokers: '${ids?.[outcome.position]}' is not a live broker; live brokers: ${liveIdsText}`)
    }
    case 'too-few-brokers': {
      const brokersText = counted(outcome.brokerCount, 'broker')
      throw new UsageError(
        `--replicas ${options.replicas ?? 1}: each replica needs its own broker, and there are ${brokersText}`
      )
    }
    case 'replica-down': {
      const id = outcome.brokerId
      const remedy = `start it first; if it will not return, \`streambus cluster leave ${id}\` replaces its replicas`
      const detail = `it is down and has replicas of these topics: ${remedy}`
      throw new BrokerError(Errors.REPLICA_NOT_AVAILABLE, `broker ${id}`, detail)
    }
  }
}

/** Prints the plan and prompts for confirmation. */
async function confirmPlan(call: Call<ReassignOptions>, plan: ReassignmentPlan): Promise<boolean> {
  const { io, options } = call
  if (!options.json) printPlan(io.stdout, plan)
  const warning = fewerReplicasWarning(plan)
  if (warning !== null && options.replicas === undefined)
    io.stderr.line(`${warning}: each replica needs its own broker`)
  if (options.dryRun) return false
  return confirmChange(call, 'start the reassignment?')
}

async function cancelReassignments(
  call: Call<ReassignOptions>,
  cluster: ClusterClient,
  { moves }: ClusterState
): Promise<number> {
  const { io, args, options } = call
  await applyThrottle(call, cluster)
  const toCancel = moves.filter(({ topic }) => args.length === 0 || args.includes(topic))
  if (!options.dryRun)
    await submitReassignments(
      cluster,
      toCancel.map(move => ({ ...move, target: null }))
    )
  if (options.json) printJson(io.stdout, { cancelled: toCancel.map(partitionName), isDone: options.dryRun !== true })
  else if (toCancel.length === 0) io.stdout.line('no reassignment is in progress')
  else
    io.stdout.line(
      `reassignment of ${counted(toCancel.length, 'partition')} ${options.dryRun ? 'would be cancelled' : 'cancelled'}`
    )
  return ExitCode.ok
}

/** Parses --throttle into bytes per second. Returns null for `none`, which means no limit. */
export function parseRate(text: string): number | null {
  if (text === 'none') return null
  const rate = parseByteRate(text, '--throttle')
  if (rate > 0) return rate
  throw new UsageError(`--throttle is '${text}'; expected bytes per second, such as 20MB, or none`)
}
