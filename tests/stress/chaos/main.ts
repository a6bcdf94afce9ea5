// Runs the chaos scenarios longer and with more data than the unit tests do (`npm run test:long chaos`).

import { quantile } from '../../../tools/quantile.ts'
import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { bigAnnouncements, type Outcome, scarceDescriptors } from './scenarios.ts'

const USAGE = `usage: npm run test:long chaos -- [--seconds N]

Runs three scenarios for N seconds each (default 10); the broker must stay alive and respond within 2 s,
with a median under 200 ms.`

const { values } = parseOptions(USAGE, { options: { seconds: { type: 'string', default: '10' } } })
const watchMs = 1_000 * Number(values.seconds)
if (!(watchMs > 0)) exitWithUsage(USAGE)

const SLOWEST_MS_MAX = 2000
const MEDIAN_MS_MAX = 200

const RUNS: Readonly<Record<string, () => Promise<Outcome>>> = {
  '200 × 90 MB announced, 64 KB sent': () => bigAnnouncements({ connections: 200, sentBytes: 64 * 1024, watchMs }),
  '200 × 90 MB announced, 4 MB sent': () => bigAnnouncements({ connections: 200, sentBytes: 4 << 20, watchMs }),
  '400 connections, 256 descriptors': () => scarceDescriptors({ descriptors: 256, connections: 400, watchMs })
}

let failures = 0
for (const [name, run] of Object.entries(RUNS)) {
  const outcome = await run()
  const { latenciesMs, residentGrowthBytes, keptConnections, isAlive, servesNewcomers } = outcome
  const isResponsive = quantile(latenciesMs, 1) < SLOWEST_MS_MAX && quantile(latenciesMs, 0.5) < MEDIAN_MS_MAX
  const isFine = isAlive && servesNewcomers && isResponsive
  if (!isFine) failures++
  const memoryMib = (residentGrowthBytes / 2 ** 20).toFixed(0)
  const state = `${isAlive ? 'alive' : 'DEAD'}, newcomers ${servesNewcomers ? '' : 'not '}served`
  const milliseconds = (share: number): string => quantile(latenciesMs, share).toFixed(1)
  console.log(
    `${isFine ? 'ok  ' : 'FAIL'} ${name}: ${latenciesMs.length} round trips, p50 ${milliseconds(0.5)} ms, ` +
      `p99 ${milliseconds(0.99)} ms, slowest ${milliseconds(1)} ms; memory +${memoryMib} MiB, ` +
      `${keptConnections} connections kept, ${state}`
  )
}
process.exitCode = failures === 0 ? 0 : 1
