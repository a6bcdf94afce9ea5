// Concurrent writers that POST with an Idempotency-Key until they get status 200, and record what was acknowledged.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { SeededPrng } from '@streambus/testkit'
import { runningMs } from '../../../tools/wait.ts'
import { type Gateway, headersOf, type StoredRecord } from './gateway-client.ts'

/** The key that a filtered stream follows. */
export const FOLLOWED_KEY = 'customer-1'

const KEYS = [null, null, FOLLOWED_KEY, 'customer-2', 'customer-3', 'customer-10']
const BATCH_RECORDS_MAX = 20
const PAUSE_MS_MAX = 200
const RETRY_PAUSE_MS = 200
const RESPONSE_MS_MAX = 60_000
const RETRY_MS_MAX = 180_000
/** A writer that abandons a request this early retries it while the original may still be in progress. */
const ABANDON_MS_MAX = 40
/** The gateway's retriable statuses, and those of nginx for a broker that fails during a request. */
const RETRIABLE_STATUSES = new Set([429, 502, 503, 504])

interface Post {
  readonly topic: string
  /** Null leaves the choice to the gateway. */
  readonly partition: number | null
  readonly key: string | null
  readonly values: readonly string[]
  readonly idempotencyKey: string
}

interface Result {
  readonly partition: number
  readonly offset: number
  readonly status: string
}

export class Writers {
  /** By topic. */
  readonly acknowledged = new Map<string, StoredRecord[]>()
  readonly counts = { requests: 0, retries: 0 }
  /** Records that the gateway has reported as duplicates. A repeat is a request that had already succeeded. */
  readonly duplicates = { inFirstAttempts: 0, inRetries: 0, inRepeats: 0 }
  readonly retriesByCause = new Map<string, number>()
  /** Responses after which a sender that follows the manual would have given up. */
  readonly permanentErrors: string[] = []
  readonly #gateway: Gateway
  readonly #partitionCounts: ReadonlyMap<string, number>
  readonly #loops: Promise<void>[] = []
  #isStopping = false

  constructor(gateway: Gateway, partitionCounts: ReadonlyMap<string, number>) {
    this.#gateway = gateway
    this.#partitionCounts = partitionCounts
    for (const topic of partitionCounts.keys()) this.acknowledged.set(topic, [])
  }

  /** A writer that fails causes an unhandled rejection, which ends the campaign at once. */
  start(writersPerTopic: number, seeds: SeededPrng): void {
    for (const topic of this.#partitionCounts.keys()) {
      for (let index = 0; index < writersPerTopic; index++)
        this.#loops.push(this.#run(topic, new SeededPrng(seeds.u32())))
    }
  }

  /** Ends each partition with a record that every stream receives, so that no extra record can still be on its way. */
  async finish(): Promise<void> {
    this.#isStopping = true
    await Promise.all(this.#loops)
    for (const [topic, count] of this.#partitionCounts) {
      for (let partition = 0; partition < count; partition++)
        await this.#write(this.#newPost({ topic, partition, key: FOLLOWED_KEY }, 1), RESPONSE_MS_MAX)
    }
  }

  async #run(topic: string, prng: SeededPrng): Promise<void> {
    while (!this.#isStopping) {
      const partition = prng.chance(0.2) ? prng.below(this.#partitionCounts.get(topic) as number) : null
      const recordCount = prng.chance(0.3) ? 2 + prng.below(BATCH_RECORDS_MAX - 1) : 1
      const post = this.#newPost({ topic, partition, key: prng.pick(KEYS) }, recordCount)
      const results = await this.#write(post, prng.chance(0.1) ? prng.below(ABANDON_MS_MAX) : RESPONSE_MS_MAX)
      await sleep(prng.below(PAUSE_MS_MAX))
      if (prng.chance(0.15)) await this.#repeat(post, results)
    }
  }

  #newPost(target: Pick<Post, 'topic' | 'partition' | 'key'>, recordCount: number): Post {
    const request = ++this.counts.requests
    const values = Array.from({ length: recordCount }, (_, line) => JSON.stringify({ request, line }))
    return { ...target, values, idempotencyKey: `request-${request}` }
  }

  async #write(post: Post, firstTimeoutMs: number): Promise<readonly Result[]> {
    const { results, isRetry } = await this.#send(post, firstTimeoutMs)
    assert.equal(results.length, post.values.length, `${post.idempotencyKey} lacks a result for each record`)
    for (const [index, { partition, offset, status }] of results.entries()) {
      assert.equal(partition, post.partition ?? results[0]?.partition, `${post.idempotencyKey} has a wrong partition`)
      assert.equal(offset, (results[0] as Result).offset + index, `${post.idempotencyKey} is stored out of order`)
      this.acknowledged.get(post.topic)?.push({ partition, offset, key: post.key, value: post.values[index] as string })
      // The gateway itself retries when a leader fails, so a writer's first attempt can also report a duplicate.
      if (status === 'duplicate') this.duplicates[isRetry ? 'inRetries' : 'inFirstAttempts']++
      else assert.equal(status, 'stored', `${post.idempotencyKey} has the status ${status}`)
    }
    return results
  }

  async #repeat(post: Post, original: readonly Result[]): Promise<void> {
    const { results } = await this.#send(post, RESPONSE_MS_MAX)
    const expected = original.map(({ partition, offset }) => ({ partition, offset, status: 'duplicate' }))
    const summary = `${post.idempotencyKey} got ${JSON.stringify(original)}, and then ${JSON.stringify(results)}`
    assert.deepEqual(results, expected, summary)
    this.duplicates.inRepeats += results.length
  }

  async #send(post: Post, firstTimeoutMs: number): Promise<{ results: readonly Result[]; isRetry: boolean }> {
    const deadlineMs = runningMs() + RETRY_MS_MAX
    for (let isRetry = false; ; isRetry = true) {
      const { status, text } = await this.#attempt(post, isRetry ? RESPONSE_MS_MAX : firstTimeoutMs)
      if (status === 200) return { results: (JSON.parse(text) as { records: Result[] }).records, isRetry }
      const failure = `${post.idempotencyKey} to ${post.topic} got ${status ?? 'no response'}: ${text}`
      assert.ok(runningMs() < deadlineMs, `after ${RETRY_MS_MAX} ms of retries, ${failure}`)
      if (status !== null && !RETRIABLE_STATUSES.has(status)) this.permanentErrors.push(failure)
      const cause = status === null ? 'no response' : `${status} ${/"error":"(\w+)"/.exec(text)?.[1] ?? 'of nginx'}`
      this.retriesByCause.set(cause, (this.retriesByCause.get(cause) ?? 0) + 1)
      this.counts.retries++
      if (status !== null) await sleep(RETRY_PAUSE_MS)
    }
  }

  async #attempt(post: Post, timeoutMs: number): Promise<{ status: number | null; text: string }> {
    const { topic, partition, key, values, idempotencyKey } = post
    const path = `/topics/${topic}${partition === null ? '' : `/partitions/${partition}`}`
    const type = values.length === 1 ? 'application/json' : 'application/x-ndjson'
    try {
      const response = await fetch(`${this.#gateway.url}${path}${key === null ? '' : `?key=${key}`}`, {
        method: 'POST',
        headers: { ...headersOf(this.#gateway), 'Content-Type': type, 'Idempotency-Key': idempotencyKey },
        body: values.join('\n'),
        signal: AbortSignal.timeout(timeoutMs)
      })
      return { status: response.status, text: await response.text() }
    } catch (error) {
      return { status: null, text: String(error) }
    }
  }
}
