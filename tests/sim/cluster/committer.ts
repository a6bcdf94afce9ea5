// A client that commits group offsets, and checks that every acknowledged commit can be fetched.

import type { Clock } from '@streambus/base'
import { coordinatorOf } from '@streambus/client'
import { errorByCode, offsetCommitApi, offsetFetchApi } from '@streambus/protocol'
import type { ClusterClient } from '@streambus/wire-client'
import type { Random } from '../kit/random.ts'
import { holds, Violation } from '../kit/violation.ts'

/** The topic whose offsets are committed. */
export const TOPIC = 'events'

export interface CommitterOptions {
  readonly clock: Clock
  readonly random: Random
  readonly client: ClusterClient
  /** The longest pause between two commits. */
  readonly pauseMsMax?: number
  readonly onAcked: () => void
}

/** Uses a new group for each commit, so that a delayed request cannot overwrite a later commit. */
export class Committer {
  readonly #options: CommitterOptions
  #ackedCount = 0
  isStopped = false
  /** Set once `run` has finished, so that no request is in flight. */
  isIdle = false

  constructor(options: CommitterOptions) {
    this.#options = options
  }

  /** Resolves after `isStopped` is set and every acknowledged commit has been verified. */
  async run(): Promise<void> {
    const { random, onAcked, pauseMsMax = 500 } = this.#options
    while (!this.isStopped) {
      await this.#pause(random.between(50, pauseMsMax))
      await this.#untilDone(() => this.#commit(this.#ackedCount))
      this.#ackedCount++
      onAcked()
      await this.#untilDone(() => this.#check(random.below(this.#ackedCount)))
    }
    for (let number = 0; number < this.#ackedCount; number++) await this.#untilDone(() => this.#check(number))
    this.isIdle = true
  }

  async #commit(number: number): Promise<void> {
    const groupId = `g${number}`
    const connection = await coordinatorOf(this.#options.client, groupId)
    const partitions = [{ partitionIndex: 0, committedOffset: number, committedMetadata: '' }]
    const request = { groupId, generationIdOrMemberEpoch: -1, memberId: '', topics: [{ name: TOPIC, partitions }] }
    const { topics } = await connection.send(offsetCommitApi, request, { version: 8 })
    check(topics[0]?.partitions[0]?.errorCode)
  }

  async #check(number: number): Promise<void> {
    const groupId = `g${number}`
    const connection = await coordinatorOf(this.#options.client, groupId)
    const groups = [{ groupId, topics: [{ name: TOPIC, partitionIndexes: [0] }] }]
    const response = await connection.send(offsetFetchApi, { groups, requireStable: false }, { version: 8 })
    const [group] = response.groups
    check(group?.errorCode)
    const { errorCode, committedOffset } = group?.topics[0]?.partitions[0] ?? {}
    check(errorCode)
    holds(
      committedOffset === number,
      'R16',
      () => `group ${groupId} has committed ${number}, and finds ${committedOffset}`
    )
  }

  async #untilDone(run: () => Promise<void>): Promise<void> {
    for (;;) {
      try {
        return await run()
      } catch (error) {
        if (error instanceof Violation) throw error
        this.#options.client.forget()
        await this.#pause(50)
      }
    }
  }

  #pause(ms: number): Promise<void> {
    return new Promise(resolve => void this.#options.clock.after(ms, resolve))
  }
}

function check(errorCode = -1): void {
  if (errorCode !== 0) throw new Error(errorByCode(errorCode)?.name)
}
