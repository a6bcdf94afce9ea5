// Runs all checks of `doctor` on the gathered facts, in the order of the report, and counts the results.
import { judgeClients } from './check-clients.ts'
import { judgeClock } from './check-clock.ts'
import { judgeConfig, judgeTopics } from './check-config.ts'
import { judgeGroups } from './check-groups.ts'
import { judgeLimits } from './check-limits.ts'
import { judgeAdvertised } from './check-listeners.ts'
import { judgeAdminIdentity, judgeBootstrap, judgeHealth, judgeOpenPorts, judgeScope } from './check-ports.ts'
import { judgeRequests, judgeRuntime } from './check-runtime.ts'
import { judgeDisks, judgePartitions, judgeRemote } from './check-storage.ts'
import type { Finding, State } from './finding.ts'
import type { Gathered } from './gathered.ts'

const JUDGES: readonly ((gathered: Gathered) => Finding[])[] = [
  ({ bootstrap }) => judgeBootstrap(bootstrap),
  ({ admin, adminMissing }) => judgeHealth(admin, adminMissing),
  judgeAdminIdentity,
  judgeOpenPorts,
  judgeAdvertised,
  judgePartitions,
  judgeDisks,
  judgeRemote,
  judgeLimits,
  judgeRuntime,
  judgeRequests,
  judgeClock,
  judgeConfig,
  judgeTopics,
  judgeGroups,
  judgeClients,
  judgeScope
]

/** Runs every check, in report order. Pure. */
export function examine(gathered: Gathered): Finding[] {
  return JUDGES.flatMap(judge => judge(gathered))
}

export type Tally = Readonly<Record<State, number>>

export function tally(findings: readonly Finding[]): Tally {
  const count = (state: State): number => findings.filter(finding => finding.state === state).length
  return { failed: count('failed'), warning: count('warning'), ok: count('ok'), skipped: count('skipped') }
}
