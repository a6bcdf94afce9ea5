// Copies the jobs of a topic with a short retention, because the oracle needs its whole log. The archive holds back
// retention as a share group of its own, whose start offsets it moves once it has read the jobs.
import { coordinatorOf } from '@streambus/client'
import { alterShareGroupOffsetsApi, describeShareGroupOffsetsApi } from '@streambus/protocol'
import { sleep } from '@streambus/wire-client'
import { type Group, type JobTopic, type LoggedJob, readJobs } from '../../../../faults/queues/groups.ts'
import type { JobSource } from '../../../../faults/queues/jobs.ts'
import { finalError, retrying, type Session } from '../../../../faults/safety/session.ts'

const PAUSE_MS = 500

export class JobArchive {
  readonly #session: Session
  readonly #topic: JobTopic
  readonly #jobs: LoggedJob[] = []
  readonly #nextOffsets: number[]

  constructor(session: Session, topic: JobTopic) {
    this.#session = session
    this.#topic = topic
    this.#nextOffsets = Array.from({ length: topic.partitionCount }, () => 0)
  }

  /** Call before the first job is added. */
  storeOffsets(): Promise<void> {
    const groupId = `archive-${this.#topic.name}`
    const partitions = this.#nextOffsets.map((startOffset, partitionIndex) => ({ partitionIndex, startOffset }))
    const request = { groupId, topics: [{ topicName: this.#topic.name, partitions }] }
    return retrying(this.#session, async () => {
      const response = await (await coordinatorOf(this.#session.client, groupId)).send(
        alterShareGroupOffsetsApi,
        request
      )
      const results = [response, ...response.responses.flatMap(each => each.partitions)]
      for (const { errorCode } of results) finalError(errorCode)
    })
  }

  async run(source: JobSource, groups: readonly Group[]): Promise<void> {
    // Retention waits for a group only once that group has offsets.
    for (const { id } of groups)
      while (!source.isStopped && !(await this.#hasOffsets(id))) await sleep(this.#session.clock, PAUSE_MS)
    for (; !source.isStopped; await sleep(this.#session.clock, PAUSE_MS)) {
      const jobs = await readJobs(this.#session, this.#topic, this.#nextOffsets)
      // The jobs after the last committed one may belong to an open transaction.
      for (const { partition, offset, isAborted } of jobs) if (!isAborted) this.#nextOffsets[partition] = offset + 1
      this.#jobs.push(...jobs.filter(({ partition, offset }) => offset < (this.#nextOffsets[partition] ?? 0)))
      await this.storeOffsets()
    }
  }

  /** The whole log. Call after `run` has ended. */
  async read(): Promise<LoggedJob[]> {
    const jobs = [...this.#jobs, ...(await readJobs(this.#session, this.#topic, this.#nextOffsets))]
    return jobs.sort((a, b) => a.partition - b.partition || a.offset - b.offset)
  }

  #hasOffsets(groupId: string): Promise<boolean> {
    return retrying(this.#session, async () => {
      const coordinator = await coordinatorOf(this.#session.client, groupId)
      const [group] = (await coordinator.send(describeShareGroupOffsetsApi, { groups: [{ groupId, topics: null }] }))
        .groups
      return group?.topics.some(({ topicName }) => topicName === this.#topic.name) === true
    })
  }
}
