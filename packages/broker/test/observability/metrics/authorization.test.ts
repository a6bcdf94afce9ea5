import { Authorizer, RuleSet } from '@streambus/admin/acl'
import { createBrokerMetrics } from '@streambus/metrics'
import { expect, test } from 'vitest'
import { RepeatedLines } from '../../../src/observability/logs/repeated-lines.ts'
import { bindAuthorization } from '../../../src/observability/metrics/security.ts'
import { sessionAccessFactory } from '../../../src/security/acl/session-access.ts'
import { capturedLog } from '../captured-log.ts'
import { ManualClock } from '../manual-clock.ts'

test('decisions are counted by operation and resource, and a denial is logged once a minute', async () => {
  const metrics = createBrokerMetrics()
  const { log, lines } = capturedLog()
  const acls = new RuleSet()
  const rule = { resourceType: 'TOPIC', resourceName: 't', patternType: 'LITERAL', host: '*' } as const
  acls.add({ ...rule, principal: 'User:ann', operation: 'READ', permission: 'ALLOW' })
  const reporter = bindAuthorization(metrics, { log, repeated: new RepeatedLines(new ManualClock()), image: { acls } })
  const access = sessionAccessFactory(
    new Authorizer({ rules: acls, superUsers: new Set(), allowsUnruled: false }),
    reporter
  )({
    connectionId: 1,
    principal: 'User:ann',
    host: '10.0.0.1',
    port: 1,
    listener: 'PLAINTEXT',
    software: null,
    advertised: { host: 'b', port: 1 }
  })
  access.isAllowed('READ', 'TOPIC', 't')
  for (let i = 0; i < 3; i++) access.isAllowed('WRITE', 'TOPIC', 't')
  const { cells } = metrics
  expect([cells.authorizationChecks.value, cells.authorizationDenials.value]).toEqual([4, 3])
  expect(cells.authorizationDecisions.child('read', 'topic', 'allowed').value).toBe(1)
  expect(cells.authorizationDecisions.child('write', 'topic', 'denied').value).toBe(3)
  const fields = { event: 'access_denied', principal: 'User:ann', host: '10.0.0.1', operation: 'WRITE', resource: 't' }
  expect(lines).toMatchObject([{ level: 'warn', fields }])
  await metrics.render('openmetrics')
  expect(cells.acls.value).toBe(1)
})
