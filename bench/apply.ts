// Measures `streambus apply` with many topics: the whole command, on a new cluster and again without changes.
import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { startCluster, tempDir } from '@streambus/testkit'
import { parseOptions } from '../tools/script-options.ts'

const CLI = fileURLToPath(new URL('../packages/cli/bin/streambus.js', import.meta.url))
const USAGE = 'usage: npm run bench apply -- [--topics 1000] [--partitions 1] [--brokers 1]'

const { values } = parseOptions(USAGE, {
  options: {
    topics: { type: 'string', default: '1000' },
    partitions: { type: 'string', default: '1' },
    brokers: { type: 'string', default: '1' }
  }
})
const directory = tempDir('apply')
const file = path.join(directory.path, 'resources.yaml')
const topic = `{ partitions: ${values.partitions}, config: { retention.ms: 3d } }`
const topics = Array.from({ length: Number(values.topics) }, (_, index) => `  topic-${index}: ${topic}\n`)
writeFileSync(file, `topics:\n${topics.join('')}`)
const cluster = await startCluster(Number(values.brokers))
try {
  for (const label of ['new cluster', 'second run']) {
    const args = [CLI, '--bootstrap', cluster.bootstrap, 'apply', '-f', file]
    const startMs = performance.now()
    const { stdout, stderr } = await promisify(execFile)(process.execPath, args, { maxBuffer: Infinity })
    const seconds = ((performance.now() - startMs) / 1000).toFixed(2)
    const progressLines = stderr.match(/^applied /gm)?.length ?? 0
    console.log(`${label}: ${seconds} s; ${stdout.trim().split('\n').at(-1)}; ${progressLines} progress lines`)
  }
} finally {
  await cluster.stop()
  directory.remove()
}
