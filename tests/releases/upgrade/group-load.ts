// A consumer group with two members. It must receive every committed record, and keep every acknowledged offset.
import { setTimeout as sleep } from 'node:timers/promises'
import { fetchCommitted, GroupMember } from '@streambus/client'
import { until } from '../../../tools/wait.ts'
import type { PartitionLedger } from '../../faults/safety/ledger.ts'
import { readReplica } from '../../faults/safety/read-replica.ts'
import { labelOf, retrying, type Session } from '../../faults/safety/session.ts'
import { holds } from '../../sim/kit/violation.ts'
import { WAIT_MS_MAX } from './record-load.ts'

const GROUP = 'readers'
const POLL_MS = 500
const RETRY = { totalMs: WAIT_MS_MAX, pauseMs: 50, pauseMsMax: 500 }

export class GroupLoad {
  readonly #ledgers: readonly PartitionLedger[]
  /** The last acknowledged offset commit, by partition. */
  readonly #acknowledged = new Map<number, number>()
  readonly #received = new Set<string | null>()
  readonly #members: Promise<void>[]
  #isStopped = false

  /** Starts one member per session. `ledgers` are the partitions of one topic. */
  constructor(sessions: readonly Session[], ledgers: readonly PartitionLedger[]) {
    this.#ledgers = ledgers
    this.#members = sessions.map(session => this.#consume(session))
  }

  /** Waits until the group has received and committed all records that are committed now. */
  async untilCaughtUp(): Promise<void> {
    for (const ledger of this.#ledgers) {
      const entries = ledger.committed()
      const isDone = (): boolean =>
        entries.every(({ id, offset }) => this.#received.has(id) && offset < this.#offsetOf(ledger))
      await until(isDone, `the group has consumed ${labelOf(ledger)}`, WAIT_MS_MAX)
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#members)
  }

  async #consume(session: Session): Promise<void> {
    let assigned: number[] | null = null
    const topic = this.#ledgers[0]?.topic.name ?? ''
    const onRebalance = (): void => void (assigned = null)
    const member = new GroupMember({ cluster: session.client, groupId: GROUP, topic, retry: RETRY, onRebalance })
    for (; !this.#isStopped; await sleep(POLL_MS)) {
      assigned ??= await member.join()
      for (const index of assigned) {
        const ledger = this.#ledgers[index] as PartitionLedger
        const offset = await retrying(session, () => this.#poll(session, ledger))
        if (await member.commit(new Map([[index, offset]]))) this.#acknowledged.set(index, offset)
        else onRebalance()
      }
    }
    await member.leave()
  }

  /** Reads from the offset that the coordinator has stored. Resolves with the next offset. */
  async #poll({ client }: Session, ledger: PartitionLedger): Promise<number> {
    const acknowledged = this.#offsetOf(ledger)
    const [group] = await fetchCommitted(client, [GROUP])
    const fromOffset = group?.offsets.find(({ partition }) => partition === ledger.index)?.offset ?? 0
    holds(
      fromOffset >= acknowledged,
      'GROUP_OFFSET',
      () => `${labelOf(ledger)} went from ${acknowledged} back to ${fromOffset}`
    )
    const { connection, nodeId } = await client.leader(ledger.topic.name, ledger.index)
    const view = await readReplica(connection, ledger, { fromOffset })
    if (view.problem !== null) client.forget()
    ledger.checkView(view, `broker ${nodeId}`, fromOffset)
    for (const { id } of view.records) this.#received.add(id)
    return view.endOffset
  }

  #offsetOf({ index }: PartitionLedger): number {
    return this.#acknowledged.get(index) ?? 0
  }
}
