// `npm run test:long queues`: job queues on five real brokers, while brokers and workers are killed. See campaign.ts.
import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { startCampaignCluster } from '../../support/cluster.ts'
import type { Cleanup } from '../durability/cleanup.ts'
import { runCampaign } from '../durability/run-campaign.ts'
import { Campaign } from './campaign.ts'
import { FEATURES } from './features.ts'
import { BROKER_SETTINGS } from './groups.ts'
import { BROKER_IDS } from './load.ts'

const USAGE = `usage: npm run test:long queues -- [options]

  --kills N  kills of brokers and workers, with SIGKILL (default 100)
  --rate N   jobs per second for each of the three topics, besides those in transactions (default 30)
  --seed N   the random seed (default: from the clock); it repeats the faults, not the timing`

const { values } = parseOptions(USAGE, {
  options: {
    kills: { type: 'string', default: '100' },
    rate: { type: 'string', default: '30' },
    seed: { type: 'string', default: String(Date.now() % 2 ** 32) }
  }
})
const [kills, rate, seed] = [Number(values.kills), Number(values.rate), Number(values.seed)]
if (![kills, rate, seed].every(Number.isSafeInteger) || kills < 1 || rate < 1) exitWithUsage(USAGE)

await runCampaign('queues', seed, run)

async function run(directory: string, cleanup: Cleanup): Promise<void> {
  const cluster = await startCampaignCluster(BROKER_IDS.length, { directory, cleanup, config: BROKER_SETTINGS })
  const log = (line: string): void => console.log(`${new Date().toISOString()} ${line}`)
  const counts = await new Campaign({ cluster, directory, seed, rate, features: FEATURES, cleanup, log }).run(kills)
  console.log(`${kills} kills passed with --seed ${seed}: ${[...counts].map(([name, n]) => `${n} ${name}`).join(', ')}`)
}
