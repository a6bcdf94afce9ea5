import { createBrokerMetrics } from '@streambus/metrics'
import { expect, test } from 'vitest'
import { RepeatedLines } from '../../../src/observability/logs/repeated-lines.ts'
import { bindTaskFailures } from '../../../src/observability/metrics/tasks.ts'
import { capturedLog } from '../captured-log.ts'
import { ManualClock } from '../manual-clock.ts'

const error = new TypeError('a bug')

function setup() {
  const metrics = createBrokerMetrics()
  const { log, lines } = capturedLog()
  return { metrics, lines, onFailure: bindTaskFailures(metrics, log, new RepeatedLines(new ManualClock())) }
}

test('streambus_task_failures_total counts every failure, and the log omits repetitions unless they are fatal', () => {
  const { metrics, lines, onFailure } = setup()
  for (const isFatal of [false, false, true]) onFailure({ task: 'consumer_lag', error, isFatal })
  expect(metrics.cells.taskFailures.child('consumer_lag').value).toBe(3)
  const line = { level: 'error', fields: { event: 'task_failed', task: 'consumer_lag', err: error } }
  expect(lines).toMatchObject([
    { ...line, message: 'a periodic task failed' },
    { ...line, message: 'a periodic task failed, so the broker exits' }
  ])
})

test.each([
  ['diagnosis', 'diagnosis_failed'],
  ['notifier', 'notifier_failed'],
  ['console_history', 'history_failed']
])('the task %s logs %s, the event of its subsystem', (task, event) => {
  const { lines, onFailure } = setup()
  onFailure({ task, error, isFatal: false })
  expect(lines).toMatchObject([{ fields: { event, task } }])
})
