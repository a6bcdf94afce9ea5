// `npm run test:long kafka-suites`: Apache Kafka's own test programs against three real brokers.
import path from 'node:path'
import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { runCampaign } from '../../faults/durability/run-campaign.ts'
import { Random } from '../../sim/kit/random.ts'
import { streams } from './streams.ts'
import { runSuite, suiteClasspath } from './suite.ts'
import { compaction, compatibility, copier } from './tools.ts'

const SUITES = new Map(Object.entries({ compatibility, compaction, copier, streams }))
const ALL = [...SUITES.keys()].join()

const USAGE = `usage: npm run test:long kafka-suites -- [options]

Needs JDK 25 or newer, Maven and sort.

  --only A,B  the suites to run (default ${ALL})
  --kills N   broker kills in each of copier and streams, whose input grows with N (default 10)
  --seed N    the random seed (default: from the clock); it repeats the kills and the codec, not Kafka's input`

const { values } = parseOptions(USAGE, {
  options: {
    only: { type: 'string', default: ALL },
    kills: { type: 'string', default: '10' },
    seed: { type: 'string', default: String(Date.now() % 2 ** 32) }
  }
})
const [kills, seed] = [Number(values.kills), Number(values.seed)]
if (![kills, seed].every(Number.isSafeInteger) || kills < 1) exitWithUsage(USAGE)
const chosen = new Map(values.only.split(',').map(name => [name, SUITES.get(name) ?? exitWithUsage(USAGE)]))

await runCampaign('kafka-suites', seed, async (root, cleanup) => {
  const classpath = await suiteClasspath()
  for (const [name, suite] of chosen) {
    const log = (line: string): void => console.log(`${new Date().toISOString()} ${name}: ${line}`)
    const [directory, random] = [path.join(root, name), new Random(seed).fork(name)]
    log(`starts with --seed ${seed}`)
    log(`passed: ${await runSuite(suite, { classpath, directory, kills, random, cleanup, log })}`)
  }
})
