import { DiskError, readWhole } from '@streambus/base'
import { createBrokerMetrics } from '@streambus/metrics'
import { MemoryDisk } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { AuditTrail, bindAudit } from '../../../src/observability/audit/audit-trail.ts'
import { RepeatedLines } from '../../../src/observability/logs/repeated-lines.ts'
import { BROKER_DEFAULTS } from '../../bare-broker.ts'
import { strictTasks } from '../../strict-tasks.ts'
import { capturedLog } from '../captured-log.ts'
import { ManualClock } from '../manual-clock.ts'

function setup() {
  const metrics = createBrokerMetrics()
  const clock = new ManualClock()
  const { log, lines } = capturedLog()
  return { metrics, clock, log, lines, repeated: new RepeatedLines(clock) }
}

test('events are counted when they are written, synced and lost', () => {
  const { metrics, lines, ...reports } = setup()
  const reporter = bindAudit(metrics, reports)
  reporter.logged()
  const { cells } = metrics
  expect([cells.auditEventsLogged.value, cells.auditQueueSize.child('file').value]).toEqual([1, 1])
  expect(cells.auditLastEvent.child('file').value).toBe(reports.clock.wallMs() / 1000)
  reporter.synced()
  expect(cells.auditQueueSize.child('file').value).toBe(0)
  reporter.failed(new DiskError({ code: 'ENOSPC', operation: 'write', path: '/audit.log' }))
  reporter.dropped()
  expect([cells.auditWriteErrors.child('file').value, cells.auditDropped.child('file').value]).toEqual([1, 1])
  expect(lines).toMatchObject([{ level: 'error', fields: { event: 'audit_failed' } }])
})

test('events reach the file and the metrics, including those that are pending at shutdown', () => {
  const { log, ...options } = setup()
  const disk = new MemoryDisk()
  const values = { ...BROKER_DEFAULTS, 'audit.log.path': '/audit.log' }
  const audit = new AuditTrail({ ...options, tasks: strictTasks(options.clock), log, disk, values })
  audit.start()
  const failure = {
    listener: 'L',
    host: '10.0.0.9',
    connectionId: 3,
    mechanism: 'PLAIN',
    isUser: true,
    reason: 'wrong'
  }
  for (let i = 0; i < 3; i++) audit.events?.authenticationFailed({ ...failure, user: 'ann' })
  const { cells } = options.metrics
  expect(cells.auditEvents.child('authentication_failed', 'denied').value).toBe(1)
  expect(cells.auditEventsLogged.value).toBe(1)
  audit.stop()
  const lines = readWhole(disk, '/audit.log').toString().trim().split('\n')
  expect(lines.map(line => JSON.parse(line) as object)).toMatchObject([
    { event: 'log_opened' },
    { event: 'authentication_failed', outcome: 'denied', client_host: '10.0.0.9', user: 'ann', reason: 'wrong' },
    { event: 'authentication_failed', repeated: 2 }
  ])
})
