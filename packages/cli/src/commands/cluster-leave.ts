// `streambus cluster leave`: decommissions a broker by reassigning its partitions and unregistering it.
import { decommissionBroker, type ReassignmentPlan } from '@streambus/admin'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { fewerReplicasWarning, printPlan } from '../output/reassignment-plan.ts'
import { printJson } from '../output/table.ts'
import { confirmChange } from '../prompt.ts'
import { parseInteger } from '../usage-error.ts'

export interface LeaveOptions {
  readonly unclean?: boolean
  readonly dryRun?: boolean
  readonly yes?: boolean
}

export async function clusterLeave(call: Call<LeaveOptions>): Promise<number> {
  const { io, args, options } = call
  const id = parseInteger(args[0] as string, 'broker id', { min: 0, max: 2 ** 31 - 1 })
  const result = await withCluster(call, cluster =>
    decommissionBroker(cluster, id, {
      isUnclean: options.unclean === true,
      isDryRun: options.dryRun === true,
      confirm: plan => confirmPlan(call, plan, id),
      notify: message => io.stderr.line(message)
    })
  )
  if (result === null) return options.dryRun ? ExitCode.ok : ExitCode.failure
  if (options.json) printJson(io.stdout, { broker: id, ...result })
  else if (result.wasMember)
    io.stdout.line(`broker ${id} has left the cluster; it shuts down automatically, and its data can be deleted`)
  else io.stdout.line(`broker ${id} is not a member of the cluster: nothing to do`)
  return ExitCode.ok
}

async function confirmPlan(call: Call<LeaveOptions>, plan: ReassignmentPlan, id: number): Promise<boolean> {
  const { io, options } = call
  if (!options.json && plan.moves.length > 0) printPlan(io.stdout, plan)
  const warning = fewerReplicasWarning(plan)
  if (warning !== null) io.stderr.line(`${warning}: too few brokers remain`)
  if (options.dryRun) return false
  return confirmChange(call, `decommission broker ${id}?`)
}
