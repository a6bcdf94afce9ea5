// `npm run test:long http`: the HTTP gateway with Chromium, nginx, real senders and Schemathesis.
import fs from 'node:fs'
import path from 'node:path'
import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { Cleanup } from '../../faults/durability/cleanup.ts'
import { runCampaign } from '../../faults/durability/run-campaign.ts'
import { eventSources } from './event-sources.ts'
import { ledger } from './ledger.ts'
import { liveExample } from './live-example.ts'
import { openapi } from './openapi.ts'
import { origins } from './origins.ts'
import { restV2 } from './rest-v2.ts'
import { cloudEvents } from './senders/cloud-events.ts'
import { jsonKeys } from './senders/json-keys.ts'
import { shippers } from './senders/shippers.ts'
import { IS_INSTALLED, type Stage, type Tool } from './stage.ts'

interface Part {
  readonly name: string
  readonly needs: readonly Tool[]
  /** Throws if the part fails. */
  readonly run: (stage: Stage) => Promise<void>
}

const PARTS: readonly Part[] = [
  { name: 'ledger', needs: ['Chromium', 'nginx'], run: ledger },
  { name: 'origins', needs: ['Chromium'], run: origins },
  { name: 'example', needs: ['Chromium'], run: liveExample },
  { name: 'event-sources', needs: ['Chromium'], run: eventSources },
  { name: 'rest-v2', needs: ['python3'], run: restV2 },
  { name: 'json-keys', needs: ['java', 'mvn'], run: jsonKeys },
  { name: 'cloudevents', needs: [], run: cloudEvents },
  { name: 'shippers', needs: [], run: shippers },
  { name: 'openapi', needs: ['python3'], run: openapi }
]

const USAGE = `usage: npm run test:long http -- [options]

Needs Chromium, nginx, Python 3, Java, Maven, Go and the log shippers, and skips a part without its tools. Installs
libraries once, below node_modules/.cache.

  --only A,B    the parts to run (default: all of ${PARTS.map(({ name }) => name).join(', ')})
  --faults N    rounds in which the ledger kills or stops brokers, and restarts them (default 20)
  --examples N  random requests of Schemathesis for each operation (default 100)
  --seed N      the random seed (default: from the clock); it repeats the choices, not the timing`

const { values } = parseOptions(USAGE, {
  options: {
    only: { type: 'string' },
    faults: { type: 'string', default: '20' },
    examples: { type: 'string', default: '100' },
    seed: { type: 'string', default: String(Date.now() % 2 ** 32) }
  }
})
const [faults, examples, seed] = [Number(values.faults), Number(values.examples), Number(values.seed)]
if (![faults, examples, seed].every(Number.isSafeInteger) || faults < 1 || examples < 1) exitWithUsage(USAGE)
const parts =
  values.only?.split(',').map(name => PARTS.find(part => part.name === name) ?? exitWithUsage(USAGE)) ?? PARTS

async function runPart({ name, needs, run }: Part, parent: string, campaignCleanup: Cleanup): Promise<void> {
  for (const tool of needs) {
    if (!(await IS_INSTALLED[tool]())) return console.log(`SKIPPED ${name}: ${tool} is not installed`)
  }
  const [directory, cleanup, startMs] = [path.join(parent, name), new Cleanup(), performance.now()]
  const cleanUpNow = campaignCleanup.add(name, () => cleanup.run())
  fs.mkdirSync(directory)
  await run({ directory, cleanup, seed, faults, examples }).catch((error: Error) => {
    throw new Error(`${name}: ${error.message}`, { cause: error })
  })
  await cleanUpNow()
  console.log(`passed: ${name} with --seed ${seed}, in ${Math.round((performance.now() - startMs) / 1000)} s`)
}

await runCampaign('http', seed, async (directory, cleanup) => {
  for (const part of parts) await runPart(part, directory, cleanup)
})
