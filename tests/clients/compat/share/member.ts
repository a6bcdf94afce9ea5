// Controls a share group member that runs a real client in another process (workers/).

import { randomUUID } from 'node:crypto'
import { AcknowledgeType } from '@streambus/protocol'
import { runningMs } from '../../../../tools/wait.ts'
import type { LineProcess } from '../groups/line-process.ts'
import { describeAcquired } from './raw-member.ts'
import { PATIENCE_MS, type ShareStage } from './stage.ts'

const POLL_MS = 250
/** How long a member keeps polling to show that no further job arrives. */
const QUIET_MS = 1_500

export interface MemberOptions {
  readonly isImplicit?: boolean
  /** `share.acquire.mode=record_limit`. franz-go then fetches only during a poll. librdkafka ignores it. */
  readonly isRecordLimit?: boolean
  readonly maxRecords?: number
  readonly maxBytes?: number
}

export interface Delivery {
  readonly partition: number
  readonly offset: number
  readonly deliveryCount: number
  readonly value: string
  /** The wall clock time at which the scenario received it. */
  readonly atMs: number
}

/** `batch` is the result of the poll that returned the job. */
export type Decide = (job: Delivery, batch: readonly Delivery[]) => AcknowledgeType

export class Member {
  /** The results of all polls that returned jobs. */
  readonly batches: (readonly Delivery[])[] = []
  readonly #id = randomUUID()
  readonly #host: LineProcess
  readonly #options: MemberOptions
  #polled: readonly Delivery[] = []
  #isOpen = true

  private constructor(host: LineProcess, options: MemberOptions) {
    this.#host = host
    this.#options = options
  }

  static async join(host: LineProcess, stage: ShareStage, options: MemberOptions = {}): Promise<Member> {
    const member = new Member(host, options)
    await member.#request('join', { name: stage.name, ...options })
    stage.cleanup.defer(() => member.close().catch(() => undefined))
    return member
  }

  get deliveries(): Delivery[] {
    return this.batches.flat()
  }

  /** All deliveries so far, such as `0-9#1 3#2`. */
  get history(): string {
    return describeAcquired(this.deliveries)
  }

  /** Polls until a poll returns jobs, and does not acknowledge them. */
  async take(): Promise<readonly Delivery[]> {
    const deadlineMs = runningMs() + PATIENCE_MS
    while ((await this.#poll()).length === 0) this.#checkDeadline(deadlineMs)
    return this.#polled
  }

  /** Acknowledges the jobs of the last poll and commits. Resolves with the names of the errors. */
  async acknowledge(decide: Decide = () => AcknowledgeType.accept): Promise<string[]> {
    const types = this.#options.isImplicit ? [] : this.#polled.map(job => decide(job, this.#polled))
    return (await this.#request('acknowledge', { types })) as string[]
  }

  /** Polls and acknowledges until `isDone`. An implicit member leaves the acknowledgements to its next poll. */
  async workUntil(isDone: () => boolean, decide?: Decide): Promise<void> {
    for (const deadlineMs = runningMs() + PATIENCE_MS; !isDone(); this.#checkDeadline(deadlineMs)) {
      if ((await this.#poll()).length === 0 || this.#options.isImplicit) continue
      const errors = await this.acknowledge(decide)
      if (errors.length > 0) throw new Error(`an acknowledgement failed with ${errors.join()} after ${this.history}`)
    }
  }

  /** Works until it has had `count` deliveries in total, and a little longer. Resolves with `history`. */
  async work(count: number, decide?: Decide): Promise<string> {
    await this.workUntil(() => this.deliveries.length >= count, decide)
    const endMs = Date.now() + QUIET_MS
    await this.workUntil(() => Date.now() >= endMs, decide)
    return this.history
  }

  async close(): Promise<void> {
    if (!this.#isOpen) return
    this.#isOpen = false
    await this.#request('close', {})
  }

  /** For a member whose process has been killed. */
  abandon(): void {
    this.#isOpen = false
  }

  async #poll(): Promise<readonly Delivery[]> {
    const jobs = (await this.#request('poll', { waitMs: POLL_MS })) as Delivery[]
    const atMs = Date.now()
    this.#polled = jobs.map(job => ({ ...job, atMs }))
    if (jobs.length > 0) this.batches.push(this.#polled)
    return this.#polled
  }

  #checkDeadline(deadlineMs: number): void {
    if (runningMs() > deadlineMs) throw new Error(`the member still waits for jobs, and has received ${this.history}`)
  }

  #request(operation: string, fields: object): Promise<unknown> {
    return this.#host.ask(operation, { member: this.#id, ...fields })
  }
}
