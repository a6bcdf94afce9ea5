// The data that `doctor` would gather from a healthy broker, which tests override as needed.
import type { BrokerFacts, DoctorFacts, HealthFacts, KafkaPort } from '../../src/doctor/facts.ts'
import { parseExposition, type ScrapeInterval } from '../../src/monitoring/metrics.ts'

/** The facts of one healthy broker, with a test's overrides. */
export function doctorFacts(parts: Partial<DoctorFacts> = {}): DoctorFacts {
  return {
    bootstrap: [port()],
    metadata: succeeded({
      clusterId: 'c',
      brokers: [{ id: 0, address: { host: 'one', port: 9092 } }],
      partitions: [{ name: 't-0', leaderId: 0, replicas: 1, inSync: 1 }],
      topics: succeeded([])
    }),
    brokers: [broker()],
    admin: null,
    file: null,
    ...parts
  }
}

export function succeeded<T>(value: T): { readonly value: T; readonly error: null } {
  return { value, error: null }
}

export function failedWith(error: Error | string): { readonly value: null; readonly error: Error } {
  return { value: null, error: typeof error === 'string' ? new Error(error) : error }
}

export function port(parts: Partial<KafkaPort> = {}): KafkaPort {
  return { address: { host: 'one', port: 9092 }, latency: succeeded(3), isTls: false, ...parts }
}

export function broker(parts: Partial<BrokerFacts> = {}): BrokerFacts {
  return {
    ...port(),
    id: 0,
    identity: succeeded({ clusterId: 'c', ids: [0] }),
    settings: succeeded(new Map()),
    logDirectories: succeeded([]),
    ...parts
  }
}

export function settings(values: Readonly<Record<string, string>>): BrokerFacts['settings'] {
  return succeeded(new Map(Object.entries(values)))
}

export const HEALTHY: HealthFacts = {
  status: 'healthy',
  timestamp: '2026-01-01T00:00:00Z',
  sentMs: Date.parse('2026-01-01T00:00:00.200Z'),
  receivedMs: Date.parse('2026-01-01T00:00:00.210Z'),
  checks: [{ name: 'storage', status: 'ok', message: '' }]
}

/** An admin port with the given metrics in two scrapes, one second apart. */
export function admin(after: string, before = '', health: HealthFacts = HEALTHY): DoctorFacts['admin'] {
  const interval: ScrapeInterval = {
    before: { atMs: 1_000, scrape: parseExposition(before) },
    after: { atMs: 2_000, scrape: parseExposition(after) }
  }
  return { address: { host: 'one', port: 8080 }, health: succeeded(health), metrics: succeeded(interval) }
}

/** An admin port that does not respond. */
export const DEAD_ADMIN: DoctorFacts['admin'] = {
  address: { host: 'one', port: 8080 },
  health: failedWith('no admin port listens on one:8080; name another'),
  metrics: failedWith('no admin port listens on one:8080; name another')
}
