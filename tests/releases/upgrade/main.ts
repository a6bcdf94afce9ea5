// `npm run test:long upgrade`: rolling upgrades from earlier releases, and rollbacks, under load. See campaign.ts.
import path from 'node:path'
import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { runCampaign } from '../../faults/durability/run-campaign.ts'
import { runUpgrade } from './campaign.ts'
import { installRelease } from './release.ts'

/** The highest `metadata.version` of each release, by commit. */
const LEVELS = new Map([
  ['58bd6e9', 25],
  ['88e3a8f7', 28],
  ['c99f6859b', 31],
  ['569c946b7', 33]
])
const ALL = [...LEVELS.keys()].join()

const USAGE = `usage: npm run test:long upgrade -- [options]

Needs git with the full history, tar and npm. Each release is installed once, in ~/.cache/streambus-releases.

  --only A,B     the releases to start from (default ${ALL})
  --rollbacks N  how often all five brokers are upgraded and rolled back before the final upgrade (default 3)
  --seed N       the random seed (default: from the clock); it repeats the order of restarts, not the timing`

const { values } = parseOptions(USAGE, {
  options: {
    only: { type: 'string', default: ALL },
    rollbacks: { type: 'string', default: '3' },
    seed: { type: 'string', default: String(Date.now() % 2 ** 32) }
  }
})
const [rollbacks, seed] = [Number(values.rollbacks), Number(values.seed)]
if (![rollbacks, seed].every(Number.isSafeInteger) || rollbacks < 0) exitWithUsage(USAGE)
const chosen = new Map(values.only.split(',').map(commit => [commit, LEVELS.get(commit) ?? exitWithUsage(USAGE)]))

await runCampaign('upgrade', seed, async (root, cleanup) => {
  for (const [commit, level] of chosen) {
    const log = (line: string): void => console.log(`${new Date().toISOString()} ${commit}: ${line}`)
    const release = await installRelease(commit)
    await runUpgrade({ release, level, rollbacks, directory: path.join(root, commit), seed, cleanup, log })
    log(`passed with --seed ${seed}`)
  }
})
