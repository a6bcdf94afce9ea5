// `npm run bench ageing`: what a million producer ids and a week of offset commits cost.
import { parseArgs } from 'node:util'
import { runBench } from '../command-line.ts'
import { type Figures, table } from '../figures.ts'
import { FULL, measureCommits, measureProducers, TINY } from './measure.ts'

const HELP = `usage: npm run bench ageing -- [options]

Three broker processes. A million idempotent producers write one record each to one partition. Measures the memory of
their ids, and the longest wait of a write while the ids are added, saved, loaded and expired. Then three groups commit
48 offsets as often as in a week with a commit every 5 s. Measures their failover before and after that week.

  --quick      2,000 producers and 200 commits
  --only NAME  producers or commits`

const MEASURES = { producers: measureProducers, commits: measureCommits }

function readOptions(): { readonly quick: boolean; readonly only: string | undefined } | null {
  const flag = { type: 'boolean', default: false } as const
  const { values } = parseArgs({ options: { quick: flag, only: { type: 'string' }, help: flag } })
  const { quick, only } = values
  if (only !== undefined && !Object.hasOwn(MEASURES, only)) throw new Error(`--only ${only}: give producers or commits`)
  return values.help ? null : { quick, only }
}

await runBench(HELP, readOptions, async ({ quick, only }) => {
  const figures: Figures = new Map()
  for (const [name, measure] of Object.entries(MEASURES))
    if (name === (only ?? name)) await measure(quick ? TINY : FULL, figures)
  console.log(table(figures, ''))
})
