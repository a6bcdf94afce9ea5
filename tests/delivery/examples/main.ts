// `npm run test:long examples`: runs the commands of examples/README.md and of the tutorial in temporary copies.
import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { runCampaign } from '../../faults/durability/run-campaign.ts'
import { isOnPath } from '../../support/installed.ts'
import { consumerFirst, noBroker, producerFirst, secure } from './first-run.ts'
import {
  acrossLanguages,
  commitAfterProcessing,
  deliveryErrors,
  failover,
  flush,
  mixedGroup,
  shutdown
} from './guarantees.ts'
import { type Example, exampleOf, type Language, TOOLCHAINS } from './readme.ts'
import { copyExamples, install, type Stage } from './stage.ts'
import { tutorial } from './tutorial.ts'

/** In the order in which they run. A part throws if it fails, and `--only` selects it by its function's name. */
const PARTS: readonly ((stage: Stage) => Promise<void>)[] = [
  producerFirst,
  consumerFirst,
  secure,
  noBroker,
  acrossLanguages,
  mixedGroup,
  shutdown,
  flush,
  commitAfterProcessing,
  deliveryErrors,
  failover,
  tutorial
]
const LANGUAGES = Object.keys(TOOLCHAINS) as Language[]

const USAGE = `usage: npm run test:long examples -- [options]

Needs npm, Python 3, JDK 25 or newer with Maven, Go, and their package registries. Skips a language without its tools.
The tutorial needs Linux, git, script, and the default ports of a local cluster.

  --only A,B       the parts to run (default: all of ${PARTS.map(({ name }) => name).join(', ')})
  --languages A,B  the examples to run (default ${LANGUAGES.join()})`

const { values } = parseOptions(USAGE, {
  options: { only: { type: 'string' }, languages: { type: 'string', default: LANGUAGES.join() } }
})
const parts =
  values.only?.split(',').map(name => PARTS.find(part => part.name === name) ?? exitWithUsage(USAGE)) ?? PARTS
const languages = values.languages.split(',').map(name => LANGUAGES.find(each => each === name) ?? exitWithUsage(USAGE))

async function availableExamples(): Promise<Example[]> {
  const examples: Example[] = []
  for (const language of languages) {
    const found = await Promise.all(TOOLCHAINS[language].map(isOnPath))
    const missing = TOOLCHAINS[language].find((_, at) => !found[at])
    if (missing === undefined) examples.push(exampleOf(language))
    else console.log(`SKIPPED ${language}: ${missing} is not on the PATH`)
  }
  return examples
}

async function timed(name: string, work: Promise<void>): Promise<void> {
  const startMs = performance.now()
  await work.catch((error: Error) => {
    throw new Error(`${name}: ${error.message}`, { cause: error })
  })
  console.log(`passed: ${name}, in ${Math.round((performance.now() - startMs) / 1_000)} s`)
}

await runCampaign('examples', null, async (directory, cleanup) => {
  const stage = { directory, cleanup, examples: await availableExamples() }
  if (stage.examples.length === 0) return
  copyExamples(directory)
  for (const example of stage.examples) await timed(`install ${example.language}`, install(stage, example))
  for (const part of parts) await timed(part.name, part(stage))
})
