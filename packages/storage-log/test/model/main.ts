// Runs the model-based test of the log with many random seeds (`npm run test:long model`).

import { exitWithUsage, parseOptions } from '../../../../tools/script-options.ts'
import { modelRuns } from './model-runs.ts'

const USAGE = `usage: npm run test:long model -- [options]

  --runs N   default 5000
  --steps N  the maximum number of operations per run, at least 5 (default 80)
  --seed N   the random seed (default: from the clock)
  --path P   replays the one run that a failure printed`

const { values } = parseOptions(USAGE, {
  options: {
    runs: { type: 'string', default: '5000' },
    seed: { type: 'string' },
    path: { type: 'string' },
    steps: { type: 'string', default: '80' }
  }
})
const runs = Number(values.runs)
const steps = Number(values.steps)
const seed = values.seed === undefined ? Date.now() % 2 ** 31 : Number(values.seed)
if (!(Number.isSafeInteger(runs) && runs > 0 && Number.isSafeInteger(seed) && steps >= 5)) {
  exitWithUsage(USAGE)
}
process.exitCode = await modelRuns({ runs, seed, steps, ...(values.path === undefined ? {} : { path: values.path }) })
