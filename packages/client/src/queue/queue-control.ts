// `getJob`, `cancel`, `move` and `counts` of a queue: sets up the group if necessary, and converts results and errors.
import { fetchShareOffsets } from '../admin/share-groups.ts'
import { checkNames } from '../check-options.ts'
import { QueueError } from './errors.ts'
import { isDenied, toQueueError } from './explain.ts'
import { JobControl, requireJobControl } from './job-control.ts'
import { decodeJob } from './job-fields.ts'
import type { JobCounts, JobReference, MoveOptions, MoveResult, UnfinishedJob } from './job-states.ts'
import { delayOf } from './pending-job.ts'
import type { WorkerContext } from './queue-worker.ts'

const ACL_HINT = 'getJob, cancel and move require the Read ACL on the topic and the group, and counts requires Describe'

export class QueueControl<Data> {
  readonly #context: WorkerContext<Data>
  readonly #control: JobControl
  #setupPromise: Promise<void> | null = null

  constructor(context: WorkerContext<Data>) {
    const { client, topic, groupId } = context
    this.#context = context
    this.#control = new JobControl({ cluster: client.cluster, topic, groupId, retry: run => client.retry(run) })
  }

  async getJob(job: JobReference): Promise<UnfinishedJob<Data> | null> {
    const [found] = await this.#call(() => this.#control.find(job))
    if (found === undefined) return null
    const { partition, record, ...status } = found
    const { topic, codec } = this.#context
    return { ...decodeJob(topic, codec, partition, record), ...status }
  }

  cancel(job: JobReference): Promise<boolean> {
    return this.#call(() => this.#control.cancel(job))
  }

  async move(job: JobReference, options: MoveOptions): Promise<MoveResult> {
    checkNames('move', options, ['runAt', 'delay'])
    if ((options.runAt === undefined) === (options.delay === undefined))
      throw new TypeError('move takes either runAt or delay; { delay: 0 } runs the job now')
    const nowMs = this.#context.client.clock.wallMs()
    const delayMs = delayOf(options, nowMs)
    // 0 is in the past even if the broker's clock is behind this one.
    return this.#call(() => this.#control.move(job, delayMs === 0 ? 0 : Math.ceil(nowMs + delayMs)))
  }

  counts(): Promise<JobCounts> {
    return this.#call(() => this.#control.counts())
  }

  async #call<T>(request: () => Promise<T>): Promise<T> {
    this.#setupPromise ??= this.#setUp()
    try {
      return await this.#setupPromise.then(request)
    } catch (cause) {
      // The group may have been deleted, so the next call checks it again.
      this.#setupPromise = null
      if (isDenied(cause)) throw new QueueError(cause.errorName, `${cause.message}; ${ACL_HINT}`, { cause })
      throw toQueueError(cause)
    }
  }

  /** A job has a state only in a group with start offsets, which a producer's setup does not always store. */
  async #setUp(): Promise<void> {
    const { client, setup, topic, groupId } = this.#context
    const hasOffsets = async (): Promise<boolean> =>
      (await client.retry(() => fetchShareOffsets(client.cluster, [groupId]))).some(each => each.topic === topic)
    await setup.run()
    requireJobControl(await client.retry(() => client.cluster.any()))
    if (await hasOffsets()) return
    await setup.runForWorker()
    if (await hasOffsets()) return
    const remedy = 'start a worker, or run `streambus queues reset-offsets`'
    throw new QueueError('GROUP_ID_NOT_FOUND', `share group ${groupId} has no start offsets for ${topic}; ${remedy}`)
  }
}
