// Generates random field values for requests, with a preference for boundary values.
import type { SeededPrng } from '@streambus/testkit'

/** A field of a message schema. The fuzzer reads properties that the schema's public type omits. */
export interface FieldRow {
  readonly name: string
  readonly type: { readonly kind: string; readonly fields?: readonly FieldRow[]; readonly element?: FieldRow['type'] }
  readonly versions: { readonly min: number; readonly max: number }
  readonly nullable: { readonly min: number; readonly max: number }
  readonly tag: number | null
  readonly fallback: unknown
}

/** The topics and records that generated requests may use. */
export interface Vocabulary {
  /** An existing topic, for requests that cannot change it. */
  readonly topic: string
  readonly topicId: string
  /** A topic name that stays invalid if any one byte is mutated, for requests that would change a topic. */
  readonly illegalTopic: string
  /** Record bytes that no broker may accept. */
  records(prng: SeededPrng): Buffer | null
}

const INTEGERS: Readonly<Record<string, readonly number[]>> = {
  int8: [-128, -2, -1, 0, 1, 2, 127],
  int16: [-32_768, -2, -1, 0, 1, 2, 32_767],
  uint16: [0, 1, 32_768, 65_535],
  int32: [-(2 ** 31), -65_536, -2, -1, 0, 1, 2, 100, 65_536, 2 ** 31 - 1],
  uint32: [0, 1, 2 ** 31, 2 ** 32 - 1],
  int64: [-Number.MAX_SAFE_INTEGER, -3, -2, -1, 0, 1, 5, 2 ** 31, 2 ** 32, Number.MAX_SAFE_INTEGER]
}
const STRINGS = [
  '',
  ' ',
  '.',
  '..',
  'a',
  'x'.repeat(249),
  'x'.repeat(250),
  'x'.repeat(3000),
  'Ω≈ç',
  '\u0000',
  '__proto__'
]
const ELEMENTS_MAX = 4
/** Without valid mechanism names, no request would reach the password check. */
const MECHANISMS = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512']
const TOKENS = ['\0ann\0guess', '\0\0', 'n,,n=ann,r=abc', 'n,a=x,n=ann,r=,', 'c=biws,r=abc,p=AAAA', '\xff'.repeat(300)]

/** The APIs that may name the existing topic. All others get an invalid topic name. */
const REAL_TOPIC_APIS = new Set([
  'Produce',
  'Fetch',
  'ListOffsets',
  'Metadata',
  'OffsetForLeaderEpoch',
  'DescribeConfigs',
  'DescribeTopicPartitions',
  'DescribeLogDirs'
])

/** These fields get small values, so that a slow response is a fault. */
const SHORT_WAITS = new Set(['maxWaitMs', 'timeoutMs'])

/** Arbitrary values of a message at one version, boundary values preferred. */
export class ValueMaker {
  readonly #prng: SeededPrng
  readonly #vocabulary: Vocabulary
  readonly #usesRealTopic: boolean

  constructor(api: string, prng: SeededPrng, vocabulary: Vocabulary) {
    this.#usesRealTopic = REAL_TOPIC_APIS.has(api)
    this.#prng = prng
    this.#vocabulary = vocabulary
  }

  struct(fields: readonly FieldRow[], version: number): Record<string, unknown> {
    const present = fields.filter(({ versions }) => includes(versions, version))
    return Object.fromEntries(present.map(field => [field.name, this.#field(field, version)]))
  }

  #field(field: FieldRow, version: number): unknown {
    const prng = this.#prng
    if (SHORT_WAITS.has(field.name)) return prng.pick([-1, 0, 1, 20])
    if (field.name === 'validateOnly') return true
    if (field.name === 'allowAutoTopicCreation') return false
    if (field.tag !== null && prng.chance(0.5)) return field.fallback
    if (includes(field.nullable, version) && prng.chance(0.15)) return null
    return this.#value(field.type, { name: field.name, version })
  }

  #value(type: FieldRow['type'], { name, version }: { readonly name: string; readonly version: number }): unknown {
    const prng = this.#prng
    if (type.kind === 'struct') return this.struct(type.fields ?? [], version)
    if (type.kind === 'array') {
      const element = type.element ?? { kind: 'int8' }
      return Array.from({ length: prng.below(ELEMENTS_MAX + 1) }, () => this.#value(element, { name, version }))
    }
    const integers = INTEGERS[type.kind]
    if (integers !== undefined) return this.#integer(name, integers)
    if (type.kind === 'boolean') return prng.chance(0.5)
    if (type.kind === 'float64') return prng.pick([0, -1, Number.NaN, Number.MAX_VALUE])
    if (type.kind === 'uuid') return this.#usesRealTopic && prng.chance(0.5) ? this.#vocabulary.topicId : uuid(prng)
    if (type.kind === 'records') return this.#vocabulary.records(prng)
    if (name === 'authBytes' && prng.chance(0.6)) return Buffer.from(prng.pick(TOKENS), 'latin1')
    if (type.kind === 'bytes') return Buffer.from(prng.bytes(prng.below(40)))
    return this.#string(name)
  }

  #integer(name: string, integers: readonly number[]): number {
    // Prefer partition 0, which exists, so that most requests pass the partition lookup.
    if (/partition|index/i.test(name) && this.#prng.chance(0.6)) return 0
    return this.#prng.pick(integers)
  }

  #string(name: string): string {
    const prng = this.#prng
    const isTopic = /^(name|topic|topics|topicNames|resourceName)$/.test(name)
    if (name === 'mechanism' && prng.chance(0.6)) return prng.pick(MECHANISMS)
    if (!isTopic) return prng.pick(STRINGS)
    if (!this.#usesRealTopic) return this.#vocabulary.illegalTopic
    return prng.chance(0.6) ? this.#vocabulary.topic : prng.pick(STRINGS)
  }
}

function includes({ min, max }: { readonly min: number; readonly max: number }, version: number): boolean {
  return version >= min && version <= max
}

function uuid(prng: SeededPrng): string {
  return Buffer.from(prng.bytes(16)).toString('base64url')
}
