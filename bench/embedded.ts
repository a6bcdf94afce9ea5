// Measures the startup time and memory of an embedded broker (`npm run bench embedded`).
import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Queue, startBroker } from '@streambus/embedded'
import { tempDir } from '@streambus/testkit'
import { median } from '../tools/quantile.ts'
import { exitWithUsage, parseOptions } from '../tools/script-options.ts'

const USAGE = `usage: npm run bench embedded -- [--repeats N] [--idle SECONDS]

Starts an embedded broker on a new directory, runs a job, and starts it again. Needs Linux.

  --repeats N     runs (default 5)
  --idle SECONDS  how long the worker and a schedule are idle before the second reading of memory (default 30)`

const { values } = parseOptions(USAGE, {
  options: { repeats: { type: 'string', default: '5' }, idle: { type: 'string', default: '30' } }
})
const [repeats, idleSeconds] = [Number(values.repeats), Number(values.idle)]
if (!Number.isSafeInteger(repeats) || repeats < 1 || !(idleSeconds >= 0)) exitWithUsage(USAGE)

const samples = new Map<string, number[]>()
const record = (name: string, value: number): void => void samples.set(name, [...(samples.get(name) ?? []), value])

/** The resident memory, and the part of it that is not Node's executable, which the application shares. */
function recordMemory(name: string, pid: number | null): void {
  const status = fs.readFileSync(`/proc/${pid}/status`, 'utf8')
  const megabytes = (field: string): number =>
    (Number(new RegExp(`${field}:\\s+(\\d+)`).exec(status)?.[1]) * 1024) / 1e6
  record(`${name}: resident, MB`, megabytes('VmRSS'))
  record(`${name}: not shared, MB`, megabytes('RssAnon'))
}

async function measure(start: string, dataDir: string, idleMs: number): Promise<void> {
  const startedMs = performance.now()
  await using broker = await startBroker({ dataDir, config: { 'log.level': 'error' } })
  record(`${start}: ready, ms`, performance.now() - startedMs)
  recordMemory(`${start}, when ready`, broker.pid)
  const queue = new Queue('jobs', broker.clients.queue)
  await Promise.all([new Promise(resolve => queue.work(resolve)), queue.add('a job')])
  record(`${start}: first job, ms`, performance.now() - startedMs)
  await queue.schedule('daily', { cron: '@daily' })
  await sleep(idleMs)
  if (idleMs > 0) recordMemory(`${start}, with an idle queue`, broker.pid)
  await queue.close()
}

// The package runs a bundle too.
execFileSync(process.execPath, [path.join(import.meta.dirname, '../tools/setup.mjs'), '--quiet', '--bundle'])
for (let run = 0; run < repeats; run++) {
  const directory = tempDir('embedded')
  await measure('first start', directory.path, 0)
  await measure('later start', directory.path, idleSeconds * 1000)
  directory.remove()
}
console.log('| | median (min–max) |\n|---|---|')
for (const [name, all] of samples) {
  const [middle, min, max] = [median(all), Math.min(...all), Math.max(...all)].map(Math.round)
  console.log(`| ${name} | ${middle} (${min}–${max}) |`)
}
