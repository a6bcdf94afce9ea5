// `npm run test:long safety`: full stops of a real cluster with damage to the files of one broker. See campaign.ts.
import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { IDS, startCampaignCluster } from '../../support/cluster.ts'
import type { Cleanup } from '../durability/cleanup.ts'
import { runCampaign } from '../durability/run-campaign.ts'
import { Campaign } from './campaign.ts'
import { FILE_CLASSES, type FileClass } from './damage.ts'

const SETTINGS = {
  'auto.create.topics.enable': false,
  'log.cleaner.backoff.ms': 200,
  'log.retention.check.interval.ms': 300,
  'log.flush.offset.checkpoint.interval.ms': 500,
  'offsets.topic.num.partitions': 1,
  'transaction.state.log.num.partitions': 2
}

const USAGE = `usage: npm run test:long safety -- [options]

  --rounds N   default 300
  --seed N     the random seed (default: from the clock); it repeats the faults, not the timing
  --spare A,B  file classes that are never corrupted: ${FILE_CLASSES.join(', ')}`

const { values } = parseOptions(USAGE, {
  options: {
    rounds: { type: 'string', default: '300' },
    seed: { type: 'string', default: String(Date.now() % 2 ** 32) },
    spare: { type: 'string' }
  }
})
const [rounds, seed] = [Number(values.rounds), Number(values.seed)]
const spared = (values.spare?.split(',') ?? []) as FileClass[]
if (![rounds, seed].every(Number.isSafeInteger) || rounds < 1 || !spared.every(each => FILE_CLASSES.includes(each)))
  exitWithUsage(USAGE)

await runCampaign('safety', seed, run)

async function run(directory: string, cleanup: Cleanup): Promise<void> {
  const cluster = await startCampaignCluster(IDS.length, { directory, cleanup, config: SETTINGS })
  const campaign = new Campaign(cluster, { seed, spared })
  cleanup.add('clients', () => campaign.close())
  const startedMs = performance.now()
  for (let number = 1; number <= rounds; number++) {
    await campaign.round(number, what => {
      const time = new Date().toISOString()
      console.log(`${time} round ${number}: ${what.replace(`${directory}/`, 'broker ')}`)
    })
  }
  const pace = `${((performance.now() - startedMs) / 1_000 / rounds).toFixed(1)} s a round`
  console.log(`${rounds} rounds passed with --seed ${seed}: ${campaign.batchCount} batches acknowledged, ${pace}`)
}
