// Runs the generated incidents in batches, and prints their score (`npm run test:long incidents -- --generated N`).
import fs from 'node:fs'
import path from 'node:path'
import { NO_PYTHON_CLIENTS, pythonWithClients } from '../../../clients/compat/groups/python-clients.ts'
import type { Cleanup } from '../../../faults/durability/cleanup.ts'
import { runChild } from '../child.ts'
import { describePlan, planOf } from './plan.ts'
import { RUN_SECONDS_MAX } from './run.ts'
import { notStaged, RESULTS, type Score } from './score.ts'

/** The share of the harmful runs whose first incident must name the change. */
const NAMED_SHARE_MIN = 0.8
/** With more runs that were not staged, the score proves too little. */
const NOT_STAGED_SHARE_MAX = 0.1
/** The time to prepare and start one run of a batch. */
const SECONDS_PER_RUN = 3

interface Options {
  readonly seeds: readonly number[]
  readonly batchSize: number
  readonly directory: string
  readonly listsOnly: boolean
}

/** Sets the exit code. */
export async function runGenerated(
  { seeds, batchSize, directory, listsOnly }: Options,
  cleanup: Cleanup
): Promise<void> {
  if (listsOnly) return console.log(seeds.map(seed => describePlan(planOf(seed))).join('\n'))
  const python = await pythonWithClients()
  if (python === null) return console.log(`SKIPPED, ${NO_PYTHON_CLIENTS}`)
  fs.mkdirSync(directory, { recursive: true })
  console.log(`${seeds.length} runs; reports and logs in ${directory}`)
  const fileOf = (name: string): string => path.join(directory, name)
  const scores = new Map<number, Score>()
  const unattributed: string[] = []
  for (let index = 0; index < seeds.length && !cleanup.isOver; index += batchSize) {
    const batch = seeds.slice(index, index + batchSize)
    const name = `batch-${batch[0]}`
    for (const each of [name, ...batch.map(seed => `seed-${seed}`)]) fs.rmSync(fileOf(`${each}.json`), { force: true })
    console.log(`starting the seeds ${batch[0]} to ${batch.at(-1)}`)
    const args = [path.join(import.meta.dirname, 'batch-main.ts'), directory, python, ...batch.map(String)]
    const seconds = RUN_SECONDS_MAX + SECONDS_PER_RUN * batch.length
    await runChild(args, { logFile: fileOf(`${name}.log`), seconds }, cleanup)
    for (const seed of batch) {
      const report = readJson(fileOf(`seed-${seed}.json`)) as { score: Score } | null
      scores.set(seed, report?.score ?? notStaged(`the harness failed; see ${name}.log`))
    }
    unattributed.push(...((readJson(fileOf(`${name}.json`)) as string[] | null) ?? []))
  }
  await cleanup.run()
  printDetails(scores)
  if (unattributed.length > 0) console.log(`\nIncidents outside any run: ${unattributed.join('; ')}`)
  if (!printTotals([...scores.values()])) process.exitCode = 1
}

function readJson(file: string): unknown {
  return fs.existsSync(file) ? JSON.parse(fs.readFileSync(file, 'utf8')) : null
}

function printDetails(scores: ReadonlyMap<number, Score>): void {
  const print = (title: string, matches: (score: Score) => boolean, textOf: (score: Score) => string): void => {
    const own = [...scores].filter(([, score]) => matches(score))
    if (own.length > 0) console.log(`\n${title}: ${own.length}`)
    for (const [seed, score] of own) console.log(`  ${describePlan(planOf(seed))}\n    ${textOf(score)}`)
  }
  for (const result of ['silent', 'unseen', 'not named', 'not staged'] as const) {
    print(result.toUpperCase(), score => score.result === result, describeScore)
  }
  print('Incidents without suffering', score => score.result === 'harmless' && score.incident !== null, describeScore)
  print(
    'Incidents before the change',
    score => score.earlyCauses.length > 0,
    score => score.earlyCauses.join(', ')
  )
  print(
    'Load that no change explains',
    score => score.loadCauses.length > 0,
    score => score.loadCauses.join(', ')
  )
}

function describeScore({ result, suffering, observed, incident, delaySeconds }: Score): string {
  if (result === 'not staged') return observed
  const finding = incident && `${incident.cause} for ${incident.subject.kind} ${incident.subject.name}`
  const symptoms = suffering?.symptoms.join(', ') ?? 'no symptom'
  return `${symptoms}; ${observed}; ${finding === null ? 'no incident' : `${finding} after ${delaySeconds} s`}`
}

/** Returns whether the campaign passed. */
function printTotals(scores: readonly Score[]): boolean {
  const count = (result: Score['result']): number => scores.filter(score => score.result === result).length
  const harmful = count('named') + count('not named') + count('silent') + count('unseen')
  const hasPassed =
    count('silent') === 0 &&
    count('named') >= NAMED_SHARE_MIN * harmful &&
    count('not staged') <= NOT_STAGED_SHARE_MAX * scores.length
  console.log(`\n${scores.length} runs: ${RESULTS.map(result => `${count(result)} ${result}`).join(', ')}.`)
  console.log(`${hasPassed ? 'Passed' : 'FAILED'}: ${count('named')} of ${harmful} harmful changes were named.`)
  return hasPassed
}
