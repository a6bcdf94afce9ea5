// Kafka Streams' smoke test: two instances aggregate, join and suppress with exactly-once, while brokers are killed.
import fs from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { holds } from '../../sim/kit/violation.ts'
import { createTopics, killBroker, type Suite, type SuiteContext, startJava } from './suite.ts'
import { streamsVerdict } from './verdicts.ts'

const TOPICS = 'data echo max min min-suppressed min-raw dif sum sws-raw sws-suppressed cnt avg tagg fk'.split(' ')
const INPUT_SECONDS_PER_KILL = 15
const INPUT_COMPLETE = 'INPUT-COMPLETE'
/** The driver itself gives up after six minutes. */
const VERIFY_MS_MAX = 480_000
const DAY_MS = 86_400_000

export const streams: Suite = {
  async run(context) {
    const { cluster, kills, random } = context
    const seconds = kills * INPUT_SECONDS_PER_KILL
    await createTopics(context, TOPICS, 2)
    const main = ['org.apache.kafka.streams.tests.StreamsSmokeTest', writeProperties(context), 'process']
    const instances = ['streams-1', 'streams-2'].map(name => startJava(context, name, main))
    await Promise.all(instances.map(instance => instance.untilPrinted(/REBALANCING -> RUNNING/)))
    await avoidMidnight(context, seconds * 1_000)
    const source = path.join(import.meta.dirname, 'SmokeDriver.java')
    const driver = startJava(context, 'driver', [source, cluster.bootstrap, String(seconds)])
    await driver.untilPrinted(/records produced/)
    // On a slow machine, the input ends before the last kill.
    let killCount = 0
    for (; killCount < kills && !driver.output.includes(INPUT_COMPLETE); killCount++) {
      driver.checkRunning()
      await killBroker(context)
      await sleep(random.between(2_000, 8_000))
    }
    holds(killCount > 0, 'NO_KILL', () => 'the input has ended before the first kill')
    const summary = streamsVerdict(await driver.completed(seconds * 1_000 + VERIFY_MS_MAX))
    for (const instance of instances) {
      const [fatal] = /FATAL: .*/.exec(instance.output) ?? []
      holds(fatal === undefined, 'VERDICT', () => `a Streams instance reports ${fatal}`)
      instance.checkRunning()
      await instance.kill()
    }
    return `${summary}, with ${killCount} of ${kills} kills`
  }
}

function writeProperties({ cluster, directory }: SuiteContext): string {
  const file = path.join(directory, 'streams.properties')
  const lines = [
    `bootstrap.servers=${cluster.bootstrap}`,
    'processing.guarantee=exactly_once_v2',
    'replication.factor=3',
    'commit.interval.ms=1000',
    'transaction.timeout.ms=60000'
  ]
  fs.writeFileSync(file, lines.join('\n'))
  return file
}

/** The driver expects all input in one window, and the windows end at midnight UTC. */
async function avoidMidnight({ log }: SuiteContext, inputMs: number): Promise<void> {
  const leftMs = DAY_MS - (Date.now() % DAY_MS)
  if (leftMs > 1.5 * inputMs + 60_000) return
  log(`waiting ${leftMs} ms for midnight UTC`)
  await sleep(leftMs)
}
