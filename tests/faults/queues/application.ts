// An application process that adds jobs with ids and due times, cancels and moves jobs, and declares schedules
// through `streambus/queue`, and records each call. Several of them race on each topic.
import { type AddedJob, type AddOptions, type Queue, QueueError } from '@streambus/client/queue'
import { sleep } from '@streambus/wire-client'
import { holds } from '../../sim/kit/violation.ts'
import type { Session } from '../safety/session.ts'
import type { Call, Definition, Recorder } from './events.ts'
import type { Feature } from './features.ts'
import type { Group } from './groups.ts'
import type { JobData, JobSource, NewJob } from './jobs.ts'
import { cronOf } from './schedule-oracle.ts'

/** Each period of this length has one job id, so that applications race for it without coordination. */
const ID_PERIOD_MS = 500
const SCHEDULE_NAMES = ['steady', 'changing', 'skipping'] as const
const STEADY: Definition = { periodSeconds: 1, data: { id: -1, kind: 'quick' } }
const SKIPPING: Definition = { periodSeconds: 1, data: { id: -9, kind: 'slow' }, skipIfUnfinished: true }
/** How long a healed cluster has to add the overdue occurrences, and one that is due at the final unschedule. */
const CATCH_UP_MS_MAX = 30_000
const LAST_OCCURRENCE_MS = 2_000
const MONTH_MS = 30 * 86_400_000

export interface ApplicationOptions extends Pick<Session, 'clock' | 'random'> {
  readonly source: JobSource
  /** The application opens a queue for each of these groups that consumes the source's topic. */
  readonly groups: readonly Group[]
  readonly open: (group: Group) => Queue<JobData>
  readonly features: readonly Feature[]
  /** The share of slow jobs among those to cancel. They occupy workers, but are the ones that outlive their locks. */
  readonly slowShare: number
  readonly record: Recorder
}

interface GroupQueue {
  readonly group: Group
  readonly queue: Queue<JobData>
}

export class Application {
  readonly #options: ApplicationOptions
  readonly #queues: readonly GroupQueue[]
  /** The queue that adds jobs and owns the schedules. Its group honors delays, if any group does. */
  readonly #main: GroupQueue

  constructor(options: ApplicationOptions) {
    const { source, groups, open } = options
    const queues = groups.filter(({ topic }) => topic === source.topic).map(group => ({ group, queue: open(group) }))
    this.#queues = queues
    this.#options = options
    this.#main = queues.find(({ group }) => group.isDelayEnabled) ?? (queues[0] as GroupQueue)
  }

  /** Resolves when the source has stopped and all calls have ended. The schedules remain. */
  async run(): Promise<void> {
    await Promise.all([
      this.#repeat('ids', ID_PERIOD_MS, () => this.#addWithId()),
      this.#repeat('runAt', 2_000, () => this.#add(this.#nextJob(), { runAt: this.#dueMs(1) })),
      this.#repeat('cancellation', 1_000, () => this.#addAndCancel()),
      this.#repeat('moves', 1_500, () => this.#addAndMove()),
      this.#repeat('schedules', 3_000, () => this.#changeSchedule())
    ])
  }

  /** Removes the schedules, so that the backlog can return to zero. Call it on one application, after all have run. */
  async unscheduleAll(): Promise<void> {
    const { features, clock } = this.#options
    if (!features.includes('schedules')) return
    // Overdue occurrences are added even after an unschedule, but only a declared schedule shows whether it has any.
    for (const name of SCHEDULE_NAMES) await this.#declare(name, name === 'skipping' ? SKIPPING : STEADY)
    for (const startMs = clock.wallMs(); ; await sleep(clock, 250)) {
      const schedules = await this.#main.queue.schedules()
      if (schedules.every(({ nextRunAt }) => Number(nextRunAt) > startMs)) break
      holds(
        clock.wallMs() < startMs + CATCH_UP_MS_MAX,
        'OCCURRENCE_MISSED',
        () => `a schedule is stuck: ${JSON.stringify(schedules)}`
      )
    }
    for (const name of SCHEDULE_NAMES) await this.#declare(name, null)
    await sleep(clock, LAST_OCCURRENCE_MS)
  }

  /** Actions overlap, so that an unavailable partition does not stop the calls to the others. */
  async #repeat(feature: Feature, pauseMsMax: number, action: () => Promise<unknown>): Promise<void> {
    const { clock, random, source, features } = this.#options
    const actions: Promise<unknown>[] = []
    while (features.includes(feature) && !source.isStopped) {
      actions.push(action())
      await sleep(clock, source.drawPauseMs(random, pauseMsMax))
    }
    await Promise.all(actions)
  }

  #nextJob(): NewJob {
    return this.#options.source.next(this.#options.random)
  }

  /** With the given probability, a time in the near future or past. */
  #dueMs(probability: number): number | undefined {
    const { clock, random } = this.#options
    if (!this.#main.group.isDelayEnabled || !random.chance(probability)) return undefined
    return clock.wallMs() + random.between(-500, 4_000)
  }

  /** Uses the current id or one of the last ten seconds, which may be older than a failover or than the window. */
  #addWithId(): Promise<unknown> {
    const { clock, random } = this.#options
    const number = Math.floor((clock.wallMs() - (random.chance(0.25) ? random.below(10_000) : 0)) / ID_PERIOD_MS)
    const key = number % 2 === 0 ? null : `k${number % 7}`
    const timeout = random.chance(0.1) ? random.between(1, 200) : undefined
    return this.#add({ ...this.#nextJob(), key }, { id: `id-${number}`, runAt: this.#dueMs(0.1), timeout })
  }

  async #add(
    { data, key, added }: NewJob,
    options: AddOptions & { runAt: number | undefined }
  ): Promise<AddedJob | null> {
    const { id, runAt } = options
    if (runAt !== undefined) added.runAtMs = runAt
    const call = await this.#call(this.#main, queue => queue.add(data, { ...options, key }))
    if (id !== undefined) this.#options.record({ kind: 'add', ...call, id, value: JSON.stringify(data) })
    added.isAcknowledged = call.result !== null && call.result.isDuplicate !== true
    return call.result
  }

  /** A job that is due in a month blocks its key and the drain, unless every group succeeds in cancelling it. */
  async #addAndCancel(): Promise<void> {
    const { clock, random, source, slowShare } = this.#options
    const next = source.next(
      random,
      random.chance(slowShare) ? 'slow' : random.pick(['quick', 'flaky', 'poison'] as const)
    )
    const isDistant = this.#main.group.isDelayEnabled && random.chance(0.1)
    const id = random.chance(0.5) ? `cancel-${next.data.id}` : undefined
    const runAt = isDistant ? clock.wallMs() + MONTH_MS : this.#dueMs(0.3)
    const job = await this.#add(next, { id, runAt })
    if (job === null) return
    await Promise.all(
      (isDistant ? this.#queues : [random.pick(this.#queues)]).map(each => this.#cancel(each, job, isDistant))
    )
  }

  /** Tries until the job is cancelled or finished, so that requests arrive in each of the job's states. */
  async #cancel(target: GroupQueue, job: AddedJob, isDistant: boolean): Promise<void> {
    const { clock, random, record, source } = this.#options
    const position = { partition: job.partition, offset: job.offset }
    let waitsForDelivery = !isDistant && random.chance(0.5)
    for (let pauseMsMax = random.pick([0, 50, 2_000]); ; pauseMsMax = Math.min(pauseMsMax + 100, 1_000)) {
      await sleep(clock, random.between(0, pauseMsMax))
      if (!waitsForDelivery) {
        const cancel = await this.#call(target, queue => queue.cancel(random.chance(0.5) ? job : job.id))
        record({ kind: 'cancel', ...cancel, ...position })
      }
      const lookup = await this.#call(target, async queue => (await queue.getJob(job))?.state ?? 'finished')
      record({ kind: 'lookup', ...lookup, ...position })
      if (lookup.result === 'finished' || (source.isStopped && !isDistant)) return
      if (lookup.result === 'inFlight' || lookup.result === 'backingOff') waitsForDelivery = false
    }
  }

  /** A job that is due in a month blocks the drain, unless every group's move to an earlier time lasts. */
  async #addAndMove(): Promise<void> {
    const { clock, random, source, record } = this.#options
    const next = source.next(random, random.pick(['quick', 'flaky', 'poison'] as const))
    const isDistant = this.#main.group.isDelayEnabled && random.chance(0.3)
    const id = random.chance(0.5) ? `move-${next.data.id}` : undefined
    const job = await this.#add(next, { id, runAt: isDistant ? clock.wallMs() + MONTH_MS : this.#dueMs(0.6) })
    if (job === null) return
    const move = async (target: GroupQueue): Promise<void> => {
      await sleep(clock, random.between(0, random.pick([0, 50, 1_000])))
      const runAtMs = clock.wallMs() + random.between(-500, 4_000)
      for (; ; await sleep(clock, 250)) {
        const call = await this.#call(target, queue =>
          queue.move(random.chance(0.5) ? job : job.id, { runAt: runAtMs })
        )
        record({ kind: 'move', ...call, partition: job.partition, offset: job.offset, runAtMs })
        if (call.result !== null || !isDistant) return
      }
    }
    await Promise.all(this.#queues.map(move))
  }

  /** All applications declare `steady` and `skipping` alike, as replicas do. They disagree about `changing`. */
  #changeSchedule(): Promise<unknown> {
    const { random } = this.#options
    if (random.chance(0.5)) return Promise.all([this.#declare('steady', STEADY), this.#declare('skipping', SKIPPING)])
    const version = random.between(1, 4)
    const definition = { periodSeconds: Math.ceil(version / 2), data: { id: -1 - version, kind: 'quick' } } as const
    return this.#declare('changing', random.chance(0.25) ? null : definition)
  }

  async #declare(name: (typeof SCHEDULE_NAMES)[number], definition: Definition | null): Promise<void> {
    const call = await this.#call<unknown>(this.#main, queue => {
      if (definition === null) return queue.unschedule(name)
      const { data, skipIfUnfinished } = definition
      return queue.schedule(name, {
        cron: cronOf(definition),
        data,
        key: data.id % 2 === 0 ? `k${-data.id}` : null,
        skipIfUnfinished
      })
    })
    this.#options.record({ kind: 'schedule', ...call, name, definition })
  }

  async #call<T>({ group, queue }: GroupQueue, run: (queue: Queue<JobData>) => Promise<T>): Promise<Call<T>> {
    const { clock } = this.#options
    const call = { groupId: group.id, sentMs: clock.wallMs() }
    try {
      return { ...call, result: await run(queue), receivedMs: clock.wallMs(), error: null }
    } catch (error) {
      if (!(error instanceof QueueError)) throw error
      return { ...call, result: null, receivedMs: Infinity, error: error.code }
    }
  }
}
