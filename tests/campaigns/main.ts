// `npm run test:long all`, `gate` and `due`: run campaigns within a time budget, and print a table of the results.
import { spawnSync } from 'node:child_process'
import { randomInt } from 'node:crypto'
import fs from 'node:fs'
import { availableParallelism } from 'node:os'
import path from 'node:path'
import { exitWithUsage, parseOptions } from '../../tools/script-options.ts'
import { hasProgram } from '../delivery/stack/files.ts'
import { runProcess } from './campaign-process.ts'
import { CAMPAIGNS, type Campaign } from './campaigns.ts'
import { hashOf, isDue, PASSED_FILE, recordRun } from './periodic.ts'
import { commandOf, rowOf, summaryOf } from './report.ts'
import { type Exit, gateCampaigns, type Result, runCampaigns, smokeCampaigns } from './schedule.ts'

const GATE_MINUTES = 150

const USAGE = `usage: npm run test:long all|gate|due -- [options]

Runs campaigns, and prints a table of the results. Except in the gate, those with seeds share the time that is left.
The exit code is 0 if all passed, 1 if one failed, and 3 if anything did not run for lack of time or of a tool.

  --tier NAME  all, gate or due, as the command's name implies
  --list       prints the campaigns, and runs nothing
  --minutes N  the time budget (default: ${GATE_MINUTES} for the gate, otherwise twice the shortest runs)
  --seed N     the seed of every campaign (default: a new one; 1 with --smoke)
  --only A,B   only these campaigns
  --part K/N   only every Nth campaign, from the Kth on, so that N machines can share the work
  --resume     continues the last run with its seed and a new budget: runs what has not passed yet
  --smoke      a few seconds of each campaign that needs only Node
  --dir DIR    where the results and each campaign's log go (default: below node_modules/.cache)`

const ROOT = path.join(import.meta.dirname, '../..')
const FAILURE_LINES = 25
/** Each campaign runs several brokers and clients, so more of them would exhaust the memory. */
const LANES_MAX = 4

interface State {
  /** The commit and its uncommitted changes; null outside a Git checkout. */
  readonly sources: string | null
  readonly isSmoke: boolean
  readonly tier: string
  readonly seed: number
  readonly results: Record<string, Result>
}

const [text, flag] = [{ type: 'string' }, { type: 'boolean', default: false }] as const
const { values } = parseOptions(USAGE, {
  options: {
    tier: text,
    list: flag,
    minutes: text,
    seed: text,
    only: text,
    part: text,
    dir: text,
    resume: flag,
    smoke: flag
  }
})
if (!/^\d{1,9}$/.test(values.seed ?? '1')) exitWithUsage(USAGE, '--seed must be an integer of at most 9 digits')
if (values.resume && values.seed !== undefined) exitWithUsage(USAGE, '--resume keeps the seed of the last run')
const [part = 0, partCount = 0] =
  /^(\d+)\/(\d+)$/
    .exec(values.part ?? '1/1')
    ?.slice(1)
    .map(Number) ?? []
if (!(part >= 1 && part <= partCount)) exitWithUsage(USAGE, '--part must be K/N with K from 1 to N, such as 2/3')

const { tier = 'all' } = values
const dueCampaigns = (): Campaign[] => CAMPAIGNS.filter(campaign => isDue(ROOT, campaign))
if (!['all', 'gate', 'due'].includes(tier)) exitWithUsage(USAGE, '--tier must be all, gate or due')
if (values.smoke && tier !== 'all') exitWithUsage(USAGE, `--smoke is an option of all, not of ${tier}`)
const ofTier = tier === 'gate' ? gateCampaigns(CAMPAIGNS) : tier === 'due' ? dueCampaigns() : CAMPAIGNS
const available = values.smoke ? smokeCampaigns(ofTier) : ofTier
const kind = values.smoke ? 'smoke' : tier
const chosen = values.only?.split(',').flatMap(wanted => {
  const found = available.filter(({ name }) => `${name} `.startsWith(`${wanted} `))
  return found.length > 0 ? found : exitWithUsage(USAGE, `no campaign '${wanted}' in ${kind}`)
})
const campaigns = [...new Set(chosen ?? available)].filter((_, index) => index % partCount === part - 1)
if (values.list || available.length === 0) {
  const describe = ({ name, isAlone, inputs }: Campaign): string =>
    `${name}: ${isAlone ? 'alone' : 'shares the machine'}${inputs ? `; inputs: ${inputs.join(' ')}` : ''}`
  console.log(available.length === 0 ? 'no campaign is due' : campaigns.map(describe).join('\n'))
  process.exit(0)
}
if (campaigns.length === 0) exitWithUsage(USAGE, `part ${values.part} has no campaign`)
// A slow machine needs more than the shortest runs, and seeds use the rest.
const shortestMinutes = ofTier.reduce((sum, { seconds }) => sum + seconds, 0) / 60
const minutes = Number(values.minutes ?? (tier === 'gate' ? GATE_MINUTES : Math.max(30, 2 * shortestMinutes)))
if (!(minutes > 0 && minutes <= 10_000)) exitWithUsage(USAGE, '--minutes must be above 0 and at most 10000')
const directory = path.resolve(values.dir ?? `${ROOT}/node_modules/.cache/streambus-${kind === 'all' ? 'long' : kind}`)
const statePath = path.join(directory, 'results.json')
const state = values.resume ? resumedState() : newState()
const interrupted = new AbortController()
const processes = new Set<Promise<Exit>>()
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => interrupted.abort())

fs.mkdirSync(directory, { recursive: true })
saveState()
console.log(`${campaigns.length} campaigns with seed ${state.seed}; logs in ${directory}`)
const schedule = { seed: state.seed, budgetSeconds: 60 * minutes, earlier: { ...state.results } }
const host = { env: process.env, nowSeconds: () => performance.now() / 1_000, has, run, onResult }
await runCampaigns({ ...schedule, campaigns, lanes: Math.min(availableParallelism(), LANES_MAX) }, host)
finish()

function currentSources(): string | null {
  const git = (...args: string[]) => spawnSync('git', args, { cwd: ROOT, encoding: 'utf8', maxBuffer: 2 ** 30 })
  const commit = git('rev-parse', '--short=12', 'HEAD')
  if (commit.status !== 0) return null
  const logs = directory.startsWith(ROOT + path.sep) ? [`:!${directory}`] : []
  const paths = ['.', `:!${PASSED_FILE}`, ...logs]
  const isChanged = git('status', '--porcelain', '--untracked-files=all', '--', ...paths).stdout !== ''
  return commit.stdout.trim() + (isChanged ? ` with changes ${hashOf(ROOT, paths)?.slice(0, 8)}` : '')
}

function newState(): State {
  const seed = Number(values.seed ?? (values.smoke ? 1 : randomInt(1e6, 1e9)))
  return { sources: currentSources(), isSmoke: values.smoke, tier, seed, results: {} }
}

function resumedState(): State {
  if (!fs.existsSync(statePath)) exitWithUsage(USAGE, `there is no run to resume in ${directory}`)
  const last = JSON.parse(fs.readFileSync(statePath, 'utf8')) as State
  if (last.isSmoke !== values.smoke || last.tier !== tier)
    exitWithUsage(USAGE, 'the tier and --smoke must be as in the last run')
  if (last.sources === null)
    exitWithUsage(USAGE, '--resume needs a Git checkout, to see that the sources are unchanged')
  if (last.sources !== currentSources()) exitWithUsage(USAGE, `the last run tested other sources: ${last.sources}`)
  return last
}

function saveState(): void {
  fs.writeFileSync(`${statePath}.new`, JSON.stringify(state, null, 2))
  fs.renameSync(`${statePath}.new`, statePath)
}

function has(tool: string): boolean {
  if (tool === 'root') return process.platform === 'linux' && process.getuid?.() === 0
  return tool.startsWith('$') ? Boolean(process.env[tool.slice(1)]) : hasProgram(tool)
}

async function run(name: string, words: readonly string[], secondsMax: number): Promise<Exit> {
  console.log(`\n${commandOf(words)}`)
  // Campaigns start thousands of brokers, which need several times as long from the sources as from the bundle.
  const setup = [path.join(ROOT, 'tools/setup.mjs'), '--quiet', '--bundle']
  // After a failed setup, the campaign would test the previous dependencies or bundle.
  if (spawnSync(process.execPath, setup, { stdio: 'inherit' }).status !== 0) interrupted.abort()
  const limit = new AbortController()
  const timer = setTimeout(() => limit.abort(), 1_000 * secondsMax)
  const args = [path.join(ROOT, 'tools/run-script.ts'), 'test:long', ...words]
  const logPath = path.join(directory, `${name.replace(/\W+/g, '-')}.log`)
  const running = runProcess(args, logPath, AbortSignal.any([interrupted.signal, limit.signal]))
  processes.add(running)
  const exit = await running
  clearTimeout(timer)
  if (!interrupted.signal.aborted && currentSources() !== state.sources) {
    console.log('the sources have changed, so this result does not count; run long tests in a clone of their own')
    interrupted.abort()
  }
  // The campaigns of the other lanes must end their brokers first.
  if (interrupted.signal.aborted) await Promise.all(processes).then(finish)
  if (exit.end !== 0) console.log(exit.output.trimEnd().split('\n').slice(-FAILURE_LINES).join('\n'))
  return exit
}

function onResult(name: string, result: Result): void {
  state.results[name] = result
  saveState()
  if (result.status === 'not run') return
  console.log(rowOf(name, result))
  recordRun(ROOT, campaigns.find(each => each.name === name) as Campaign, result.status === 'passed')
}

function finish(): never {
  const resultOf = (name: string): Result =>
    state.results[name] ?? { status: 'not run', seconds: 0, reason: 'interrupted' }
  const names = campaigns.map(({ name }) => name)
  const { line, exitCode } = summaryOf(names.map(resultOf))
  const scope = `${names.length} of ${CAMPAIGNS.length} campaigns${values.smoke ? ', a few seconds each' : ''}`
  console.log(`\n── ${tier}: ${scope}; commit ${state.sources ?? 'unknown'}, seed ${state.seed}`)
  console.log(`${names.map(name => rowOf(name, resultOf(name))).join('\n')}\n`)
  const due = values.smoke ? [] : dueCampaigns().map(({ name }) => name)
  if (due.length > 0) console.log(`Due before a release (npm run test:long due): ${due.join(', ')}`)
  console.log(
    `Campaigns: ${line}, in ${(process.uptime() / 60).toFixed(1)} min${values.resume ? ' since the resume' : ''}`
  )
  process.exit(exitCode)
}
