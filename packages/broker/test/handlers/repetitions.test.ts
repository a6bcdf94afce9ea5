// Requests with very many entries. The broker serves no other client while it reads them, so the cost must be linear.
import { expect, test } from 'vitest'
import { createTopicsHandler } from '../../src/handlers/19-create-topics.ts'
import { describeUserScramCredentialsHandler } from '../../src/handlers/50-describe-user-scram-credentials.ts'
import { call, openAdmin } from './admin-harness.ts'

/** With this many entries, a quadratic algorithm takes minutes and exceeds the timeout. */
const COUNT = 500_000
const timeout = 60_000

test('CreateTopics with the same topic half a million times', { timeout }, async () => {
  const topic = { name: 'x', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
  const request = { topics: Array.from({ length: COUNT }, () => topic), timeoutMs: 1000, validateOnly: false }
  const response = await call(createTopicsHandler(await openAdmin()), 7, request)
  expect(response.topics).toHaveLength(1)
})

test('DescribeUserScramCredentials with half a million users', { timeout }, async () => {
  const users = Array.from({ length: COUNT }, (_, i) => ({ name: `user ${i}` }))
  const response = await call(describeUserScramCredentialsHandler(await openAdmin()), 0, { users })
  expect(response.results).toHaveLength(COUNT)
})
