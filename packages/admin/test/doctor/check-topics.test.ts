import { describe, expect, it } from 'vitest'
import { checkTopics } from '../../src/doctor/check-config.ts'
import { doctorFacts, failedWith, succeeded } from './facts.ts'

function check(settings: Readonly<Record<string, string>>, replicas = 1) {
  const topics = succeeded([{ name: 't', replicas, settings: new Map(Object.entries(settings)) }])
  return checkTopics(doctorFacts({ metadata: succeeded({ clusterId: 'c', brokers: [], partitions: [], topics }) }))
}

describe('settings of topics', () => {
  it.each([
    [{ 'min.insync.replicas': '2' }, 'warning'],
    [{ 'flush.policy': 'os' }, 'warning'],
    [{ 'retention.ms': '0' }, 'warning'],
    [{ 'retention.bytes': '0' }, 'warning'],
    [{ 'retention.ms': '0', 'cleanup.policy': 'compact' }, 'ok'],
    [{ 'streambus.cleanup.paused.until': 'removed' }, 'warning'],
    [{ 'streambus.cleanup.paused.until': '2030-01-31T18:00Z' }, 'ok'],
    [{ 'retention.ms': '-1' }, 'ok'],
    [{ 'flush.policy': 'synced', 'min.insync.replicas': '1' }, 'ok']
  ])('%j are %s', (settings, state) => {
    expect(check(settings)).toMatchObject([{ state }])
  })

  it('are checked against the actual replication factor', () => {
    expect(check({ 'min.insync.replicas': '2' }, 3)).toMatchObject([{ state: 'ok' }])
  })

  it('are skipped where they cannot be read', () => {
    const metadata = succeeded({ clusterId: 'c', brokers: [], partitions: [], topics: failedWith('late') })
    expect(checkTopics(doctorFacts({ metadata }))).toMatchObject([{ state: 'skipped' }])
    expect(checkTopics(doctorFacts({ metadata: null }))).toMatchObject([{ state: 'skipped' }])
  })
})
