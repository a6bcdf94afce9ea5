// A transactional producer for backup tests, and the check that its transactions are restored atomically.

import { nodeClock } from '@streambus/base/node'
import { createClient, readPartition, TransactionalProducer, withClient } from '@streambus/client'
import { type ClusterClient, sleep } from '@streambus/wire-client'
import { expect } from 'vitest'
import { run } from '../fake-io.ts'

export async function cli(args: readonly string[], stdin = ''): Promise<string> {
  const { exitCode, stdout, stderr } = await run(args, { stdin: Buffer.from(stdin) })
  if (exitCode !== 0) throw new Error(`${args.join(' ')}: ${exitCode} ${stderr} ${stdout.toString()}`)
  return stdout.toString()
}

/** Each transaction writes one number to partition 0 of every topic, and commits it as the offset of group `id`. */
export class Transfers {
  readonly id: string
  readonly acknowledged: number[] = []
  readonly #topics: readonly string[]
  readonly #cluster: ClusterClient
  readonly #done: Promise<void>
  #lastError: unknown
  #isOver = false

  constructor(bootstrap: string, of: { id: string; topics: readonly string[]; first?: number }) {
    this.id = of.id
    this.#topics = of.topics
    this.#cluster = createClient({ bootstrap, clientId: 'transfers', retry: FAST_RETRY })
    this.#done = this.#run(of.first ?? 0)
  }

  async more(count: number): Promise<void> {
    const wanted = this.acknowledged.length + count
    await expect.poll(() => this.acknowledged.length >= wanted || this.#lastError, { interval: 5 }).toBe(true)
  }

  async stop(): Promise<void> {
    this.#isOver = true
    await this.#done
    await this.#cluster.destroy()
  }

  /** After an error, opens a new producer as an application would, which aborts the open transaction. */
  async #run(first: number): Promise<void> {
    for (let number = first; !this.#isOver; number++) {
      try {
        const producer = await TransactionalProducer.open(this.#cluster, this.id, 600_000)
        for (; !this.#isOver; number++) await this.#transfer(producer, number)
      } catch (error) {
        this.#lastError = error
        this.#cluster.forget()
        await sleep(nodeClock, 20)
      }
    }
  }

  async #transfer(producer: TransactionalProducer, number: number): Promise<void> {
    const record = { key: Buffer.from(this.id), value: Buffer.from(`${number}`), headers: [], timestamp: Date.now() }
    for (const topic of this.#topics) await producer.send(topic, 0, [record])
    await producer.sendOffsets(this.id, [{ topic: this.#topics[0] as string, partition: 0, offset: number }])
    await producer.commit()
    this.acknowledged.push(number)
  }
}

const FAST_RETRY = { totalMs: 2_000, pauseMs: 1, pauseMsMax: 20 }

/** The numbers that a read_committed consumer receives. */
export function numbersIn(bootstrap: string, topic: string, id: string): Promise<number[]> {
  return withClient({ bootstrap, clientId: 'transfers' }, async cluster => {
    const records = await readPartition(cluster, { topic, partition: 0, offset: 0, isCommitted: true })
    return records.filter(({ key }) => String(key) === id).map(({ value }) => Number(value))
  })
}

/** Each transaction is in all topics and the group's offset, or in none; and the same id can write more. */
export async function expectAtomic(
  bootstrap: string,
  of: { id: string; acknowledged: readonly number[]; plain: readonly string[]; compacted: string }
): Promise<void> {
  const { id, acknowledged, plain, compacted } = of
  const [first = [], ...others] = await Promise.all(plain.map(topic => numbersIn(bootstrap, topic, id)))
  expect(first).toEqual(expect.arrayContaining([...acknowledged]))
  for (const other of others) expect(other).toEqual(first)
  expect((await numbersIn(bootstrap, compacted, id)).at(-1)).toBe(first.at(-1))
  const [group] = JSON.parse(await cli(['group', 'describe', id, '--json', '-b', bootstrap]))
  expect(group.partitions[0].committed).toBe(first.at(-1))
  const again = new Transfers(bootstrap, { id, topics: [...plain, compacted], first: 1_000_000 })
  try {
    await again.more(2)
  } finally {
    await again.stop()
  }
  for (const topic of [...plain, compacted])
    await expect.poll(() => numbersIn(bootstrap, topic, id)).toContain(again.acknowledged.at(-1))
}
