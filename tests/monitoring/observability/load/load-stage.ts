// What all parts of the test load share: the counting proxy, the clients' own counts, and random text.
import { SeededPrng } from '@streambus/testkit'
import { until } from '../../../../tools/wait.ts'
import type { CountingProxy } from './counting-proxy.ts'
import { Counts } from './counts.ts'
import type { DiskTally } from './disk-tally.ts'

export interface StageOptions {
  readonly proxy: CountingProxy
  readonly disk: DiskTally
  readonly say: (line: string) => void
  /** The prefix of topic and group names, so that the load can run several times on one broker. */
  readonly name: string
  readonly seed: number
}

/** What clients themselves have counted, by topic. */
export interface ClientTally {
  readonly acknowledged: Counts
  /** Sent with acks=0. */
  readonly sent: Counts
  readonly received: Counts
}

export class LoadStage {
  readonly proxy: CountingProxy
  readonly disk: DiskTally
  readonly say: (line: string) => void
  readonly prng: SeededPrng
  readonly counted: ClientTally = { acknowledged: new Counts(), sent: new Counts(), received: new Counts() }
  readonly skipped: string[] = []
  readonly #options: StageOptions

  constructor(options: StageOptions) {
    this.#options = options
    this.proxy = options.proxy
    this.disk = options.disk
    this.say = options.say
    this.prng = new SeededPrng(options.seed)
  }

  /** All clients connect through the proxy. */
  get bootstrap(): string {
    return this.proxy.bootstrap
  }

  name(of: string): string {
    return `${this.#options.name}-${of}`
  }

  /** A random printable line that compresses like ordinary text. */
  line(charactersMax: number): string {
    const length = 1 + this.prng.below(charactersMax)
    let line = ''
    while (line.length < length) line += `${this.prng.pick(WORDS)} ${this.prng.below(1000)} `
    return line.slice(0, length)
  }

  /** Resolves when every connection is closed, on both sides of the proxy. */
  async quiet(): Promise<void> {
    await until(() => this.proxy.openCount === 0, 'every connection is closed')
  }
}

const WORDS = ['order', 'invoice', 'shipment', 'payment', 'return', 'refund', 'coupon']
