import { createBrokerMetrics } from '@streambus/metrics'
import { expect, test } from 'vitest'
import { type Log, SILENT_LOG } from '../../../src/observability/logs/log.ts'
import { RepeatedLines } from '../../../src/observability/logs/repeated-lines.ts'
import { QueueEvents } from '../../../src/observability/metrics/queues.ts'
import { ManualClock } from '../manual-clock.ts'

const FIRST = { groupId: 'g', topic: 't', partition: 0 }
const SECOND = { ...FIRST, partition: 1 }

function setup({ pairsMax = 500, isEnabled = true } = {}) {
  const [clock, metrics] = [new ManualClock(), createBrokerMetrics(null, isEnabled)]
  const lines: unknown[] = []
  const log: Log = { ...SILENT_LOG, isEnabled: () => true, write: (_level, _message, fields) => lines.push(fields) }
  const events = new QueueEvents({ metrics, clock, log, repeated: new RepeatedLines(clock), pairsMax: () => pairsMax })
  const scrape = async () => (await metrics.render()).match(/^streambus_queue_.*/gm) ?? []
  return { clock, events, lines, scrape }
}

test('the partitions of a topic share its counters, and each has its own totals', async () => {
  const { events, scrape } = setup()
  const [first, second] = [events.opened(FIRST), events.opened(SECOND)]
  first.delivered(5)
  second.delivered(2)
  first.finished('completed', 3)
  second.finished('dead_lettered', 1)
  second.finished('cancelled', 2)
  first.retried('lock_expired')
  first.invalidDelay(4, 'not a number')
  first.deadLetterFailed(new Error('no topic'))
  second.failed(new Error('no coordinator'))
  expect((await scrape()).map(line => line.replace('group="g",topic="t"', ''))).toEqual([
    'streambus_queue_deliveries_total{} 7',
    'streambus_queue_finished_jobs_total{,outcome="completed"} 3',
    'streambus_queue_finished_jobs_total{,outcome="dead_lettered"} 1',
    'streambus_queue_finished_jobs_total{,outcome="discarded"} 0',
    'streambus_queue_finished_jobs_total{,outcome="deleted"} 0',
    'streambus_queue_finished_jobs_total{,outcome="cancelled"} 2',
    'streambus_queue_retries_total{,cause="released"} 0',
    'streambus_queue_retries_total{,cause="lock_expired"} 1',
    'streambus_queue_retries_total{,cause="session_closed"} 0',
    'streambus_queue_invalid_delays_total{} 1',
    'streambus_queue_dead_letter_failures_total{} 1',
    'streambus_queue_errors_total{} 1'
  ])
  expect(events.totalsOf(FIRST)).toMatchObject({ delivered: 5, completed: 3, retried: 1, deadLettered: 0 })
  expect(events.totalsOf(SECOND)).toMatchObject({ delivered: 2, completed: 0, retried: 0, deadLettered: 1 })
})

test('series disappear five minutes after their last partition closes', async () => {
  const { events, clock, scrape } = setup()
  const [first, second] = [events.opened(FIRST), events.opened(SECOND)]
  first.finished('deleted', 9)
  first.closed()
  clock.advance(600_000)
  expect(await scrape()).toHaveLength(12)
  second.closed()
  clock.advance(299_999)
  expect(await scrape()).toContain('streambus_queue_finished_jobs_total{group="g",topic="t",outcome="deleted"} 9')
  clock.advance(1)
  expect(await scrape()).toEqual([])
  expect(events.totalsOf(FIRST).deleted).toBe(0)
})

test('groups beyond the limit count as __other__, and keep their outcome', async () => {
  const { events, scrape } = setup({ pairsMax: 2 })
  for (let group = 0; group < 50; group++) events.opened({ ...FIRST, groupId: `g${group}` }).finished('discarded', 1)
  const lines = await scrape()
  expect(lines).toHaveLength(36)
  expect(lines).toContain(
    'streambus_queue_finished_jobs_total{group="__other__",topic="__other__",outcome="discarded"} 48'
  )
})

test('a repeated event is logged once a minute, and totals are counted without metrics', () => {
  const { events, clock, lines } = setup({ isEnabled: false })
  const reporter = events.opened(FIRST)
  reporter.finished('completed', 1)
  for (let job = 0; job < 100; job++) reporter.finished('discarded', 1)
  clock.advance(60_000)
  reporter.finished('discarded', 2)
  const line = { event: 'queue_jobs_discarded', group: 'g', topic: 't', partition: 0 }
  expect(lines).toEqual([
    { ...line, count: 1 },
    { ...line, count: 2, suppressed: 99 }
  ])
  expect(events.totalsOf(FIRST).discarded).toBe(102)
})
