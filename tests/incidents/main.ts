// Stages incidents and healthy workloads, and scores the diagnosis and the alerts (`npm run test:long incidents`).
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import path from 'node:path'
import { exitWithUsage, parseOptions } from '../../tools/script-options.ts'
import { NO_PYTHON_CLIENTS, pythonWithClients } from '../compat/groups/python-clients.ts'
import { Cleanup } from '../durability/cleanup.ts'
import { isOnPath } from '../installed.ts'
import { reasonToSkipFaults } from './cluster.ts'
import type { Verdict } from './oracle.ts'
import { scoreTable, UNATTRIBUTED } from './report.ts'
import { SCENARIOS, SETS } from './scenarios/index.ts'
import type { Scenario } from './stage.ts'

const SETUP_SECONDS_MAX = 300
const USAGE = `usage: npm run test:long incidents -- [options]

Checks that the diagnosis names the cause of each incident, and reports nothing for healthy workloads.

  --set NAME    repeatable; of ${Object.keys(SETS).join(', ')} (default: all)
  --only NAME   repeatable; a scenario, or "shared" for all scenarios of the shared cluster
  --list        prints the selected scenarios and their sources
  --parallel N  the number of clusters without a healthy workload that run at once (default 4)
  --seconds N   how long each cluster is observed (default 230); a shorter run misses alerts
  --dir DIR     where the reports and logs go (default: below node_modules/.cache)`

const { values } = parseOptions(USAGE, {
  options: {
    set: { type: 'string', multiple: true, default: Object.keys(SETS) },
    only: { type: 'string', multiple: true, default: [] },
    list: { type: 'boolean', default: false },
    parallel: { type: 'string', default: '4' },
    seconds: { type: 'string', default: '230' },
    dir: { type: 'string', default: path.join(import.meta.dirname, '../../node_modules/.cache/streambus-incidents') }
  }
})
const clusterName = ({ name, cluster }: Scenario): string => (cluster === undefined ? 'shared' : name)
const matches = (scenario: Scenario, name: string): boolean => [scenario.name, clusterName(scenario)].includes(name)
const fileOf = (name: string): string => path.join(values.dir, name)
const selected = SCENARIOS.filter(scenario => values.set.some(set => SETS[set]?.includes(scenario))).filter(
  scenario => values.only.length === 0 || values.only.some(name => matches(scenario, name))
)
if (
  !values.set.every(set => set in SETS) ||
  !values.only.every(name => selected.some(scenario => matches(scenario, name))) ||
  ![values.parallel, values.seconds].every(text => /^[1-9]\d*$/.test(text))
)
  exitWithUsage(USAGE)

const cleanup = new Cleanup()
cleanup.onSignals()
if (values.list) for (const { name, summary, source } of selected) console.log(`${name}\n  ${summary}\n  ${source}`)
else await main()

async function main(): Promise<void> {
  for (const tool of ['prometheus', 'prometheus-alertmanager']) {
    if (!(await isOnPath(tool))) return console.log(`SKIPPED, ${tool} is not on the PATH`)
  }
  const python = await pythonWithClients()
  if (python === null) return console.log(`SKIPPED, ${NO_PYTHON_CLIENTS}`)
  const runnable = selected.filter(({ name, cluster }) => {
    const reason = reasonToSkipFaults(cluster)
    if (reason !== null) console.log(`${name}: SKIPPED, ${reason}`)
    return reason === null
  })
  fs.mkdirSync(values.dir, { recursive: true })
  for (const { name } of [...runnable, UNATTRIBUTED]) fs.rmSync(fileOf(`${name}.json`), { force: true })
  console.log(`${runnable.length} scenarios; reports and logs in ${values.dir}`)
  const clusters = Map.groupBy(runnable, clusterName)
  // Beside other clusters, brokers really are slow and raise alerts. So a cluster with a healthy workload runs alone.
  const { alone = [], together = [] } = Object.groupBy(clusters, ([, scenarios]) =>
    scenarios.some(({ expect }) => expect === undefined) ? 'alone' : 'together'
  )
  const work = async (queue: Iterable<[string, Scenario[]]>): Promise<void> => {
    for (const [name, scenarios] of queue) if (!cleanup.isOver) await runCluster(name, scenarios, python)
  }
  await work(alone)
  const sharedQueue = together.values()
  await Promise.all(Array.from({ length: Number(values.parallel) }, () => work(sharedQueue)))
  await cleanup.run()
  const results = runnable.map(scenario => [scenario, readVerdict(scenario)] as const)
  for (const [set, scenarios] of Object.entries(SETS)) {
    const own = results.filter(([scenario]) => scenarios.includes(scenario))
    if (own.length > 0) console.log(`\n${scoreTable(set, own)}`)
  }
  const unattributed = clusters.has('shared') ? readVerdict(UNATTRIBUTED).problems : []
  for (const problem of unattributed) console.log(`FAILED on the shared cluster, outside any scenario: ${problem}`)
  if (unattributed.length > 0 || results.some(([, { problems }]) => problems.length > 0)) process.exitCode = 1
}

/** Each cluster has its own process, which can enter a network namespace, and whose exit stops all its clients. */
async function runCluster(name: string, scenarios: readonly Scenario[], python: string): Promise<void> {
  console.log(`starting the cluster ${name}`)
  const log = fs.openSync(fileOf(`${name}.log`), 'w')
  const args = [path.join(import.meta.dirname, 'cluster-main.ts'), values.dir, python, values.seconds]
  const child = spawn(process.execPath, [...args, ...scenarios.map(scenario => scenario.name)], {
    stdio: ['ignore', log, log],
    timeout: (Number(values.seconds) + SETUP_SECONDS_MAX) * 1_000
  })
  fs.closeSync(log)
  const exited = once(child, 'exit')
  cleanup.add(name, async () => {
    if (child.kill()) await exited
  })
  await exited
}

function readVerdict(scenario: Scenario): Verdict {
  const file = fileOf(`${scenario.name}.json`)
  if (fs.existsSync(file)) return (JSON.parse(fs.readFileSync(file, 'utf8')) as { verdict: Verdict }).verdict
  const problems = [`the harness failed; see ${clusterName(scenario)}.log`]
  return { staged: false, firstCause: null, delaySeconds: null, pages: 0, problems }
}
