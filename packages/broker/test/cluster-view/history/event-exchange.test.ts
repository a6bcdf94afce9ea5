// Compares the replicated history with a model: a list of every event that was recorded.
import type { HistoryEvent } from '@streambus/diagnosis/history'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { EventExchange, type ExchangeRequest } from '../../../src/cluster-view/history/event-exchange.ts'
import { EventTable } from '../../../src/cluster-view/history/event-table.ts'
import { ManualClock } from '../../observability/manual-clock.ts'
import { sampleEvent } from './sample-event.ts'

const KIND_BYTES_MAX = 3_000
const KINDS = ['change', 'rebalance']
const SKEWS_MS = [0, 40, -25]
const IDS = [0, 1, 2]

const bytesOf = (events: readonly HistoryEvent[]): number =>
  events.reduce((sum, event) => sum + JSON.stringify(event).length, 0)
const byId = (events: Iterable<HistoryEvent>): HistoryEvent[] => [...events].sort((a, b) => a.id.localeCompare(b.id))

interface Broker {
  readonly table: EventTable
  readonly exchange: EventExchange
}

/** Three brokers, and a network that holds each request and each response until the test delivers or drops it. */
class Cluster {
  readonly clock = new ManualClock()
  readonly brokers: Broker[] = []
  readonly messages: ((isDelivered: boolean) => void)[] = []
  #startCount = 0

  constructor() {
    for (const id of IDS) this.restart(id, false)
  }

  broker(id: number): Broker {
    return this.brokers[id] as Broker
  }

  restart(id: number, hasDisk: boolean): void {
    const table = new EventTable({ wallMs: () => this.clock.wallMs() + (SKEWS_MS[id] ?? 0) }, KIND_BYTES_MAX)
    if (hasDisk) table.merge(this.broker(id).table.page(0))
    const send = async (to: number, request: ExchangeRequest) => {
      if (!(await this.#transmit()) || this.broker(id).table !== table) return null
      const response = this.broker(to).exchange.respond(request)
      return (await this.#transmit()) ? response : null
    }
    const incarnation = `start ${this.#startCount++}`
    this.brokers[id] = { table, exchange: new EventExchange({ table, incarnation, send, pageBytesMax: 700 }) }
  }

  async deliver(index: number, isDelivered: boolean): Promise<void> {
    this.messages.splice(index % Math.max(1, this.messages.length), 1)[0]?.(isDelivered)
    await new Promise(setImmediate)
  }

  /** Repeats all exchanges without faults until no table changes. */
  async settle(): Promise<void> {
    for (let before = -1; before !== this.#sequenceSum;) {
      before = this.#sequenceSum
      const results = IDS.flatMap(from =>
        IDS.flatMap(to => (from === to ? [] : this.broker(from).exchange.exchange(to)))
      )
      while (this.messages.length > 0) await this.deliver(0, true)
      expect(await Promise.all(results)).not.toContain(false)
    }
  }

  get #sequenceSum(): number {
    return this.brokers.reduce((sum, { table }) => sum + table.sequence, 0)
  }

  #transmit(): Promise<boolean> {
    return new Promise(resolve => this.messages.push(resolve))
  }
}

const broker = fc.constantFrom(...IDS)
const step = fc.oneof(
  {
    weight: 8,
    // Ids repeat, so that several brokers update one event. Rebalances flood, and changes mostly fit.
    arbitrary: fc.record({ do: fc.constant('record'), broker, id: fc.nat(40), size: fc.nat(300) })
  },
  { weight: 3, arbitrary: fc.record({ do: fc.constant('exchange'), broker, offset: fc.constantFrom(1, 2) }) },
  {
    weight: 8,
    arbitrary: fc.record({ do: fc.constant('deliver'), index: fc.nat(5), isLost: fc.nat(4).map(n => n === 0) })
  },
  { weight: 4, arbitrary: fc.record({ do: fc.constant('wait'), ms: fc.nat(30) }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constantFrom('restart', 'replace'), broker }) }
)

test('all brokers converge on the latest version of each event that their size limit has room for', async () => {
  let floodCount = 0
  const property = fc.property(fc.array(step, { maxLength: 120, size: 'max' }), async steps => {
    const cluster = new Cluster()
    const recorded: HistoryEvent[] = []
    for (const each of steps) {
      if (each.do === 'record') {
        const { table } = cluster.broker(each.broker)
        const event = sampleEvent({
          id: `e${each.id}`,
          kind: each.id < 4 ? 'change' : 'rebalance',
          summary: 'x'.repeat(each.size)
        })
        table.put(event)
        // An event can be evicted at once, if its broker's clock is behind.
        recorded.push(table.get(event.id) ?? { ...event, updatedMs: 0 })
      } else if (each.do === 'exchange')
        void cluster.broker(each.broker).exchange.exchange((each.broker + each.offset) % 3)
      else if (each.do === 'deliver') await cluster.deliver(each.index, !each.isLost)
      else if (each.do === 'wait') cluster.clock.advance(each.ms)
      else {
        // A broker may lose its disk once the others have its events.
        if (each.do === 'replace') await cluster.settle()
        cluster.restart(each.broker, each.do === 'restart')
      }
      for (const { table } of cluster.brokers) {
        for (const kind of KINDS)
          expect(bytesOf(table.all().filter(event => event.kind === kind))).toBeLessThanOrEqual(KIND_BYTES_MAX)
      }
    }
    await cluster.settle()

    const { table } = cluster.broker(0)
    const latest = Map.groupBy(recorded, ({ id }) => id)
    const expected = [...latest].flatMap(([id, versions]) => {
      const updatedMs = Math.max(...versions.map(each => each.updatedMs))
      return updatedMs > (table.droppedUntilMs.get(versions[0]?.kind ?? '') ?? 0) ? { id, updatedMs } : []
    })
    expect(byId(table.all())).toMatchObject(byId(expected as HistoryEvent[]))
    for (const other of cluster.brokers) expect(byId(other.table.all())).toEqual(byId(table.all()))
    expect(table.droppedUntilMs.has('change'), 'four changes always fit').toBe(false)
    if (table.droppedUntilMs.has('rebalance')) {
      floodCount++
      expect(bytesOf(recorded.filter(({ kind }) => kind === 'rebalance'))).toBeGreaterThan(KIND_BYTES_MAX)
    }
  })
  await fc.assert(property, { numRuns: 150 })
  expect(floodCount).toBeGreaterThan(20)
})

test('an eviction keeps the newest events, and the clock of the future does not displace later ones', () => {
  const clock = new ManualClock()
  const table = new EventTable(clock, KIND_BYTES_MAX)
  const futureMs = clock.wallMs() + 365 * 86_400_000
  const events = Array.from({ length: 30 }, (_, n) => sampleEvent({ id: `future${n}`, updatedMs: futureMs + n }))
  table.merge({ events, droppedUntilMs: new Map([['change', futureMs - 1]]) })
  for (let n = 0; n < 30; n++) {
    clock.advance(1)
    table.put(sampleEvent({ id: `e${n}` }))
  }
  const ids = table.all().map(({ id }) => id)
  expect(ids.length).toBeGreaterThan(6)
  expect(ids).toEqual(ids.map((_, index) => `e${30 - ids.length + index}`))
})
