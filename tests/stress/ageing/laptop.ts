// An embedded broker runs for 45 minutes every few days.
import assert from 'node:assert/strict'
import fs from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  commitOffsets,
  createTopic,
  EARLIEST,
  fetchCommitted,
  listOffsets,
  Producer,
  TransactionalProducer,
  withClient
} from '@streambus/client'
import { Queue, startBroker } from '@streambus/embedded'
import type { ClusterClient } from '@streambus/wire-client'
import { until } from '../../../tools/wait.ts'
import { RETRY, useAllCoordinators } from './company.ts'
import { fileFigures, type Levels, prefixed, processFigures } from './levels.ts'
import { DAY_MS, MINUTE_MS } from './time-machine.ts'
import type { YearOptions } from './year.ts'

const RUN = { everyDays: 10, moves: 5, moveMs: 9 * MINUTE_MS, producers: 50 }
/** The topic's retention is seven days. The retention clock is one hour of running time behind, which is two runs. */
const RETAINED_RUNS_MAX = 3

export async function runLaptop({ days, directory, cleanup, time, levels }: YearOptions): Promise<void> {
  const dataDir = path.join(directory, 'laptop')
  // An embedded broker inherits no Node options.
  const launcher = path.join(directory, 'node.sh')
  const { execPath } = process
  const command = `exec '${[execPath, ...time.nodeArguments].join("' '")}' "$@"`
  fs.writeFileSync(launcher, `#!/bin/sh\nexport AGEING_LAUNCHER="$0"\n${command}\n`, { mode: 0o755 })
  Object.assign(process.env, time.environment)
  for (let run = 0; run * RUN.everyDays <= days; run++) {
    process.execPath = launcher
    const broker = await startBroker({ dataDir, config: { 'log.level': 'error' } }).finally(
      () => (process.execPath = execPath)
    )
    const stop = cleanup.add('the embedded broker', broker.stop)
    const { bootstrap, sasl: login = null } = broker.clients.queue
    await withClient({ bootstrap, security: { tls: null, login }, clientId: 'app', retry: RETRY }, async client => {
      await work(client, run)
      await using queue = new Queue<number>('emails', broker.clients.queue)
      let lastJob = -1
      const worker = queue.work(({ data }) => void (lastJob = data))
      await queue.add(run, { id: 'daily-report' })
      await until(() => lastJob === run, "the day's job has run")
      await worker.close()
      for (let move = 0; move < RUN.moves; move++) {
        await time.move(RUN.moveMs)
        await sleep(200)
      }
      await checkExpiry(client, run, levels)
    })
    const authorization = `Basic ${btoa(`admin:${fs.readFileSync(broker.credentials.passwordFile, 'utf8')}`)}`
    const figures = { ...(await processFigures(time, broker, { authorization })), ...fileFigures(dataDir, ['orders']) }
    levels.add(run * RUN.everyDays, prefixed('laptop:', figures))
    await stop()
    await time.move(RUN.everyDays * DAY_MS)
  }
}

async function work(client: ClusterClient, run: number): Promise<void> {
  if (run === 0) {
    await createTopic(client, { name: 'orders', partitions: 1 })
    // Offsets and fates expire after days of running time, which this year does not have. So in `orders`, each of
    // these groups would store the fate of every run's expired records. The group `reports` covers that case.
    await createTopic(client, { name: 'empty', partitions: 1 })
    await useAllCoordinators(client, 'empty')
  }
  for (let count = 0; count < RUN.producers; count++) {
    const producer = await Producer.open(client, { topic: 'orders', lingerMs: 0 })
    producer.append(null, Buffer.alloc(1_000))
    await producer.flush()
  }
  await TransactionalProducer.open(client, `run-${run}`)
  if (run === 0) await commitOffsets(client, 'reports', [{ topic: 'orders', partition: 0, offset: 1 }])
}

/** Records expire although no run lasts an hour, and the group's offset stays, because downtime does not count. */
async function checkExpiry(client: ClusterClient, run: number, levels: Levels): Promise<void> {
  const startOffset = (await listOffsets(client, 'orders', { partitions: [0], timestampMs: EARLIEST })).get(0) ?? 0
  const retainedRuns = run + 1 - startOffset / RUN.producers
  assert(retainedRuns >= 1, `run ${run}: its own records are gone`)
  if (retainedRuns > RETAINED_RUNS_MAX) levels.check('laptop: retention', false, `${retainedRuns} runs remain`)
  const [group] = await fetchCommitted(client, ['reports'])
  if (group?.offsets.length !== 1) levels.check('laptop: offsets', false, `they have expired in run ${run}`)
}
