// Draws the plan of a run from its seed: the libraries of a healthy producer and consumer, and one harmful change.
import { SeededPrng } from '@streambus/testkit'
import type { ClientSpec } from '../scenario.ts'
import { CHANGES, type Change, type Library, type Patch } from './changes.ts'

export type Role = 'writer' | 'reader'

export interface Plan {
  readonly seed: number
  /** The prefix of the run's names. It has no digits, because brokers merge client ids that differ in a number. */
  readonly name: string
  readonly change: Change
  readonly value: unknown
  /** The client whose setting or quota changes; null for a setting of the topic or the broker. */
  readonly changed: Role | null
  /** The clients before the change. */
  readonly clients: Readonly<Record<Role, ClientSpec> & { peer?: ClientSpec }>
}

const PRODUCERS: readonly Library[] = ['librdkafka-producer', 'kafkajs-producer']
const CONSUMERS: readonly Library[] = [
  'librdkafka-consumer',
  'kafkajs-consumer',
  'platformatic-consumer',
  'kafka-python-consumer'
]
/** Dozens of client processes must not take the CPU time of the brokers, or of the one process of all Node clients. */
const COMMON = { isSupervised: true, reportsLatency: true, niceness: 12 }
const TRAFFIC = { records: 2, bytes: 1_500 }

export function planOf(seed: number): Plan {
  const prng = new SeededPrng(seed)
  const change = prng.pick(CHANGES)
  const { target, values, workload } = change
  const value = prng.pick(values)
  const libraryOf = (libraries: readonly Library[]): Library =>
    libraries.find(each => each === target) ?? prng.pick(libraries)
  const writer = patched({ type: libraryOf(PRODUCERS), ...COMMON, ...TRAFFIC }, workload.writer)
  const reader = patched({ type: libraryOf(CONSUMERS), ...COMMON }, workload.reader)
  const changed = roleOf(target)
  const peer = workload.peer && patched(changed === 'writer' ? writer : reader, workload.peer)
  const name = `run-${String(seed).replace(/\d/g, digit => 'abcdefghij'.charAt(Number(digit)))}`
  return { seed, name, change, value, changed, clients: { writer, reader, ...(peer && { peer }) } }
}

function roleOf(target: Change['target']): Role | null {
  if (target === 'topic' || target === 'broker') return null
  return target === 'writer-quota' || target.endsWith('-producer') ? 'writer' : 'reader'
}

export function patched(spec: Patch | ClientSpec, patch: Patch = {}): ClientSpec {
  const merged: Record<string, unknown> = { ...spec }
  for (const [field, value] of Object.entries(patch)) {
    merged[field] = typeof value === 'object' && value !== null ? { ...(merged[field] as object), ...value } : value
  }
  return merged as unknown as ClientSpec
}

export function describePlan({ seed, change: { target, field, setting }, value, clients }: Plan): string {
  const name = ['login', 'transaction', 'send'].includes(field) ? `${field}.${setting}` : setting
  return `seed ${seed}: ${target} ${name}=${JSON.stringify(value)} (${clients.writer.type}, ${clients.reader.type})`
}
