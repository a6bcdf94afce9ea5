// Kills an application and its embedded broker at random moments, and checks that every acknowledged job runs.
import assert from 'node:assert/strict'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { SeededPrng } from '@streambus/testkit'
import { until } from '../../../tools/wait.ts'
import { Application, brokersExited, brokersIn } from './application-process.ts'

const VICTIMS = ['application', 'broker', 'both'] as const
/** A third of the kills come without waiting for traffic, and so hit a start, a recovery or a shutdown. */
const EARLY_KILLS_ONE_IN = 3
const KILL_DELAY_MS_MAX = 1_000
/** Jobs take some time, so that each kill interrupts some. */
const JOB_MS = 30
/** A killed worker's jobs may stay locked for `lockDuration`. */
const DRAIN_MS_MAX = 120_000

export interface KillOptions {
  readonly folder: string
  readonly seed: number
  readonly kills: number
}

/** Returns a summary. Rejects if an acknowledged job has never run to its end. */
export async function killUnderLoad({ folder, seed, kills }: KillOptions): Promise<string> {
  const prng = new SeededPrng(seed)
  // Each kill during a job uses one of its attempts.
  const options = { dataDir: path.join(folder, 'load'), config: { 'group.share.delivery.count.limit': 10 } }
  const applications: Application[] = []
  const start = (jobPrefix?: string): Application => {
    applications.push(new Application({ options, jobMs: JOB_MS, ...(jobPrefix !== undefined && { jobPrefix }) }))
    return applications.at(-1) as Application
  }
  const all = (name: 'added' | 'ran'): string[] => applications.flatMap(each => each.all(name))
  const counts = { application: 0, broker: 0, both: 0 }
  try {
    let current = start('0')
    for (let done = 0; done < kills;) {
      if (current.hasExited) current = start(String(applications.length))
      if (prng.below(EARLY_KILLS_ONE_IN) > 0) await nextAcknowledgement(current)
      await sleep(prng.below(KILL_DELAY_MS_MAX))
      const victim = VICTIMS[prng.below(VICTIMS.length)] ?? 'both'
      if (current.hasExited || (victim !== 'application' && !killBrokers(folder))) continue
      if (victim !== 'broker') await current.signal('SIGKILL')
      counts[victim]++
      done++
    }
    await current.signal('SIGKILL')
    await start().first('ready')
    const lost = (ran = new Set(all('ran'))): string[] => all('added').filter(name => !ran.has(name))
    await until(() => lost().length === 0, 'all jobs have run', DRAIN_MS_MAX).catch(() => {
      throw new Error(`${lost().length} acknowledged jobs have never run, such as ${lost()[0]}`)
    })
    if (all('added').length === 0) throw new Error('no job was acknowledged')
    const repeated = all('ran').length - new Set(all('ran')).size
    const victims = `${counts.application} of the application, ${counts.broker} of the broker, ${counts.both} of both`
    return `kills: ${victims}; ${all('added').length} acknowledged jobs, none lost, ${repeated} repeated runs`
  } finally {
    await stopAll(applications, folder)
  }
}

/** Kills both processes during the first start on a new directory. The next start must run jobs there. */
export async function killFirstStarts({ folder, seed, kills }: KillOptions): Promise<string> {
  const prng = new SeededPrng(seed)
  let startMs = KILL_DELAY_MS_MAX
  let interruptedCount = 0
  // The first round measures how long a start takes.
  for (let round = 0; round <= kills; round++) {
    const input = { options: { dataDir: path.join(folder, `first-${round}`) }, jobPrefix: 'first' }
    const applications = [new Application(input)]
    try {
      const [killed] = applications as [Application]
      await killed.first('spawned')
      const spawnedMs = performance.now()
      await (round === 0 ? killed.first('ready') : sleep(prng.below(startMs)))
      if (round === 0) startMs = performance.now() - spawnedMs
      killBrokers(folder)
      await killed.signal('SIGKILL')
      if (killed.all('ready').length === 0) interruptedCount++
      applications.push(new Application(input))
      await applications[1]?.first('completed')
    } finally {
      await stopAll(applications, folder)
    }
  }
  return `first starts: ${interruptedCount} of ${kills} were killed before they were ready; all directories work`
}

/** Stops the broker with SIGSTOP: once under load, and once with its application killed, so that the next finds it. */
export async function hang(folder: string): Promise<string> {
  const options = { dataDir: path.join(folder, 'hang') }
  const applications: Application[] = []
  const start = (): Application => {
    applications.push(new Application({ options, jobPrefix: String(applications.length) }))
    return applications.at(-1) as Application
  }
  const stopBroker = (): void => {
    for (const { pid } of brokersIn(folder)) process.kill(pid, 'SIGSTOP')
  }
  try {
    const first = start()
    await first.first('added')
    stopBroker()
    assert.match(await first.first('error'), /has not responded/)
    await nextAcknowledgement(first)
    assert.deepEqual(first.all('failed'), [])
    stopBroker()
    await first.signal('SIGKILL')
    const second = start()
    await second.first('added')
    assert.match(second.stderr, /has not responded/)
    return 'hangs: the broker was replaced with and without an application, and no add has failed'
  } finally {
    await stopAll(applications, folder)
  }
}

function nextAcknowledgement(application: Application): Promise<void> {
  const before = application.all('added').length
  return until(() => application.all('added').length > before || application.hasExited, 'a job is acknowledged')
}

/** Returns false if no broker was running. */
function killBrokers(folder: string): boolean {
  return brokersIn(folder).map(killIfRunning).includes(true)
}

function killIfRunning({ pid }: { readonly pid: number }): boolean {
  try {
    return process.kill(pid, 'SIGKILL')
  } catch {
    return false
  }
}

async function stopAll(applications: readonly Application[], folder: string): Promise<void> {
  await Promise.all(applications.map(each => each.signal('SIGKILL')))
  await brokersExited(folder)
}
