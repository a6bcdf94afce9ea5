import { loadConfig } from '@streambus/broker/config'
import { expect, test } from 'vitest'
import { type BrokerPlan, planBrokers } from '../../src/local-cluster/plan.ts'

async function plan(count: number, flags: Record<string, string> = {}): Promise<readonly BrokerPlan[]> {
  return planBrokers(count, await loadConfig({ flags }))
}

test('each broker has its own ports and log directory, and all brokers as seeds', async () => {
  const [first, second, third] = await plan(3)
  const join = '127.0.0.1:9093,127.0.0.1:9193,127.0.0.1:9293'
  expect(first?.settings).toEqual({
    'node.id': '1',
    listeners: 'PLAINTEXT://127.0.0.1:9092',
    'cluster.listener': '127.0.0.1:9093',
    'cluster.join': join,
    'admin.listener': '127.0.0.1:8080',
    'log.dirs': 'data/1'
  })
  expect(second?.settings).toMatchObject({ 'admin.listener': '127.0.0.1:8180', 'schema.registry.listener': 'none' })
  expect(third?.settings).toMatchObject({ listeners: 'PLAINTEXT://127.0.0.1:9292', 'log.dirs': 'data/3' })
  for (const { settings } of await plan(3)) await loadConfig({ flags: settings })
})

test('the ports of the first broker are incremented for the others', async () => {
  const given = { listeners: 'PLAINTEXT://:7000', 'advertised.listeners': 'PLAINTEXT://me:7000', 'log.dirs': '/a,/b' }
  const [, second] = await plan(2, given)
  expect(second?.settings).toMatchObject({
    listeners: 'PLAINTEXT://:7100',
    'advertised.listeners': 'PLAINTEXT://me:7100',
    'cluster.listener': ':7101',
    'log.dirs': '/a/2,/b/2'
  })
})

test('the inter-broker listener binds to loopback if clients must authenticate', async () => {
  const rules = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' }
  const [first] = await plan(3, { listeners: ':9092', ...rules })
  expect(first?.settings['cluster.listener']).toBe('127.0.0.1:9093')
})

test('rejects listeners from which no ports can be derived', async () => {
  await expect(plan(3, { listeners: 'PLAINTEXT://:0' })).rejects.toThrow('--brokers 3 requires a fixed listener port')
  const two = { listeners: 'PLAINTEXT://:1,SSL://:2' }
  await expect(plan(3, two)).rejects.toThrow('--brokers requires exactly one listener')
})

test('each broker has its own audit log', async () => {
  const plans = await plan(2, { 'audit.log.path': 'logs/audit.log' })
  expect(plans.map(({ settings }) => settings['audit.log.path'])).toEqual(['logs/audit-1.log', 'logs/audit-2.log'])
})
