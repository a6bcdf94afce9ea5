// Writes records over HTTP, and compares what the responses have claimed with the final logs.
import type { ReplicaView } from '../../../../faults/safety/read-replica.ts'
import type { TopicRef } from '../../../../faults/safety/session.ts'
import type { Random } from '../../../kit/random.ts'
import { holds } from '../../../kit/violation.ts'
import { JOB_CONTROL_VERSION } from '../../parts.ts'
import type { Context } from '../../safety/context.ts'
import { Exchange, type HttpRequest } from './exchange.ts'

/** The record keys of the ledgers' first entries, so that a reader of one key meets all kinds of records. */
export const KEYS = ['k1', 'k2', 'k3', 'k4']
/** A client that times out loses the response, and its retry races the first attempt. */
const TIMEOUTS_MS = [20, 500, 3_000, 20_000]
const LOST_RESPONSE_CHANCE = 0.15
const RETRY_MS_MAX = 500

interface Place {
  readonly partition: number
  readonly offset: number | null
}

interface WriteResponse {
  readonly error?: string
  readonly records?: readonly (Place & { readonly status: string })[]
  /** In REST v2. */
  readonly offsets?: readonly Place[]
}

interface Write {
  readonly name: string
  readonly request: HttpRequest
  readonly hasIdempotencyKey: boolean
  /** Unique in the topic. */
  readonly values: readonly string[]
  /** Where the responses say that a record is, by its index in the request. A null offset means nowhere. */
  readonly claims: (Place & { readonly index: number })[]
}

export class HttpWrites {
  readonly #context: Context
  readonly #random: Random
  readonly #topic: TopicRef
  readonly #partitionCount: number
  readonly #writes: Write[] = []

  constructor(context: Context, random: Random, topic: TopicRef, partitionCount: number) {
    this.#context = context
    this.#random = random
    this.#topic = topic
    this.#partitionCount = partitionCount
  }

  /** Sends a new request. One with an idempotency key is retried until it succeeds, sometimes twice at once. */
  async write(): Promise<void> {
    const [{ cluster }, random] = [this.#context, this.#random]
    const write = this.#draw()
    this.#writes.push(write)
    if (!write.hasIdempotencyKey) return void (await this.#attempt(write))
    const retry = async (): Promise<void> => {
      while (!(await this.#attempt(write))) await cluster.sleep(random.below(RETRY_MS_MAX))
    }
    await Promise.all(Array.from({ length: random.pick([1, 1, 2]) }, retry))
  }

  /** `logs` has each partition's committed records. */
  check(logs: readonly ReplicaView[]): void {
    const stored = logs.flatMap(({ records }, partition) => records.map(record => ({ ...record, partition })))
    const byValue = Map.groupBy(stored, ({ value }) => value)
    for (const { name, values, claims } of this.#writes) {
      const lastOffsets = new Map<number, number>()
      for (const [index, value] of values.entries()) {
        const copies = byValue.get(value) ?? []
        const what = `record ${index} of ${name} is at [${copies.map(textOf).join(', ')}]`
        holds(copies.length <= 1, 'HTTP_DUPLICATE', () => what)
        const [copy] = copies
        for (const claim of claims.filter(each => each.index === index)) {
          const isTrue =
            claim.offset === null ? copy === undefined : copy !== undefined && textOf(copy) === textOf(claim)
          holds(isTrue, 'HTTP_RESULT', () => `${what}, and a response says ${textOf(claim)}`)
        }
        if (copy === undefined) continue
        holds(copy.offset > (lastOffsets.get(copy.partition) ?? -1), 'HTTP_ORDER', () => `${what}, out of order`)
        lastOffsets.set(copy.partition, copy.offset)
      }
    }
  }

  #draw(): Write {
    const random = this.#random
    const name = `request ${this.#writes.length}`
    const format = random.pick(['single', 'ndjson', 'v2'] as const)
    // The larger requests exceed the topic's batch size, so the gateway splits them.
    const length = format === 'single' ? 1 : random.between(2, random.pick([3, 12]))
    const values = Array.from({ length }, (_, index) => `"${`${name}/${index}`.padEnd(random.below(150), '.')}"`)
    const hasIdempotencyKey = random.chance(0.7)
    const headers = hasIdempotencyKey ? { 'idempotency-key': name } : {}
    const url = `/topics/${this.#topic.name}`
    const drawPartition = (): number => random.below(this.#partitionCount)
    // An earlier `metadata.version` cannot store the partition count over which idempotency keys are hashed.
    const mayOmitPlace = !hasIdempotencyKey || this.#context.cluster.image.protocolVersion >= JOB_CONTROL_VERSION
    const isPlaced = (): boolean => !mayOmitPlace || random.chance(0.7)
    const write = { name, values, hasIdempotencyKey, claims: [] }
    if (format === 'v2') {
      const place = (): object => random.pick([{ key: random.pick(KEYS) }, { partition: drawPartition() }])
      const body = JSON.stringify({ records: values.map(value => ({ value, ...(isPlaced() && place()) })) })
      const type = { 'content-type': 'application/vnd.kafka.text.v2+json' }
      return { ...write, request: { url, headers: { ...headers, ...type }, body } }
    }
    const place = isPlaced() ? random.pick([`?key=${random.pick(KEYS)}`, `/partitions/${drawPartition()}`]) : ''
    const type = { 'content-type': format === 'ndjson' ? 'application/x-ndjson' : 'text/plain' }
    return { ...write, request: { url: url + place, headers: { ...headers, ...type }, body: values.join('\n') } }
  }

  /** Resolves with whether the client has seen status 200. */
  async #attempt(write: Write): Promise<boolean> {
    const { cluster, count } = this.#context
    const exchange = new Exchange(cluster, this.#random, write.request)
    const response = await exchange.json<WriteResponse>(this.#random.pick(TIMEOUTS_MS))
    const outcome = response === null ? 'no response' : (response.error ?? 'success')
    cluster.trace.add(`http on n${exchange.brokerId}: ${write.name} gets ${JSON.stringify(response)}`)
    count(`HTTP writes (${outcome})`)
    if (response === null) return false
    const { status } = exchange
    const what = (): string => `${write.name} gets ${status} ${JSON.stringify(response)}`
    holds(status === 200 || status === 429 || status === 503, 'REJECTED', what)
    for (const index of write.values.keys()) {
      const result = response.records?.[index]
      const { partition = -1, offset = null } = result ?? response.offsets?.[index] ?? {}
      holds(offset !== null || status !== 200, 'HTTP_RESULT', what)
      if (result?.status === 'duplicate') count('HTTP duplicates')
      const isUncertain = (result?.status ?? response.error) === 'uncertain'
      // With an idempotency key, another attempt may store the record.
      if (offset === null && (isUncertain || write.hasIdempotencyKey)) continue
      write.claims.push({ index, partition, offset })
      if (offset === null) count('HTTP records not stored')
      else holds(this.#isCommitted(partition, offset), 'HTTP_UNCOMMITTED', what)
    }
    return status === 200 && !this.#random.chance(LOST_RESPONSE_CHANCE)
  }

  #isCommitted(index: number, offset: number): boolean {
    const { isAbandoned, endOffset } = this.#context.oracle.historyOf({ topic: this.#topic, index })
    return isAbandoned || offset < endOffset
  }
}

function textOf({ partition, offset }: Place): string {
  return offset === null ? 'that it is not stored' : `offset ${offset} of partition ${partition}`
}
