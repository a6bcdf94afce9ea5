// Sends invalid requests to a broker and reports hangs, crashes and memory leaks (`npm run test:long fuzz`).

import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { failuresOf, fuzz } from './fuzz.ts'

const USAGE = `usage: npm run test:long fuzz|pre-auth -- [options]

  --frames N      malformed requests to send (default 100000)
  --random-only   omits the sweep over every byte of each request, which adds about 300000 frames
  --before-login  sends them before authentication
  --seed N        the random seed (default: from the clock)`

const { values } = parseOptions(USAGE, {
  options: {
    seed: { type: 'string' },
    'random-only': { type: 'boolean', default: false },
    frames: { type: 'string', default: '100000' },
    'before-login': { type: 'boolean', default: false }
  }
})
const seed = values.seed === undefined ? Date.now() % 2 ** 32 : Number(values.seed)
const frames = Number(values.frames)
const isBeforeLogin = values['before-login']
if (!Number.isSafeInteger(seed) || !Number.isSafeInteger(frames)) exitWithUsage(USAGE)
console.log(
  `seed ${seed}; npm run test:long ${isBeforeLogin ? 'pre-auth' : 'fuzz'} -- --seed ${seed} --frames ${frames}${values['random-only'] ? ' --random-only' : ''} repeats this run`
)
const beganMs = performance.now()
const onProgress = (sent: number): void => void process.stderr.write(`\r${sent} frames `)
const report = await fuzz({
  seed,
  frames,
  everyByte: !isBeforeLogin && !values['random-only'],
  isBeforeLogin,
  onProgress
})
const { outcomes, heapGrowthBytes, controlMsMax } = report
console.log(
  `\n${report.sent} frames in ${((performance.now() - beganMs) / 1000).toFixed(0)} s: ` +
    `${outcomes.answered} answered, ${outcomes.closed} closed, ${outcomes.hung} hung, ${outcomes.refused} refused; ` +
    `heap ${(heapGrowthBytes / 2 ** 20).toFixed(1)} MiB, control client at most ${controlMsMax.toFixed(0)} ms`
)
const found = failuresOf(report)
for (const line of found) console.error(line)
process.exitCode = found.length === 0 ? 0 : 1
