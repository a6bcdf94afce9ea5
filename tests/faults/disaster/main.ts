// `npm run test:long disaster`: loses all brokers and disks under load, and restores them. See campaign.ts.
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import type { Cleanup } from '../durability/cleanup.ts'
import { runCampaign } from '../durability/run-campaign.ts'
import { startMinio } from '../remote/minio.ts'
import { Campaign, type Figures } from './campaign.ts'

const USAGE = `usage: npm run test:long disaster -- [options]

Three brokers run transactional load. At a random time all are killed with SIGKILL, their disks are deleted, and they
are restored from the object store. A run fails if more than 60 s of writes, or any from before the cut, are missing, if
an offset has changed, if a transaction is torn, or if the group's offsets do not match its output.

  --runs N  restores, each of the previously restored cluster (default 20)
  --minio   use MinIO, from PATH or STREAMBUS_MINIO, instead of the file store
  --seed N  the random seed (default: from the clock); it repeats the kill times, not the timing`

const { values } = parseOptions(USAGE, {
  options: {
    runs: { type: 'string', default: '20' },
    minio: { type: 'boolean', default: false },
    seed: { type: 'string', default: String(Date.now() % 2 ** 32) }
  }
})
const [runs, seed] = [Number(values.runs), Number(values.seed)]
if (![runs, seed].every(Number.isSafeInteger) || runs < 1) exitWithUsage(USAGE)

await runCampaign('disaster', seed, run)

async function run(directory: string, cleanup: Cleanup): Promise<void> {
  const campaign = new Campaign({ directory, urlOf: await openStores(directory, cleanup), seed, cleanup })
  await campaign.begin()
  const all: Figures[] = []
  while (all.length < runs) {
    const figures = await campaign.run()
    console.log(`run ${all.push(figures)}: ${describe(figures)}`)
  }
  const inputs = await campaign.finish()
  console.log(`${runs} runs passed with --seed ${seed}; each of ${inputs} inputs is in the output exactly once`)
  for (const [name, key] of Object.entries({
    'lost writes': 'lostMs',
    restore: 'restoreMs',
    start: 'startMs'
  } as const)) {
    const sorted = all.map(each => each[key]).sort((a, b) => a - b)
    console.log(`${name}: median ${seconds(sorted[runs >> 1])}, maximum ${seconds(sorted.at(-1))}`)
  }
}

async function openStores(directory: string, cleanup: Cleanup): Promise<(generation: number) => string> {
  if (!values.minio) return generation => pathToFileURL(path.join(directory, `store-${generation}`)).href
  const minio = await startMinio()
  cleanup.add('MinIO', () => minio.stop())
  Object.assign(process.env, minio.env)
  return generation => minio.url(`cluster-${generation}`)
}

function describe(figures: Figures): string {
  const { loadMs, transactions, aborts, lostMs, lostTransactions, records, remoteSegments } = figures
  return [
    `killed after ${seconds(loadMs)}, ${transactions} commits and ${aborts} aborts`,
    `lost ${seconds(lostMs)} (${lostTransactions} commits)`,
    `restored ${records} records and ${remoteSegments} remote segments in ${seconds(figures.restoreMs)}`,
    `started in ${seconds(figures.startMs)}`
  ].join('; ')
}

function seconds(milliseconds = 0): string {
  return `${(milliseconds / 1_000).toFixed(1)} s`
}
