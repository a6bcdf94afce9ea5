// The child process that plays a batch of runs concurrently, and writes a report file for each.
import fs from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { suppressWarnings } from '../../../../tools/drill/warnings.ts'
import { Cleanup } from '../../../faults/durability/cleanup.ts'
import { repeatAtRate } from '../../observability/alerts/steady.ts'
import { Cluster } from '../cluster.ts'
import { pollDiagnosis } from '../monitoring.ts'
import type { Observations } from '../oracle.ts'
import type { Stage } from '../stage.ts'
import { describePlan, type Plan, planOf } from './plan.ts'
import { play, prepare } from './run.ts'
import { scoreOf, unattributedIncidents } from './score.ts'

const SHARED_BROKERS = 3
/** The runs start one after another, so that their processes do not take all CPU time at once. */
const START_INTERVAL_MS = 700

const [directory = '', python = '', ...seeds] = process.argv.slice(2)
const cleanup = new Cleanup()
cleanup.onSignals()
// Each client process adds an exit listener.
process.setMaxListeners(0)
suppressWarnings(new Set(['TimeoutNegativeWarning']))
// With bad settings, a library may throw outside its promises. That must not end the other runs.
process.on('uncaughtException', error => console.error('uncaught:', error))
try {
  const plans = seeds.map(seed => planOf(Number(seed)))
  const groups = Map.groupBy(plans, ({ seed, change }) => (change.workload.isAlone ? `seed-${seed}` : 'shared'))
  const clusters = []
  for (const [name, own] of groups) clusters.push({ name, own, stages: await setUp(own, name === 'shared') })
  await Promise.all(clusters.map(({ name, own, stages }) => playAll(own, stages, name === 'shared')))
} catch (error) {
  console.error(error)
  process.exitCode = 1
}
await cleanup.run()
process.exit()

async function setUp(plans: readonly Plan[], isShared: boolean): Promise<Stage[]> {
  const cluster = new Cluster(cleanup)
  await cluster.start({ brokers: isShared ? SHARED_BROKERS : 1 })
  const stages: Stage[] = []
  for (const plan of plans) stages.push(await prepare(plan, cluster, python))
  await stages[0]?.loadCoordinators()
  return stages
}

async function playAll(plans: readonly Plan[], stages: readonly Stage[], isShared: boolean): Promise<void> {
  const { cluster } = stages[0] as Stage
  const seen: Pick<Observations, 'diagnoses'> = { diagnoses: [] }
  const end = new AbortController()
  let turn = 0
  const polling = repeatAtRate(end.signal, 1, () => pollDiagnosis(cluster, turn++, seen))
  await Promise.all(
    plans.map(async (plan, index) => {
      const stage = stages[index] as Stage
      await sleep(index * START_INTERVAL_MS)
      await play(plan, stage).catch(error => stage.event(`failed.${String(error)}`))
      const score = scoreOf(plan, { ...seen, events: stage.events })
      write(`seed-${plan.seed}.json`, { plan: describePlan(plan), name: plan.name, score, events: stage.events })
    })
  )
  end.abort()
  await polling
  if (isShared) write(`batch-${seeds[0]}.json`, unattributedIncidents(plans, seen.diagnoses))
}

function write(name: string, report: object): void {
  fs.writeFileSync(path.join(directory, name), JSON.stringify(report, null, 2))
}
