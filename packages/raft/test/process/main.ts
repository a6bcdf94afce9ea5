// `npm run test:long raft-kills`: three processes, killed repeatedly, under clients that check every result.

import { quantile } from '../../../../tools/quantile.ts'
import { parseOptions } from '../../../../tools/script-options.ts'
import { tempDir } from '../../../testkit/src/temp-dir.ts'
import { runKills } from './kills.ts'

const USAGE = `usage: npm run test:long raft-kills -- [options]

  --cycles N  the number of kills (default 300)
  --seed N    the random seed (default 1)`

const { values } = parseOptions(USAGE, {
  options: { cycles: { type: 'string', default: '300' }, seed: { type: 'string', default: '1' } }
})
const print = (line: string): void => void process.stdout.write(`${line}\n`)
const { path, remove } = tempDir('raft-kills')
try {
  const options = { cycles: Number(values.cycles), seed: Number(values.seed), directory: path, print }
  const { failoversMs, writes, reads } = await runKills(options)
  const at = (share: number): string => quantile(failoversMs, share).toFixed(0)
  print(`${writes} writes and ${reads} reads, all explained; ${failoversMs.length} leaders killed`)
  print(`next write after: p50 ${at(0.5)} ms, p99 ${at(0.99)} ms, worst ${at(1)} ms`)
} finally {
  remove()
}
