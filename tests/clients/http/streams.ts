// Follows a topic with EventSource objects in Chromium, and reports what each has received and from which broker.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Page } from 'playwright-core'
import { runningMs } from '../../../tools/wait.ts'
import { type Gateway, type StoredRecord, signUrl } from './gateway-client.ts'
import { UPSTREAM_HEADER } from './nginx.ts'
import { callInPage } from './site.ts'

const CATCH_UP_MS_MAX = 60_000
const POLL_MS = 100

export class Stream {
  readonly name: string
  readonly topic: string
  /** Null for the whole topic. */
  readonly key: string | null
  /** The address of the gateway that has accepted the latest connection. */
  gatewayAddress = ''
  readonly #page: Page
  /** The expression for this stream's state in page.html. */
  readonly #state: string

  constructor(page: Page, topic: string, key: string | null) {
    this.name = key === null ? `the stream of ${topic}` : `the stream of key ${key} in ${topic}`
    this.topic = topic
    this.key = key
    this.#page = page
    this.#state = `streams[${JSON.stringify(this.name)}]`
  }

  async open(gateway: Gateway): Promise<void> {
    const url = await signUrl(gateway, this.topic, this.key)
    this.#page.on('response', response => {
      if (response.url() === url) this.gatewayAddress = response.headers()[UPSTREAM_HEADER]?.split(', ').at(-1) ?? ''
    })
    await callInPage(this.#page, 'follow', this.name, url)
  }

  /** Waits until the stream has `count` records. Throws if it has ended for good; a timeout only ends the wait. */
  async hasReceived(count: number): Promise<boolean> {
    const deadlineMs = runningMs() + CATCH_UP_MS_MAX
    for (; runningMs() < deadlineMs; await sleep(POLL_MS)) {
      const failure = await this.#page.evaluate<string | null>(`${this.#state}.failure`)
      assert.equal(failure, null, `${this.name} has ended: ${failure}`)
      if ((await this.#page.evaluate<number>(`${this.#state}.records.length`)) >= count) return true
    }
    return false
  }

  /** In the order of arrival. */
  async records(): Promise<StoredRecord[]> {
    return JSON.parse(await this.#page.evaluate<string>(`JSON.stringify(${this.#state}.records)`)) as StoredRecord[]
  }

  reconnects(): Promise<number> {
    return this.#page.evaluate<number>(`${this.#state}.opens - 1`)
  }
}
