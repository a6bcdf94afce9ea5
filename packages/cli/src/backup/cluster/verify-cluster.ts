// `streambus restore --verify` of a cluster backup or a cut: reads and checks all that a restore needs.
import { ExitCode } from '../../exit-codes.ts'
import type { Call } from '../../io.ts'
import { formatBytes } from '../../output/format.ts'
import { printJson } from '../../output/table.ts'
import { longWork } from '../long-work.ts'
import { planOf } from './restore-brokers.ts'
import { printDamage, remoteSummary, summaryOf } from './restore-output.ts'
import type { SavedCluster } from './saved-cluster.ts'
import { verifyLogs } from './verify-logs.ts'

/** Resolves with the exit code. Rejects with DamagedError if the metadata is unusable. */
export async function verifyCluster(call: Call<{ readonly progress?: boolean }>, saved: SavedCluster): Promise<number> {
  const { io, options } = call
  const { location, cut, logs, createdAt } = saved
  const plan = planOf(saved, { brokerIds: saved.brokerIds, restoreId: '' })
  const damage = await longWork(call, async onBytes => [
    ...(await verifyLogs(saved, onBytes)),
    ...((await cut?.checkRemote({ plan, isDeep: true, onBytes })) ?? [])
  ])
  const bytes = logs.reduce((sum, log) => sum + log.bytes, 0)
  if (options.json) printJson(io.stdout, { ...summaryOf(saved, plan), bytes, damage })
  else {
    const { remoteSegments, remoteBytes } = remoteSummary(plan)
    const remote = remoteSegments > 0 ? `, and ${remoteSegments} remote segments, ${formatBytes(remoteBytes)}` : ''
    const what = `${logs.length} partitions as of ${createdAt}, ${formatBytes(bytes)}${remote}`
    io.stdout.line(`${location}${cut === undefined ? '' : `, cut ${cut.name}`}: ${what}`)
    printDamage(io, damage)
    if (damage.length === 0) io.stdout.line('no damage found: it can be restored')
    else if (cut !== undefined) io.stdout.line(cut.alternatives)
  }
  return damage.length > 0 ? ExitCode.damaged : ExitCode.ok
}
