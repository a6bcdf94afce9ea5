// Acts that make error-budget alerts fire, by letting a share of the requests fail.
import fs from 'node:fs'
import path from 'node:path'
import { type SpawnedBroker, tempDir } from '@streambus/testkit'
import { mustRun } from '../../../../../tools/drill/run-cli.ts'
import { untilAborted } from '../../../../../tools/drill/scenario.ts'
import type { Act, Stage } from '../act.ts'
import { RawClient } from '../raw-client.ts'
import { repeatAtRate } from '../steady.ts'

const PARTITIONS = 4

/** Starts a broker with one of its two log directories missing. Partition `bad` is in the missing one. */
async function startWithOfflineDir(
  stage: Stage
): Promise<{ broker: SpawnedBroker; repair(): Promise<void>; bad: number; good: number }> {
  const home = tempDir('two-directories')
  stage.cleanup.add('two directories', () => home.remove())
  const [first, second] = ['first', 'second'].map(name => path.join(home.path, name)) as [string, string]
  const broker = await stage.startBroker({ config: { 'log.dirs': `${first},${second}` } })
  await mustRun(broker.bootstrap, ['topic', 'create', 'half', '--partitions', String(PARTITIONS)])
  const numbers = (folder: string): number[] =>
    fs.readdirSync(folder).flatMap(name => (name.startsWith('half-') ? [Number(name.slice('half-'.length))] : []))
  const [good = 0] = numbers(first)
  const [bad = 0] = numbers(second)
  await broker.terminate()
  fs.renameSync(second, `${second}.away`)
  fs.writeFileSync(second, '')
  await broker.start()
  const repair = async (): Promise<void> => {
    await broker.terminate()
    fs.rmSync(second)
    fs.renameSync(`${second}.away`, second)
    await broker.start()
  }
  return { broker, repair, bad, good }
}

/** One in `oneOf` requests goes to an offline partition. */
function failingRequestsAct(
  options: Pick<Act, 'name' | 'alerts' | 'limitMs'> & { oneOf: number; perSecond: number }
): Act {
  const { oneOf, perSecond, ...act } = options
  return {
    ...act,
    async perform(stage) {
      const { broker, bad, good } = await startWithOfflineDir(stage)
      const producer = await RawClient.open(broker.bootstrap)
      let count = 0
      await repeatAtRate(stage.signal, perSecond, () =>
        producer.send({ topic: 'half', partition: ++count % oneOf === 0 ? bad : good })
      )
      // Send many successful requests, so that the error ratio falls quickly.
      const end = new AbortController()
      stage.cleanup.add('producer', () => {
        end.abort()
        producer.close()
      })
      void repeatAtRate(end.signal, 200, () =>
        Promise.all(Array.from({ length: 5 }, () => producer.send({ topic: 'half', partition: good })))
      ).catch(() => {})
    }
  }
}

export const budgetActs: readonly Act[] = [
  failingRequestsAct({
    name: 'a few requests fail, for long',
    alerts: ['ErrorBudgetBurnSlow/1d', 'ErrorBudgetBurnSlow/3d'],
    // The rule waits for three hours, which is three minutes in this test.
    limitMs: 360_000,
    oneOf: 250,
    perSecond: 50
  }),
  failingRequestsAct({
    name: 'some requests fail',
    alerts: ['RequestErrorRateHigh/warning'],
    oneOf: 33,
    perSecond: 100
  }),
  {
    name: 'a log directory that is not there',
    alerts: ['LogDirOffline', 'OfflinePartitions'],
    async perform(stage) {
      const { repair } = await startWithOfflineDir(stage)
      await untilAborted(stage.signal)
      await repair()
    }
  }
]
