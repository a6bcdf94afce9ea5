// `streambus cluster leave`: decommissions brokers by reassigning their partitions and unregistering them.
import { alterBalance, decommissionBrokers, type ReassignmentPlan } from '@streambus/admin'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { fewerReplicasWarning, printPlan } from '../output/reassignment-plan.ts'
import { printJson } from '../output/table.ts'
import { confirmChange } from '../prompt.ts'
import { parseInteger, UsageError } from '../usage-error.ts'

export interface LeaveOptions {
  readonly unclean?: boolean
  readonly strict?: boolean
  readonly restartWait?: number
  readonly cancel?: boolean
  readonly dryRun?: boolean
  readonly yes?: boolean
}

const HAS_LEFT = 'has left the cluster; it shuts down automatically, and its data can be deleted'
const NOT_A_MEMBER = 'is not a member of the cluster: nothing to do'

export async function clusterLeave(call: Call<LeaveOptions>): Promise<number> {
  const { io, args, options } = call
  const idTexts = (args[0] as string).split(',')
  const ids = [...new Set(idTexts.map(text => parseInteger(text.trim(), 'broker id', { min: 0, max: 2 ** 31 - 1 })))]
  if (options.cancel) return cancelLeave(call, ids)
  const results = await withCluster(call, cluster =>
    decommissionBrokers(cluster, ids, {
      isUnclean: options.unclean === true,
      isStrict: options.strict === true,
      restartWaitMs: options.restartWait,
      isDryRun: options.dryRun === true,
      confirm: plan => confirmPlan(call, plan, ids),
      notify: message => io.stderr.line(message)
    })
  )
  if (results === null) return options.dryRun ? ExitCode.ok : ExitCode.failure
  const rows = Array.from(results, ([broker, result]) => ({ broker, ...result }))
  if (options.json) printJson(io.stdout, idTexts.length === 1 ? rows[0] : rows)
  else
    for (const { broker, wasMember } of rows) io.stdout.line(`broker ${broker} ${wasMember ? HAS_LEFT : NOT_A_MEMBER}`)
  return ExitCode.ok
}

async function cancelLeave(call: Call<LeaveOptions>, ids: readonly number[]): Promise<number> {
  const { io, options } = call
  if (options.unclean || options.strict || options.restartWait !== undefined || options.dryRun)
    throw new UsageError('--cancel cannot be combined with --unclean, --strict, --restart-wait or --dry-run')
  await withCluster(call, cluster => alterBalance(cluster, { stayingBrokers: ids }))
  if (options.json) printJson(io.stdout, { cancelled: ids })
  else for (const id of ids) io.stdout.line(`broker ${id} stays in the cluster`)
  return ExitCode.ok
}

async function confirmPlan(call: Call<LeaveOptions>, plan: ReassignmentPlan, ids: readonly number[]): Promise<boolean> {
  const { io, options } = call
  if (!options.json && plan.moves.length > 0) printPlan(io.stdout, plan)
  const warning = fewerReplicasWarning(plan)
  if (warning !== null) io.stderr.line(`${warning}: too few brokers remain`)
  if (options.dryRun) return false
  return confirmChange(call, `decommission broker ${ids.join(', ')}?`)
}
